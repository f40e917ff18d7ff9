import type { ReportedKey, ReportedSlowRequest } from '@memdb/protocol';
import type { NamedKey } from './named-key.js';

export const SLOW_REQUESTS_KEPT = 256;
/** One stall makes thousands of requests slow. They must not push out the earlier ones, so only its slowest are kept. */
const KEPT_PER_SECOND = 10;

export interface SlowRequest extends Omit<ReportedSlowRequest, keyof ReportedKey> {
  readonly key: NamedKey;
}

/** The latest slow requests of a node. */
export class SlowLog {
  /** Oldest first. */
  readonly #requests: SlowRequest[] = [];
  /** For each client key or application that has reset the log, the first id that it sees. */
  readonly #firstIds: Map<string, number> = new Map();
  #nextId = 0;
  #secondStartMs: number = Number.NEGATIVE_INFINITY;
  #keptThisSecond = 0;

  /** Newest first. With `owner`, only those that came after its last reset. */
  list(owner = ''): SlowRequest[] {
    const firstId = this.#firstIds.get(owner) ?? 0;
    return this.#requests.filter(({ id }) => id >= firstId).reverse();
  }

  /** Empties the log for one client key or application. The others, and the operator, still see all of it. */
  resetFor(owner: string): void {
    this.#firstIds.set(owner, this.#nextId);
  }

  /** Notes a slow request that has ended now. `describe` is called only if the request is kept. */
  add(tookMs: number, nowMs: number, describe: () => Omit<SlowRequest, 'id' | 'tookMs'>): void {
    if (nowMs - this.#secondStartMs >= 1000) {
      this.#secondStartMs = nowMs;
      this.#keptThisSecond = 0;
    }
    if (this.#keptThisSecond < KEPT_PER_SECOND) this.#keptThisSecond++;
    else if (!this.#dropFasterOfThisSecond(tookMs)) return;
    this.#requests.push({ ...describe(), id: this.#nextId++, tookMs });
    if (this.#requests.length > SLOW_REQUESTS_KEPT) this.#requests.shift();
  }

  /** Drops the fastest request of this second, if it took less than `tookMs`. Returns whether it did. */
  #dropFasterOfThisSecond(tookMs: number): boolean {
    const requests = this.#requests;
    let fastest = requests.length - KEPT_PER_SECOND;
    for (let at = fastest + 1; at < requests.length; at++)
      if (requests[at].tookMs < requests[fastest].tookMs) fastest = at;
    if (requests[fastest].tookMs >= tookMs) return false;
    requests.splice(fastest, 1);
    return true;
  }
}
