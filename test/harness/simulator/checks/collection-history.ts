import type { Words } from '../../../redis/support/raw-redis.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { type ClockErrors, ROUNDING_MS } from './check-expiry.js';
import { collectionModel, EXPIRED, type Value } from './collection-model.js';
import { checkLinearizable, firstUnexplained, type Operation } from './linearizability.js';

/** A transaction on one collection, as its client saw it. Times are virtual milliseconds. */
export interface CollectionEvent {
  readonly key: string;
  readonly commands: readonly Words[];
  /** Who sent it, and how. */
  readonly route: string;
  /** It is a SET or DEL that is not serial. */
  readonly isPlain: boolean;
  readonly begun: number;
  answered: number;
  /** Undefined while it is in flight. */
  outcome: Outcome | undefined;
}

/** The replies; or `any`: applied without a reply; `void`: no effect, ever; `unknown`: an effect at any time, or never. */
export type Outcome = readonly Value[] | 'any' | 'void' | 'unknown';

/** A key is replaced after so many operations, or so many of unknown outcome, since each of those doubles the search. */
const OPERATIONS_MAX = 150;
const UNKNOWN_MAX = 3;
const LINES_AROUND = 12;
const LINE_MAX = 240;

/** The history of each collection must be one that a single Redis could give. */
export class CollectionHistory {
  readonly #world: Pick<SimWorld, 'nowMs'>;
  readonly #events: Map<string, CollectionEvent[]> = new Map();
  /** By slot: the key in use. */
  readonly #current: Map<string, string> = new Map();
  /** Makes the times of events at one virtual instant differ. */
  #lastMs = 0;

  constructor(world: Pick<SimWorld, 'nowMs'>) {
    this.#world = world;
  }

  get keys(): string[] {
    return [...this.#events.keys()];
  }

  eventsOf(key: string): readonly CollectionEvent[] {
    return this.#events.get(key) ?? [];
  }

  /** The key that is in use under the name `slot`, with which it begins. */
  keyOf(slot: string): string {
    const known = this.#current.get(slot);
    const events = this.eventsOf(known ?? '');
    const unknown = events.filter(({ outcome }) => outcome === 'unknown');
    if (known !== undefined && events.length < OPERATIONS_MAX && unknown.length < UNKNOWN_MAX) return known;
    const key = `${slot}-${this.#events.size}`;
    this.#events.set(key, []);
    this.#current.set(slot, key);
    return key;
  }

  /** Whether no plain write may be in flight. With two, one could be stamped, and seen, twice. */
  mayWritePlainly(key: string): boolean {
    return !this.eventsOf(key).some(({ isPlain, outcome = 'unknown' }) => isPlain && outcome === 'unknown');
  }

  begin(key: string, commands: readonly Words[], route: string, isPlain = false): CollectionEvent {
    const answered = Number.POSITIVE_INFINITY;
    const event = { key, commands, route, isPlain, begun: this.#now(), answered, outcome: undefined };
    this.#events.get(key)?.push(event);
    return event;
  }

  end(event: CollectionEvent, outcome: Outcome): void {
    event.outcome = outcome;
    if (outcome !== 'unknown') event.answered = this.#now();
  }

  /** Records a read that has lasted since `begun`, and is answered now. */
  addRead(key: string, command: Words, route: string, begun: number, reply: Value): void {
    const answered = this.#now();
    this.#events.get(key)?.push({ key, commands: [command], route, isPlain: false, begun, answered, outcome: [reply] });
  }

  check(clocks: ClockErrors, broken: BrokenPromises): void {
    for (const [key, all] of this.#events) {
      const events = all.filter(({ outcome }) => outcome !== 'void');
      // A plain write of unknown outcome may be stamped again, and so be seen twice (docs/design/quorum.md#reads).
      const again = events.filter(({ isPlain, outcome }) => isPlain && outcome === 'unknown');
      const history = [...[...events, ...again].map(operationOf), ...events.flatMap((one) => expiryOf(one, clocks))];
      const verdict = checkLinearizable(collectionModel, history);
      if (verdict === 'linearizable') continue;
      const at = firstUnexplained(collectionModel, history);
      const lines = events.map((event, index) => `${index === at ? '>' : ' '} ${lineOf(event)}`);
      const shown = at < events.length ? lines.slice(Math.max(0, at - LINES_AROUND), at + LINES_AROUND) : lines;
      broken.add(`the history is ${verdict}:\n${shown.join('\n')}`, key);
    }
  }

  #now(): number {
    this.#lastMs = Math.max(this.#world.nowMs, this.#lastMs + 1e-6);
    return this.#lastMs;
  }
}

type CollectionOperation = Operation<readonly Words[], readonly Value[] | 'any'>;

function operationOf({ commands, outcome, begun, answered }: CollectionEvent): CollectionOperation {
  return {
    input: commands,
    output: outcome === 'unknown' || outcome === 'void' ? undefined : outcome,
    begun,
    answered,
  };
}

/** A key expires no sooner than its time to live after PEXPIRE began, and no later than that after the reply. */
function expiryOf({ commands, begun, answered }: CollectionEvent, clocks: ClockErrors): CollectionOperation[] {
  const lease = commands.findLast(([name]) => name === 'PEXPIRE')?.[1];
  if (lease === undefined) return [];
  return [
    {
      input: [[EXPIRED, lease]],
      output: 'any',
      begun: begun + Math.max(0, Number(lease) - ROUNDING_MS - clocks.soonMs),
      answered: answered + Number(lease) + ROUNDING_MS + clocks.lateMs,
    },
  ];
}

export function lineOf({ commands, route, outcome, begun, answered }: CollectionEvent): string {
  const cut = (text: string): string => (text.length > LINE_MAX ? `${text.slice(0, LINE_MAX)}…` : text);
  const what = commands.map((words) => cut(words.join(' '))).join('; ');
  return `${begun.toFixed(2)}-${answered.toFixed(2)} ${route}: ${what} -> ${cut(JSON.stringify(outcome ?? 'sent'))}`;
}
