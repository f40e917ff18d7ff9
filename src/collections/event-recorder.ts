import { bytesOfEvent, EVENT_BYTES_MAX, type KeyEvent, UNNAMED } from '../model/key-events.js';
import type { Entry } from './entry.js';

/** What one command has done to a key, in however many writes. */
export interface KeyWrite {
  readonly key: string;
  /** Undefined if the key was absent. */
  readonly before: Entry | undefined;
  after: Entry;
  readonly mark: number;
}

/**
 * The events of one operation on an atomic database to which somebody listens. Each has the `Keys.mark` after its write,
 * so that it is taken back with that.
 */
export class EventRecorder {
  /** The `KeyEvent.origin` of the step that runs. */
  origin = '';
  readonly #events: KeyEvent[] = [];
  readonly #marks: number[] = [];
  #bytes = 0;
  /** The writes that have no event yet, in the order of the keys' first ones. */
  readonly #writes: Map<string, KeyWrite> = new Map();

  onWrite(key: string, before: Entry | undefined, after: Entry, mark: number): void {
    const write = this.#writes.get(key);
    if (write === undefined) this.#writes.set(key, { key, before, after, mark });
    else write.after = after;
  }

  /** The caller must add an event for each. */
  takeWrites(): KeyWrite[] {
    const writes = [...this.#writes.values()];
    if (writes.length !== 0) this.#writes.clear();
    return writes;
  }

  add(event: string, key: string, mark: number, origin: string = this.origin): void {
    if (this.#bytes > EVENT_BYTES_MAX) return;
    const added = { event, key, origin };
    this.#events.push(added);
    this.#marks.push(mark);
    this.#bytes += bytesOfEvent(added);
  }

  undo(mark: number): void {
    for (const write of this.#writes.values()) if (write.mark > mark) this.#writes.delete(write.key);
    while ((this.#marks.at(-1) ?? mark) > mark) {
      this.#marks.pop();
      this.#bytes -= bytesOfEvent(this.#events.pop() as KeyEvent);
    }
  }

  /** All events; undefined if they were too many. */
  finish(): readonly KeyEvent[] | undefined {
    for (const { key, mark } of this.takeWrites()) this.add(UNNAMED, key, mark, '');
    return this.#bytes > EVENT_BYTES_MAX ? undefined : this.#events;
  }
}
