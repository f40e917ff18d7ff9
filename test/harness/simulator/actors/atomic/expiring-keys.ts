import type { Words } from '../../../../redis/support/raw-redis.js';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { BANK_DATABASE } from './transfers.js';

/** All keys of this database expire, so its root key does too. */
const BRIEF_DATABASE = 18;
/** Hardly any write comes by in this database, so reads have to remove its expired keys. */
const QUIET_DATABASE = 19;
const READS_PER_KEY = 8;
const SET_SCRIPT = "redis.call('sadd', ARGV[1], 'member') return redis.call('pexpire', ARGV[1], ARGV[2])";

/** Reads that reply 0 or nothing if the key is absent. */
const READS: readonly ((key: string) => Words)[] = [
  (key) => ['EXISTS', key],
  (key) => ['KEYS', key],
  (key) => ['EVAL_RO', "return redis.call('exists', ARGV[1])", '0', key],
];

/** Keys that expire in atomic databases. One that was read as expired never returns, whatever the clocks say. */
export class ExpiringKeys extends Incidents {
  #count = 0;
  #seenExpiring = 0;

  constructor(context: WorkloadContext) {
    super(context, 'expiring', 0.1);
  }

  get activity(): Record<string, number> {
    return { keys_seen_expiring: this.#seenExpiring };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = this.useDatabase(random.pick([BANK_DATABASE, BRIEF_DATABASE, QUIET_DATABASE, QUIET_DATABASE]));
    const key = `brief-${this.#count++}`;
    const ttlMs = random.pick([20, 200, 1000]);
    if (database === QUIET_DATABASE) await this.askAny(['SETNX', 'lasting', '1'], database);
    const write = random.chance(0.5) ? ['SET', key, 'v', 'PX', `${ttlMs}`] : ['EVAL', SET_SCRIPT, '0', key, `${ttlMs}`];
    if (typeof (await this.askAny(write, database)) === 'string') return;
    await this.pause(0.8 * ttlMs);
    let seen = '';
    for (let left = READS_PER_KEY; left > 0; left--) {
      const answer = await this.askAny(random.pick(READS)(key), database);
      if (typeof answer === 'object') seen += ['', '0'].includes(`${answer.value}`) ? '-' : '+';
      await this.pause(random.below(ttlMs / 10));
    }
    if (seen.includes('+-')) this.#seenExpiring++;
    if (seen.includes('-+')) this.context.broken.add(`it was read as expired, and then returned: ${seen}`, key);
  }

  judge(): Promise<void> {
    return Promise.resolve();
  }
}
