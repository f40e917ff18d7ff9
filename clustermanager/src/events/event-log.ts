import { EVENTS_MAX } from '../limits.js';

export type Severity = 'info' | 'good' | 'warning' | 'critical';

/** Something that happened in the cluster, or that an administrator did. */
export interface ClusterEvent {
  /** The event's position in the log. A live feed client resumes after it with `/live?after=CURSOR`. */
  readonly cursor: string;
  readonly atMs: number;
  /** The type of the event, as a stable kebab-case name such as `node-dead`. */
  readonly kind: string;
  readonly severity: Severity;
  /** A human-readable description of the event. */
  readonly message: string;
  /** The number of the node that the event concerns, if any. */
  readonly node: number | undefined;
}

/**
 * The most recent events, in order. A cursor is the id of this manager process and an event number. A viewer cannot
 * resume from the cursor of another process, or from one that is too old.
 */
export class EventLog {
  readonly #run: string;
  readonly #wallMs: () => number;
  readonly #events: ClusterEvent[] = [];
  readonly #listeners: Set<(event: ClusterEvent) => void> = new Set();
  #next = 1;

  constructor(run: string, wallMs: () => number) {
    this.#run = run;
    this.#wallMs = wallMs;
  }

  add(kind: string, severity: Severity, message: string, node?: number): void {
    const event = { cursor: `${this.#run}-${this.#next++}`, atMs: this.#wallMs(), kind, severity, message, node };
    this.#events.push(event);
    if (this.#events.length > EVENTS_MAX) this.#events.shift();
    for (const listener of this.#listeners) listener(event);
  }

  /** Cursor of the newest event. */
  get cursor(): string {
    return `${this.#run}-${this.#next - 1}`;
  }

  get recent(): readonly ClusterEvent[] {
    return this.#events;
  }

  /** Returns all events after a cursor; undefined if the cursor is invalid or some of those events were dropped. */
  after(cursor: string): readonly ClusterEvent[] | undefined {
    const [run, place] = cursor.split('-');
    const seen = Number(place);
    const first = this.#next - this.#events.length;
    if (run !== this.#run || !Number.isSafeInteger(seen) || seen < first - 1 || seen >= this.#next) return undefined;
    return this.#events.slice(seen + 1 - first);
  }

  /** Calls `listener` with each new event. Returns a function that unsubscribes. */
  listen(listener: (event: ClusterEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}
