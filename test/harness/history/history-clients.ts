import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, MemDbError } from '@memdb/client';
import { seededRandom } from '../support/seed.js';
import { HistoryCounters } from './history-counters.js';
import type { HistoryLine } from './history-line.js';

const random = seededRandom('history clients');
/** Keys in use at a time. */
const KEYS = 4;
/** Operations on one key, before another takes its place: the checker's work grows fast with them. */
const KEY_OPERATIONS_MAX = 120;
/** A retired key is deleted, and reused once after this delay, which is long enough for a purge. */
const REUSED_AFTER_MS = 35_000;
/** Backoff after a refusal, so that clients do not spin while a node is down. */
const REFUSED_PAUSE_MS = 20;
/** Share of the unknown outcomes that are settled with `resolve`. The others stay unknown. */
const RESOLVED_SHARE = 0.5;
/** Share of the operations that go to a counter. */
const COUNTER_SHARE = 0.25;
/** Share of a client's steps that are bursts, if it makes any. */
const BURST_SHARE = 0.5;

type HistoryRequest = Pick<HistoryLine, 'operation' | 'arguments'>;

/** A plain key gets only `get`, `set` and `delete`, with default options. The others get serial operations. */
const isPlain = (key: string): boolean => key.startsWith('plain-');

/** Clients that call a few shared keys and counters, and record the history. A burst is several calls on one key, which are awaited together. */
export class HistoryClients {
  readonly lines: HistoryLine[] = [];
  readonly #clients: readonly Client[];
  readonly #burstMax: number;
  /** The lines of the calls that have failed as `unknown`, and which `resolve` has found applied. They have no place in the order. */
  readonly #resolved: WeakSet<HistoryLine> = new WeakSet();
  readonly #zero: bigint = process.hrtime.bigint();
  readonly #counts: Map<string, number> = new Map();
  readonly #keys: string[] = [];
  readonly #seen: Map<string, string | null> = new Map();
  /** Retired keys that wait for reuse, oldest first, and keys that are being reused. */
  readonly #resting: { readonly key: string; readonly sinceMs: number }[] = [];
  readonly #reused: Set<string> = new Set();
  readonly #counters: HistoryCounters = new HistoryCounters(seededRandom('history counters'), sleep);
  readonly #done: Promise<unknown>;
  #processes: number;
  #names = 0;
  #values = 0;
  #isStopping = false;
  /** Number of keys that had been purged when they were reused. */
  purgedKeys = 0;

  constructor(clients: readonly Client[], burstMax: number) {
    this.#clients = clients;
    this.#burstMax = burstMax;
    this.#processes = clients.length;
    this.#done = Promise.all(clients.map((client, process) => this.#run(client, process)));
  }

  count(outcome: HistoryLine['outcome']): number {
    return this.lines.filter((line) => line.outcome === outcome).length;
  }

  /** Stops each client after its current operation, then ends each key's history with a final read. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
    const [client] = this.#clients;
    for (const key of this.#counts.keys()) {
      for (let isRead = false; !isRead;) {
        const line = await this.#do(client, this.#processes, key, { operation: 'get', arguments: {} });
        this.lines.push(line);
        isRead = line.outcome === 'ok';
      }
    }
  }

  async #run(client: Client, first: number): Promise<void> {
    let process = first;
    while (!this.#isStopping) {
      const length = random.chance(BURST_SHARE) ? this.#burstMax : 1;
      const lines = await (random.chance(COUNTER_SHARE)
        ? Promise.all(Array.from({ length }, () => this.#counters.run(client, process, () => this.#now())))
        : this.#callKey(client, process, length));
      this.#record(lines);
      // An operation of unknown outcome may still be in flight, so the client continues as a new process.
      if (lines.some(({ outcome }) => outcome === 'unknown')) process = this.#processes++;
      if (lines.some(({ outcome }) => outcome !== 'ok')) await sleep(REFUSED_PAUSE_MS);
    }
  }

  async #callKey(client: Client, process: number, length: number): Promise<HistoryLine[]> {
    const key = this.#pickKey();
    const before = this.#counts.get(key) ?? 0;
    const calls = Math.min(length, KEY_OPERATIONS_MAX - before);
    this.#counts.set(key, before + calls);
    if (before === 0 && this.#reused.has(key)) await this.#countIfPurged(client, key);
    const requestOf = (count: number): HistoryRequest =>
      count === KEY_OPERATIONS_MAX ? { operation: 'delete', arguments: {} } : this.#pick(key);
    return Promise.all(
      Array.from({ length: calls }, (_, at) => this.#do(client, process, key, requestOf(before + at + 1))),
    );
  }

  /** Each call of a burst that has succeeded must follow the last one on its key that has. */
  #record(burst: readonly HistoryLine[]): void {
    let last: HistoryLine | undefined;
    for (const line of burst) {
      const isOrdered = line.outcome === 'ok' && !this.#resolved.has(line);
      this.lines.push(isOrdered && last?.key === line.key ? { ...line, after: last.start } : line);
      if (isOrdered) last = line;
    }
  }

  #pickKey(): string {
    const at = random.below(KEYS);
    const known = this.#keys[at];
    const count = known === undefined ? KEY_OPERATIONS_MAX : (this.#counts.get(known) ?? 0);
    const key = known === undefined || count >= KEY_OPERATIONS_MAX ? this.#nextKey(known) : known;
    this.#keys[at] = key;
    return key;
  }

  #nextKey(ended: string | undefined): string {
    const nowMs = performance.now();
    if (ended !== undefined && !this.#reused.has(ended)) this.#resting.push({ key: ended, sinceMs: nowMs });
    const oldest = this.#resting.at(0);
    if (oldest === undefined || nowMs - oldest.sinceMs < REUSED_AFTER_MS)
      return `${random.pick(['plain', 'key'])}-${this.#names++}`;
    this.#resting.shift();
    this.#reused.add(oldest.key);
    this.#counts.set(oldest.key, 0);
    return oldest.key;
  }

  /** The stamp of a purged key is the purge watermark, which names no node. */
  async #countIfPurged(client: Client, key: string): Promise<void> {
    try {
      if ((await client.getVersion(key, { consistency: 'one' })).stamp.node === 0) this.purgedKeys++;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
    }
  }

  #pick(key: string): HistoryRequest {
    const dice = random.between(0, isPlain(key) ? 0.55 : 1);
    const value = `v${++this.#values}`;
    if (dice < 0.35) return { operation: 'get', arguments: {} };
    if (dice < 0.5) return { operation: 'set', arguments: { value } };
    if (dice < 0.55) return { operation: 'delete', arguments: {} };
    const expected = random.chance(0.15) ? null : (this.#seen.get(key) ?? null);
    return { operation: 'cas', arguments: { expected, next: value } };
  }

  async #do(client: Client, process: number, key: string, request: HistoryRequest): Promise<HistoryLine> {
    const start = this.#now();
    const note = (result: HistoryLine['result'], outcome: HistoryLine['outcome']): HistoryLine => {
      const end = outcome === 'unknown' ? null : this.#now();
      const { operation, arguments: given } = request;
      return { process, operation, key, arguments: given, result, outcome, start, end };
    };
    try {
      return note(await this.#send(client, key, request), 'ok');
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      // A read has no effect, whatever became of it.
      if (error.outcome === 'not-applied' || request.operation === 'get') return note(null, 'not-applied');
      const settled = await this.#settle(client, error);
      if (settled !== 'applied') return note(null, settled);
      const line = note(request.operation === 'cas' ? { applied: true } : null, 'ok');
      this.#resolved.add(line);
      return line;
    }
  }

  async #send(
    client: Client,
    key: string,
    { operation, arguments: given }: HistoryRequest,
  ): Promise<HistoryLine['result']> {
    const options = isPlain(key) ? {} : ({ consistency: 'serial' } as const);
    switch (operation) {
      case 'get': {
        const value = (await client.get(key, options)) ?? null;
        this.#seen.set(key, value);
        return { value };
      }
      case 'set':
        await client.set(key, given.value ?? '', options);
        this.#seen.set(key, given.value ?? null);
        return null;
      case 'delete':
        await client.delete(key, options);
        this.#seen.set(key, null);
        return null;
      default: {
        const expected = given.expected ?? undefined;
        const next = given.next ?? undefined;
        const { applied, actual = null } = await client.compareAndSet(key, { expected, next });
        this.#seen.set(key, applied ? (next ?? null) : actual);
        return applied ? { applied } : { applied, actual };
      }
    }
  }

  /** Tries to resolve an unknown outcome, for a share of the operations (`RESOLVED_SHARE`). */
  async #settle(client: Client, { operationId }: MemDbError): Promise<'applied' | 'not-applied' | 'unknown'> {
    if (operationId === undefined || !random.chance(RESOLVED_SHARE)) return 'unknown';
    try {
      return await client.resolve(operationId);
    } catch (error) {
      if (error instanceof MemDbError) return 'unknown';
      throw error;
    }
  }

  #now(): number {
    return Number(process.hrtime.bigint() - this.#zero);
  }
}
