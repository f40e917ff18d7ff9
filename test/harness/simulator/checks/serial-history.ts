import { listOperations } from '@memdb/protocol';
import { stateAt } from '../../../../src/storage/index/serial-states.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { type ClockErrors, ROUNDING_MS } from './check-expiry.js';
import { checkRegister, type RegisterOperation } from './check-register.js';
import { keyOfBytes } from './hashed-key.js';
import { stampText } from './history.js';
import { type RegisterOutput, type RegisterRequest, writtenBy } from './register-model.js';

/** One operation on a serial key, as its client sees it, including all its retries. */
export interface SerialEvent {
  readonly key: string;
  readonly input: RegisterRequest;
  /** Time to live of the written value; 0: it does not expire. */
  readonly ttlMs: number;
  readonly begun: number;
  /** Undefined while it is in flight, and if its outcome stays unknown. */
  output: RegisterOutput | undefined;
  answered: number;
  /** The operation surely had no effect, so its value must never be seen. */
  isVoid: boolean;
}

/** The operations of all clients on serial keys, for `checkSerial`. */
export class SerialHistory {
  readonly events: SerialEvent[] = [];
  /** The virtual time of each moment. Moments count from 1. */
  readonly momentsMs: number[] = [];
  readonly #counts: Map<string, number> = new Map();
  readonly #plainWrites: Map<string, SerialEvent> = new Map();
  readonly #world: Pick<SimWorld, 'nowMs'>;

  constructor(world: Pick<SimWorld, 'nowMs'>) {
    this.#world = world;
  }

  get keys(): string[] {
    return [...this.#counts.keys()];
  }

  /** Number of operations on the key so far. */
  count(key: string): number {
    return this.#counts.get(key) ?? 0;
  }

  /** Whether a plain write of the key may be in flight. A second one could have it stamped, and seen, twice. */
  hasPlainWrite(key: string): boolean {
    const last = this.#plainWrites.get(key);
    return last !== undefined && last.output === undefined && !last.isVoid;
  }

  onPlainWrite(event: SerialEvent): void {
    this.#plainWrites.set(event.key, event);
  }

  begin(key: string, input: RegisterRequest, ttlMs = 0): SerialEvent {
    const event: SerialEvent = {
      key,
      input,
      ttlMs,
      begun: this.moment(),
      output: undefined,
      answered: Number.POSITIVE_INFINITY,
      isVoid: false,
    };
    this.events.push(event);
    this.#counts.set(key, this.count(key) + 1);
    return event;
  }

  answer(event: SerialEvent, output: RegisterOutput): void {
    event.output = output;
    event.answered = this.moment();
  }

  /** Adds a read that was begun at an earlier moment, before its key was known. It does not use the key up. */
  addRead(key: string, begun: number, value: string | undefined): void {
    const output = { kind: 'value', value } as const;
    this.events.push({ key, input: { kind: 'get' }, ttlMs: 0, begun, output, answered: this.moment(), isVoid: false });
  }

  moment(): number {
    return this.momentsMs.push(this.#world.nowMs);
  }
}

/** Checks that each key's history is linearizable, with expiries and without the operations that had no effect. */
export function checkSerial(
  history: SerialHistory,
  cluster: SimCluster,
  clocks: ClockErrors,
  broken: BrokenPromises,
): void {
  const { momentsMs } = history;
  for (const key of history.keys) {
    const events = history.events.filter((event) => event.key === key && !event.isVoid);
    const verdict = checkRegister([...events, ...expiriesOf(events, momentsMs, clocks)]);
    if (verdict === 'linearizable') continue;
    const lines = events.map(({ input, ttlMs, output, begun, answered }) => {
      const expiry = ttlMs === 0 ? '' : `, for ${ttlMs} ms from ${momentsMs[begun - 1]} ms on`;
      return `${begun}-${answered} ${JSON.stringify(input)}${expiry} -> ${JSON.stringify(output)}`;
    });
    broken.add(`the history is ${verdict}:\n${[...lines, ...acceptorLines(cluster, key)].join('\n')}`, key);
  }
}

/**
 * Models each expiry as an operation that removes its own value and no other. The coordinator fixes the expiry time
 * while the write runs (docs/design/quorum.md#expiry-and-eviction). So the value expires no sooner than its time to
 * live after the write began, and no later than that after the answer. Linearizability then ensures that it does not
 * come back.
 */
function expiriesOf(
  events: readonly SerialEvent[],
  momentsMs: readonly number[],
  clocks: ClockErrors,
): RegisterOperation[] {
  /** A position between the last moment before `ms` and the next one. */
  const placeOf = (ms: number): number => {
    const next = momentsMs.findIndex((momentMs) => momentMs > ms);
    return next === -1 ? Number.POSITIVE_INFINITY : next + 0.5;
  };
  return events.flatMap(({ input, ttlMs, begun, output, answered }): RegisterOperation[] => {
    const value = writtenBy(input);
    if (ttlMs === 0 || value === undefined) return [];
    const expiry = { kind: 'expire', value } as const;
    const soonestMs = momentsMs[begun - 1] + ttlMs - ROUNDING_MS - clocks.soonMs;
    const from = Math.max(begun, placeOf(soonestMs));
    if (from === Number.POSITIVE_INFINITY) return [];
    const until = output === undefined ? from : placeOf(momentsMs[answered - 1] + ttlMs + ROUNDING_MS + clocks.lateMs);
    const isSure = output !== undefined && until !== Number.POSITIVE_INFINITY;
    return [
      {
        input: expiry,
        output: isSure ? { kind: 'done' } : undefined,
        begun: from,
        answered: isSure ? until : Number.POSITIVE_INFINITY,
      },
    ];
  });
}

/** The states of a key in the logs of all acceptors, for the failure message. */
function acceptorLines(cluster: SimCluster, key: string): string[] {
  return cluster.names.flatMap((name) => {
    const lines: string[] = [];
    const cursor = cluster.node(name).store?.logCursor(0);
    while (cursor?.next() === true) {
      const { bytes } = cursor.segment;
      const start = cursor.keyStart;
      if (keyOfBytes(bytes.subarray(start, start + cursor.keyLength)) !== key) continue;
      const { accepted, promised, isVote, content, stamp, operations, value } = stateAt(cursor.segment, cursor.offset);
      const ids = listOperations(operations)
        .map(({ id }) => `${id.sequence}/${id.sessionLow % 1000}`)
        .join(' ');
      const held = `${content} ${Buffer.from(value).toString()} @${stampText(stamp)}`;
      lines.push(
        `${name} ${cursor.lsn}: promised ${stampText(promised)} accepted ${stampText(accepted)}${isVote ? '' : ' no vote'}: ${held} (${ids})`,
      );
    }
    return lines;
  });
}
