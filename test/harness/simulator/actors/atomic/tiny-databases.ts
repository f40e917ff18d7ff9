import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';

const DATABASES: readonly number[] = [26, 27, 28];
const KEYS_MAX = 4;
const ATTEMPTS_MAX = 30;
/** It runs in a thread. */
const LONG_DELETE = "for n = 1, 3e5 do end return redis.call('DEL', KEYS[1])";

/**
 * Atomic databases that keep losing their last key. Each key is written once and then removed, while it is read. Once a reply has
 * shown that it is gone, no read finds it again.
 */
export class TinyDatabases extends Incidents {
  /** A database for each further key that it may have. */
  readonly #free: number[] = DATABASES.flatMap((database) => Array<number>(KEYS_MAX).fill(this.useDatabase(database)));
  readonly #gone: Set<string> = new Set();
  #names = 0;
  #deletionsRead = 0;

  constructor(context: WorkloadContext) {
    super(context, 'tiny', 1);
  }

  get activity(): Record<string, number> {
    return { deletions_read: this.#deletionsRead };
  }

  protected async stage(): Promise<void> {
    await Promise.all(this.#free.splice(0, 3).map((database) => this.#writeAndRemove(database)));
  }

  async #writeAndRemove(database: number): Promise<void> {
    const key = `only${this.#names++}`;
    const written = await this.askAny(['RPUSH', key, 'job'], database);
    if (typeof written === 'object') await this.#removeBesideReads(database, key);
    else await this.pause(100);
    if (!this.#gone.has(key)) await this.askAny(['DEL', key], database);
    this.#free.push(database);
  }

  async #removeBesideReads(database: number, key: string): Promise<void> {
    const { random } = this;
    const removal = random.chance(0.03)
      ? ['EVAL', LONG_DELETE, '1', key]
      : random.pick([['DEL', key], ['LPOP', key], ['FLUSHDB']]);
    const reads = [10, 20, 40].map((ms) => this.pause(random.below(ms)).then(() => this.#read(database, key)));
    if (typeof (await this.askAny(removal, database)) === 'object') this.#gone.add(key);
    await Promise.all(reads);
    for (let left = ATTEMPTS_MAX; left > 0 && !(await this.#read(database, key)); left--) await this.pause(100);
  }

  /** Returns whether the read was answered. */
  async #read(database: number, key: string): Promise<boolean> {
    const wasGone = this.#gone.has(key);
    const answer = await this.askAny([this.random.pick(['EXISTS', 'LLEN']), key], database);
    if (typeof answer !== 'object') return false;
    if (answer.value !== 0 && wasGone) this.context.broken.add('it was gone, and is back', key);
    if (answer.value === 0 && !wasGone) this.#deletionsRead++;
    if (answer.value === 0) this.#gone.add(key);
    return true;
  }

  async judge(): Promise<void> {
    for (const database of DATABASES)
      for (const key of await this.readAtEnd(['KEYS', '*'], database))
        if (this.#gone.has(`${key}`)) this.context.broken.add('it was gone, and is back at the end', `${key}`);
  }
}
