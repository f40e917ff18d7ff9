import type { Words } from '../../../../redis/support/raw-redis.js';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from './incidents.js';

const ATOMIC_DATABASE = 27;
const READS_PER_HASH = 8;
/** No clock of a run comes so far. */
const FAR_MS = '8000000000000';

/** Reads that reply 0, -2 or nothing if the field `brief` is absent. */
const FIELD_READS: readonly ((key: string) => Words)[] = [
  (key) => ['HEXISTS', key, 'brief'],
  (key) => ['HMGET', key, 'brief'],
  (key) => ['HPEXPIRETIME', key, 'FIELDS', '1', 'brief'],
  (key) => ['EVAL_RO', "return redis.call('hstrlen', KEYS[1], 'brief')", '1', key],
];
const KEY_READS: readonly ((key: string) => Words)[] = ['EXISTS', 'HLEN', 'TTL'].map((name) => (key) => [name, key]);

/**
 * Fields that expire, in both kinds of database. One that was read as expired never returns, and a hash without other
 * fields ends with it. The other fields stay, and keep their expiry.
 */
export class ExpiringFields extends Incidents {
  readonly #lasting: { readonly key: string; readonly database: number }[] = [];
  #count = 0;
  #seenExpiring = 0;

  constructor(context: WorkloadContext) {
    super(context, 'fields', 0.2);
  }

  get activity(): Record<string, number> {
    return { fields_seen_expiring: this.#seenExpiring };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = random.chance(0.5) ? 0 : this.useDatabase(ATOMIC_DATABASE);
    const key = database === 0 ? this.newKey() : `fields-${this.#count++}`;
    const ttlMs = random.pick([20, 200, 1000]);
    const others = random.pick([0, 0, 1, 60]);
    const isDone = async (words: Words): Promise<boolean> => {
      const answer = await this.askAny(words, database);
      return typeof answer === 'object' && `${answer.value}` === '1';
    };
    if (others !== 0) {
      const pairs = Array.from({ length: others }, (_, at) => [`other${at}`, 'v']).flat();
      if (random.chance(0.5) && !(await isDone(['HSET', key, 'other0', 'v']))) return;
      if (!(await isDone(['HSETEX', key, 'PXAT', FAR_MS, 'FIELDS', `${others}`, ...pairs]))) return;
      this.#lasting.push({ key, database });
    }
    if (!(await isDone(['HSETEX', key, 'PX', `${ttlMs}`, 'FIELDS', '1', 'brief', 'v']))) return;
    if (random.chance(0.3)) await this.askAny(['EXPIRE', key, '999999999'], database);
    await this.pause(0.8 * ttlMs);
    let seen = '';
    for (let left = READS_PER_HASH; left > 0; left--) {
      const read = random.pick(others === 0 && random.chance(0.5) ? KEY_READS : FIELD_READS);
      const answer = await this.askAny(read(key), database);
      if (typeof answer === 'object') seen += ['', '0', '-2'].includes(`${answer.value}`) ? '-' : '+';
      await this.pause(random.below(ttlMs / 10));
    }
    if (seen.includes('+-')) this.#seenExpiring++;
    if (seen.includes('-+')) this.context.broken.add(`its field was read as expired, and then returned: ${seen}`, key);
  }

  async judge(): Promise<void> {
    for (const { key, database } of this.#lasting.slice(0, 40)) {
      const [atMs] = await this.readAtEnd(['HPEXPIRETIME', key, 'FIELDS', '1', 'other0'], database);
      if (`${atMs}` !== FAR_MS) this.context.broken.add(`a field that was to stay has the expiry ${atMs}`, key);
    }
  }
}
