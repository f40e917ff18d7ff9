import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import {
  SERIAL_LAGGING_AFTER_MS,
  SERIAL_SETTLE_AFTER_MS,
  SERIAL_SETTLE_KEYS_PER_TICK,
  SERIAL_SETTLE_REST_MS,
  SERIAL_SETTLE_SLOTS_PER_TICK,
} from '../model/limits.js';
import type { LaggingKey } from '../storage/index/lagging-keys.js';
import type { UnsettledKey } from '../storage/index/serial-walk.js';
import type { Store } from '../storage/store.js';
import type { SerialCoordinator } from './coordinator.js';
import { serialOperation } from './operation.js';
import type { SerialRouter } from './router.js';

export interface SerialSettlerOptions {
  readonly self: number;
  readonly store: Store;
  readonly sets: ReplicaSets;
  readonly coordinator: SerialCoordinator;
  readonly router: SerialRouter;
}

/** Such a round is given up after this long; the next walk finds the key again. */
const SETTLE_TIMEOUT_MS = 2000;

/**
 * Runs maintenance rounds, which no client asked for. Such a round completes one that a proposer left undecided,
 * deletes an expired value, or makes a deleted key forget its operations. The preferred owner of a key runs it. So does
 * an owner that lags, because its promise makes it refuse the state that the others have accepted.
 */
export class SerialSettler {
  readonly #options: SerialSettlerOptions;
  #found: UnsettledKey[] = [];
  /** The end of the log is sampled every `SERIAL_SETTLE_AFTER_MS`. Records up to the previous sample are old. */
  #sampledMs = 0;
  #sampledLsn = 0;
  #oldLsn = 0;
  #restUntilMs = 0;
  /** When the round for each lagging key is due. */
  readonly #dueMs: WeakMap<LaggingKey, number> = new WeakMap();

  constructor(options: SerialSettlerOptions) {
    this.#options = options;
    this.#sampledLsn = options.store.lastLsn;
  }

  tick(nowMs: number, wallMs: number): void {
    const { store } = this.#options;
    if (this.#sampledMs === 0) this.#sampledMs = nowMs;
    if (nowMs - this.#sampledMs >= SERIAL_SETTLE_AFTER_MS) {
      this.#oldLsn = this.#sampledLsn;
      this.#sampledLsn = store.lastLsn;
      this.#sampledMs = nowMs;
    }
    if (this.#found.length === 0 && nowMs >= this.#restUntilMs) this.#walk(nowMs, wallMs);
    for (const found of this.#found.splice(0, SERIAL_SETTLE_KEYS_PER_TICK)) {
      if (this.#isPreferred(found.hash)) this.#settle(found, nowMs);
    }
    if (store.lagging.size !== 0) this.#settleLagging(nowMs);
  }

  /**
   * Only a replica itself knows that it lags. If several do, the first in the preference list begins, and its round
   * brings the others up to date before they are due. After a failure, the next comparison finds the key again.
   */
  #settleLagging(nowMs: number): void {
    const { self, store, sets } = this.#options;
    let begun = 0;
    for (const lagging of store.lagging.all()) {
      const preference = sets.preferenceOfHash(lagging.hash);
      const place = preference.indexOf(self);
      const waitMs = (place === -1 ? preference.length : place + 1) * SERIAL_LAGGING_AFTER_MS;
      const dueMs = this.#dueMs.get(lagging) ?? nowMs + waitMs;
      this.#dueMs.set(lagging, dueMs);
      if (nowMs < dueMs || begun === SERIAL_SETTLE_KEYS_PER_TICK) continue;
      if (!store.lagging.take(lagging) || !sets.ofHash(lagging.hash).coordinates) continue;
      this.#settle({ ...lagging, forgets: undefined }, nowMs);
      begun++;
    }
  }

  /** Searches the next slice of the index. Pauses after a full pass, so that a small index is not searched in every tick. */
  #walk(nowMs: number, wallMs: number): void {
    const { serialWalk } = this.#options.store;
    const { rounds } = serialWalk;
    this.#found = serialWalk.step(SERIAL_SETTLE_SLOTS_PER_TICK, wallMs, this.#oldLsn);
    if (serialWalk.rounds !== rounds) this.#restUntilMs = nowMs + SERIAL_SETTLE_REST_MS;
  }

  #settle(found: UnsettledKey, nowMs: number): void {
    const { coordinator } = this.#options;
    if (coordinator.isBusy(found.hash)) return;
    const task = { kind: 'settle', forgets: found.forgets } as const;
    const asker = { target: undefined, opcode: 0, correlation: 0, deadlineMs: nowMs + SETTLE_TIMEOUT_MS };
    coordinator.add(serialOperation(found, task, asker, undefined, false));
  }

  #isPreferred(hash: number): boolean {
    const { self, sets, router } = this.#options;
    return sets.ofHash(hash).coordinates && router.preferredOwner(hash) === self;
  }
}
