import { byteText, type ChangeExpiry, type KeyChange, MemDbError } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from './database.js';
import { type KeyStep, KeyView } from './key-view.js';
import type { NextContent } from './plan.js';

interface Waiting {
  readonly step: KeyStep<unknown>;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
  /** Of its last run: the result, or the error if it `hasFailed`. It is delivered once the write has succeeded. */
  outcome: unknown;
  hasFailed: boolean;
}

const TRIES_MAX = 100;
/** Most steps that share one write. If the write fails its comparison, all of them run again. */
const GROUP_MAX = 64;
const TOO_BUSY = 'others change this key all the time; nothing was done, try again';

/**
 * Runs the read-modify-write steps of all connections of a node. Steps that arrive while their key is busy wait, and
 * then run as a group with one compare-and-set, so that clients of one key do not keep invalidating each other.
 */
export class KeySteps {
  readonly #database: Pick<Database, 'get' | 'change'>;
  /** The waiting steps of each key that has steps under way. */
  readonly #waiting: Map<string, Waiting[]> = new Map();

  constructor(database: Pick<Database, 'get' | 'change'>) {
    this.#database = database;
  }

  /**
   * Call it once the earlier writes of the step's connection have ended. `guess` is any version of the key, and saves a
   * read if the step writes, since the write compares it.
   */
  run<Result>(key: Uint8Array, guess: KeyContent | undefined, step: KeyStep<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      const one = { step, resolve, reject, outcome: undefined, hasFailed: false };
      const name = byteText(key);
      const waiting = this.#waiting.get(name);
      if (waiting !== undefined) waiting.push(one);
      else {
        this.#waiting.set(name, []);
        void this.#runGroup(name, key, [one], guess);
      }
    });
  }

  /** Runs the steps in order, stores their combined result, answers them, and begins the next group. */
  async #runGroup(name: string, key: Uint8Array, group: readonly Waiting[], guess?: KeyContent): Promise<void> {
    try {
      let content = guess ?? (await this.#database.get(key));
      for (let tries = 0, isValid = false; !isValid; tries++) {
        if (tries === TRIES_MAX) throw new MemDbError('overloaded', TOO_BUSY);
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
        else isValid = (await this.#database.change(key, replacing(content, next, isWatched))).applied;
        if (isValid) break;
        content = await this.#database.get(key);
        isValid = next === undefined && view.isAsAt(content);
      }
      for (const { hasFailed, outcome, resolve, reject } of group) (hasFailed ? reject : resolve)(outcome as never);
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
    const waiting = this.#waiting.get(name) as Waiting[];
    if (waiting.length === 0) this.#waiting.delete(name);
    else void this.#runGroup(name, key, waiting.splice(0, GROUP_MAX));
  }
}

/** A compare-and-set that fails if the key no longer holds `content`. Unless it `isWatched`, all absences are alike. */
function replacing(content: KeyContent, next: NextContent, isWatched: boolean): KeyChange {
  const { value, expiresAtMs, isAbsolute = false } = next;
  const expiry: ChangeExpiry =
    expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute };
  return {
    condition: content.value === undefined && !isWatched ? { kind: 'absent' } : { kind: 'stamp', stamp: content.stamp },
    effect: value === undefined ? { kind: 'remove' } : { kind: 'put', value },
    // A deadline that is sent again may travel as a time to live, and would move with each write.
    expiry: expiresAtMs !== 0 && expiresAtMs === content.expiresAtMs ? { kind: 'keep' } : expiry,
    tells: 'nothing',
  };
}
