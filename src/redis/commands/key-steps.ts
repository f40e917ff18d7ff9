import { byteText, type ChangeExpiry, type KeyChange, MemDbError } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from './database.js';
import { type KeyStep, KeyView } from './key-view.js';
import type { NextContent } from './plan.js';

interface QueuedReadModifyWrite {
  readonly step: KeyStep<unknown>;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
  /** The result of this read-modify-write's last attempt, or its error if `hasFailed`. Delivered after the commit. */
  outcome: unknown;
  hasFailed: boolean;
}

const COMPARE_AND_SET_ATTEMPTS_MAX = 100;
/** Maximum number of read-modify-writes that are batched into one compare-and-set. If that fails, all run again. */
const BATCH_SIZE_MAX = 64;
const CONTENDED_KEY_MESSAGE = 'others change this key all the time; nothing was done, try again';

/**
 * Runs the read-modify-writes ("steps") of all connections of a node. Those that arrive while their key is busy wait,
 * and then run as one batch with one compare-and-set, so that clients of a hot key do not keep conflicting.
 */
export class KeySteps {
  readonly #database: Pick<Database, 'get' | 'change'>;
  /** For each key with a read-modify-write in flight, the further ones that are queued behind it. */
  readonly #waiting: Map<string, QueuedReadModifyWrite[]> = new Map();

  constructor(database: Pick<Database, 'get' | 'change'>) {
    this.#database = database;
  }

  /**
   * Runs `step` as an atomic read-modify-write of `key`. The connection's earlier writes must have completed. `guess`
   * is a possibly stale version of the key. It saves a read if `step` writes, since the compare-and-set validates it.
   */
  run<Result>(key: Uint8Array, guess: KeyContent | undefined, step: KeyStep<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const one = { step, resolve, reject, outcome: undefined, hasFailed: false };
      const name = byteText(key);
      const waiting = this.#waiting.get(name);
      if (waiting !== undefined) waiting.push(one);
      else {
        this.#waiting.set(name, []);
        void this.#runBatch(name, key, [one], guess);
      }
    });
  }

  /**
   * Runs a batch of read-modify-writes on one key, commits them with one compare-and-set, and starts the next batch.
   */
  async #runBatch(
    name: string,
    key: Uint8Array,
    group: readonly QueuedReadModifyWrite[],
    guess?: KeyContent,
  ): Promise<void> {
    try {
      let content = guess ?? (await this.#database.get(key));
      for (let tries = 0, isValid = false; !isValid; tries++) {
        if (tries === COMPARE_AND_SET_ATTEMPTS_MAX) throw new MemDbError('overloaded', CONTENDED_KEY_MESSAGE);
        const view = new KeyView(content);
        for (const one of group) {
          try {
            const result = one.step(view);
            one.outcome = result instanceof Promise ? await result : result;
            one.hasFailed = false;
          } catch (error) {
            one.outcome = error;
            one.hasFailed = true;
          }
        }
        const { next, isWatched } = view;
        if (next === undefined) isValid = tries > 0 || guess === undefined;
        else isValid = (await this.#database.change(key, compareAndSetOf(content, next, isWatched))).applied;
        if (isValid) break;
        content = await this.#database.get(key);
        isValid = next === undefined && view.isUnchangedSince(content);
      }
      for (const { hasFailed, outcome, resolve, reject } of group) (hasFailed ? reject : resolve)(outcome as never);
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
    const waiting = this.#waiting.get(name) as QueuedReadModifyWrite[];
    if (waiting.length === 0) this.#waiting.delete(name);
    else void this.#runBatch(name, key, waiting.splice(0, BATCH_SIZE_MAX));
  }
}

/**
 * Builds a compare-and-set from `content` to `next`. An absent key need only still be absent, unless it `isWatched` (by
 * WATCH): then its version stamp must match too.
 */
function compareAndSetOf(content: KeyContent, next: NextContent, isWatched: boolean): KeyChange {
  const { value, expiresAtMs, isAbsolute = false } = next;
  const expiry: ChangeExpiry =
    expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute };
  return {
    condition: content.value === undefined && !isWatched ? { kind: 'absent' } : { kind: 'stamp', stamp: content.stamp },
    effect:
      value === undefined
        ? { kind: 'remove' }
        : next.collection === undefined
          ? { kind: 'put', value }
          : { kind: 'keep' },
    // An unchanged expiry is not resent: it may be encoded as a TTL, and would then drift with each write.
    expiry: expiresAtMs !== 0 && expiresAtMs === content.expiresAtMs ? { kind: 'keep' } : expiry,
    tells: 'nothing',
  };
}
