import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';

const LIMIT_BYTES = 100_000;
const [REFUSING, EVICTING, NEIGHBOUR] = [26, 27, 28];
const SETTINGS: readonly { readonly name: string; readonly value: string }[] = [
  { name: `database.${REFUSING}.max_memory`, value: `${LIMIT_BYTES}B` },
  { name: `database.${EVICTING}.max_memory`, value: `${LIMIT_BYTES}B` },
  { name: `database.${EVICTING}.eviction`, value: 'allkeys-lru' },
];
const VALUE_BYTES = 9000;
const VALUE = `v~${VALUE_BYTES}`;
const KEYS_MAX = Math.floor(LIMIT_BYTES / VALUE_BYTES);
const DOUBLE = "redis.call('DEL', KEYS[1]) return redis.call('MSET', KEYS[1], ARGV[1], KEYS[1] .. '+', ARGV[1])";
/** It runs in a thread. */
const LONG_SET = "for n = 1, 3e5 do end return redis.call('SET', ARGV[1], ARGV[2])";

/**
 * Writers that overfill atomic databases with limits. One that evicts nothing never holds more than its limit, and loses no key.
 * At rest one that evicts is within its limit too. Reads and deletions go on, and a neighbour is refused nothing.
 */
export class LimitedDatabases extends Incidents {
  /** The keys of `REFUSING` that were written, and that nobody has tried to delete. */
  readonly #kept: string[] = [];
  #count = 0;
  #refused = 0;

  constructor(context: WorkloadContext) {
    super(context, 'limited', 0.5);
  }

  get activity(): Record<string, number> {
    return { writes_beyond_limits: this.#refused };
  }

  /** Asks for the settings that a member lacks, and returns whether all members have them. */
  #hasLimits(): boolean {
    const { cluster, world } = this.context;
    const missingAt = (name: string) =>
      SETTINGS.filter((one) => !cluster.node(name).topology?.settings.some((setting) => setting.name === one.name));
    const name = this.random.pick(cluster.members);
    if (!world.isRunning(name)) return false;
    for (const setting of missingAt(name)) cluster.node(name).reconfigurer?.submit({ kind: 'set', ...setting }, false);
    return missingAt(name).length === 0;
  }

  protected async stage(): Promise<void> {
    if (!this.#hasLimits()) return;
    const { random } = this;
    const database = this.useDatabase(random.pick([REFUSING, REFUSING, EVICTING]));
    const connection = await this.connect(random, database);
    const write = async (): Promise<void> => {
      const key = `k-${this.#count++}`;
      const words = random.chance(0.2) ? ['EVAL', LONG_SET, '0', key, VALUE] : ['SET', key, VALUE];
      const answer = await this.ask(connection, words);
      if (database === REFUSING && typeof answer === 'object' && answer.value === 'OK') this.#kept.push(key);
    };
    await Promise.all([write(), write(), write()]);
    const size = await this.ask(connection, ['DBSIZE']);
    if (database === REFUSING && typeof size === 'object' && Number(size.value) > KEYS_MAX)
      this.context.broken.add(`database ${REFUSING} has ${size.value} keys, and room for ${KEYS_MAX}`);
    const doomed = database === REFUSING && random.chance(0.5) ? this.#kept.shift() : undefined;
    if (doomed !== undefined) await this.ask(connection, ['DEL', doomed]);
    connection.close();
  }

  /** Scripts that begin with a deletion may exceed the limit, by at most 64 KiB. */
  async #judgeDraining(keys: readonly unknown[]): Promise<void> {
    let taken = 0;
    for (const key of keys)
      if (typeof (await this.askAny(['EVAL', DOUBLE, '1', `${key}`, VALUE], REFUSING)) === 'object') taken++;
    if (taken !== Math.floor(65_536 / VALUE_BYTES))
      this.context.broken.add(`a full database has taken ${taken} scripts that drain`);
  }

  async judge(): Promise<void> {
    const { broken } = this.context;
    while (!this.#hasLimits()) await this.pause(200);
    await this.pause(1000);
    for (const key of this.#kept)
      if ((await this.readAtEnd(['MGET', key], REFUSING))[0] === null) broken.add('a full database has lost it', key);
    for (const database of [REFUSING, EVICTING, NEIGHBOUR]) {
      const connection = await this.connect(this.random, this.useDatabase(database));
      const fills = Array.from({ length: KEYS_MAX + 3 }, (_, at) => this.ask(connection, ['SET', `last-${at}`, VALUE]));
      const refused = (await Promise.all(fills)).filter((answer) => answer === 'void').length;
      await this.pause(500);
      connection.close();
      const keys = await this.readAtEnd(['KEYS', '*'], database);
      const expected = database === NEIGHBOUR ? KEYS_MAX + 3 : KEYS_MAX;
      if (keys.length !== expected || (refused !== 0) !== (database === REFUSING))
        broken.add(`database ${database} has refused ${refused} writes, and has ${keys.length} keys, not ${expected}`);
      this.#refused += refused;
      if (database === REFUSING) await this.#judgeDraining(keys.slice(1));
      if (typeof (await this.askAny(['DEL', `${keys[0]}`], database)) !== 'object')
        broken.add(`database ${database} refuses a deletion`);
    }
  }
}
