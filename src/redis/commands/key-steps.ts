import { byteText, type ChangeExpiry, type KeyChange, MemDbError } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Database } from './database.js';
import { type KeyStep, KeyView } from './key-view.js';
import type { NextContent } from './plan.js';

interface Waiting {
  readonly step: KeyStep<unknown>;
  readonly resolve: (result: never) => void;
  readonly reject: (error: unknown) => void;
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
      const one = { step, resolve, reject };
      const waiting = this.#waiting.get(byteText(key));
      if (waiting === undefined) void this.#begin(key, guess, one);
      else waiting.push(one);
    });
  }

  async #begin(key: Uint8Array, guess: KeyContent | undefined, first: Waiting): Promise<void> {
    const waiting: Waiting[] = [];
    this.#waiting.set(byteText(key), waiting);
    await this.#runGroup(key, [first], guess);
    while (waiting.length > 0) await this.#runGroup(key, waiting.splice(0, GROUP_MAX), undefined);
    this.#waiting.delete(byteText(key));
  }

  /** Runs the steps in order, stores their combined result, and answers them. */
  async #runGroup(key: Uint8Array, group: readonly Waiting[], guess: KeyContent | undefined): Promise<void> {
    try {
      let content = guess ?? (await this.#database.get(key));
      for (let tries = 0; tries < TRIES_MAX; tries++) {
        const view = new KeyView(content);
        const answers: (() => void)[] = [];
        for (const one of group) answers.push(await answerOf(one, view));
        const { next, isWatched } = view;
        let isValid =
          next === undefined ? tries > 0 || guess === undefined : await this.#replace(key, content, next, isWatched);
        if (!isValid) {
          content = await this.#database.get(key);
          isValid = next === undefined && view.isAsAt(content);
        }
        if (!isValid) continue;
        for (const answer of answers) answer();
        return;
      }
      throw new MemDbError('overloaded', TOO_BUSY);
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
  }

  /** Compare-and-set: false if the key no longer holds `content`. Unless it `isWatched`, all absences are alike. */
  async #replace(
    key: Uint8Array,
    content: KeyContent,
    { value, expiresAtMs, isAbsolute = false }: NextContent,
    isWatched: boolean,
  ): Promise<boolean> {
    const expiry: ChangeExpiry =
      expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute };
    const change: KeyChange = {
      condition:
        content.value === undefined && !isWatched ? { kind: 'absent' } : { kind: 'stamp', stamp: content.stamp },
      effect: value === undefined ? { kind: 'remove' } : { kind: 'put', value },
      // A deadline that is sent again may travel as a time to live, and would move with each write.
      expiry: expiresAtMs !== 0 && expiresAtMs === content.expiresAtMs ? { kind: 'keep' } : expiry,
      tells: 'nothing',
    };
    return (await this.#database.change(key, change)).applied;
  }
}

/** Runs a step. Returns a function that delivers its result or error, to be called once the write has succeeded. */
async function answerOf({ step, resolve, reject }: Waiting, view: KeyView): Promise<() => void> {
  try {
    const result = await step(view);
    return () => resolve(result as never);
  } catch (error) {
    return () => reject(error);
  }
}
