import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { decoded } from '../collections/words.js';
import type { RedisConnection } from '../redis-connection.js';

/** The first has a ledger of its writes. The second is often empty, so that its root key is deleted and purged. */
const [LEDGER_DATABASE, BRIEF_DATABASE] = [20, 21];
const WRITE_SCRIPT = "redis.call('rpush', 'ledger', ARGV[1]) return redis.call('set', ARGV[1], 'v', 'PX', ARGV[2])";
const SETTLING_MS = 4000;

interface Subscriber {
  readonly database: number;
  readonly connection: RedisConnection;
  /** The keys of each event. */
  readonly heard: Readonly<Record<string, string[]>>;
  readonly confirmedMs: number;
}

/**
 * Keyspace notifications of atomic databases. A subscriber hears an unbroken run of the writes that were decided, in
 * their order, from its confirmation until it is closed. It hears each key expire once, although nobody reads any.
 */
export class HeardEvents extends Incidents {
  readonly #subscribers: Subscriber[] = [];
  readonly #acknowledged: { readonly database: number; readonly key: string; readonly sentMs: number }[] = [];
  #count = 0;
  #kept = 0;

  constructor(context: WorkloadContext) {
    super(context, 'events', 1);
  }

  get activity(): Record<string, number> {
    return {
      expiries_heard: this.#subscribers.reduce((sum, { heard }) => sum + heard.expired.length, 0),
      subscribers_kept: this.#kept,
    };
  }

  protected async stage(): Promise<void> {
    const { random, context } = this;
    const database = this.useDatabase(random.chance(0.7) ? LEDGER_DATABASE : BRIEF_DATABASE);
    const connection = await this.connect(random, database);
    if (random.chance(0.1)) return this.#subscribe(connection, database);
    for (let left = 1 + random.below(6); left > 0; left--) {
      const [key, ttl, sentMs] = [`k${this.#count++}`, `${random.pick([5, 50, 300])}`, context.world.nowMs];
      const words = database === LEDGER_DATABASE ? ['EVAL', WRITE_SCRIPT, '0', key, ttl] : ['SET', key, 'v', 'PX', ttl];
      if (typeof (await this.ask(connection, words)) === 'string') break;
      this.#acknowledged.push({ database, key, sentMs });
    }
    connection.close();
  }

  async #subscribe(connection: RedisConnection, database: number): Promise<void> {
    const heard: Subscriber['heard'] = { set: [], expire: [], expired: [] };
    connection.onPush = (push) => {
      const [, , channel, event] = decoded(push) as string[];
      heard[event].push(channel.split(':')[1]);
    };
    if (typeof (await this.ask(connection, ['PSUBSCRIBE', `__keyspace@${database}__:k*`])) === 'string')
      connection.close();
    else this.#subscribers.push({ database, connection, heard, confirmedMs: this.context.world.nowMs });
  }

  async judge(): Promise<void> {
    const ledger = await this.readAtEnd(['LRANGE', 'ledger', '0', '-1'], this.useDatabase(LEDGER_DATABASE));
    await this.pause(SETTLING_MS);
    if (this.context.options.movesClocks) await this.#endProlongedKeys();
    for (const subscriber of this.#subscribers) this.#judge(subscriber, ledger);
  }

  /**
   * While only two nodes reach each other, a time to live starts by the faster of their clocks, which may be a day ahead. A key
   * that still lives for that reason gets a millisecond, and must then be heard to expire like any other.
   */
  async #endProlongedKeys(): Promise<void> {
    const unheard = new Map<string, number>();
    for (const { database, connection, heard } of this.#subscribers)
      for (const key of connection.isClosed ? [] : heard.set)
        if (!heard.expired.includes(key)) unheard.set(key, database);
    for (const [key, database] of unheard) {
      const answer = await this.askAny(['PEXPIRE', key, '1'], database);
      if (typeof answer === 'string' || answer.value !== 1)
        this.context.broken.add('it expired, and nobody heard', key);
    }
    if (unheard.size !== 0) await this.pause(SETTLING_MS);
  }

  #judge({ database, connection, heard: { set, expired }, confirmedMs }: Subscriber, ledger: readonly Value[]): void {
    const who = `the subscriber of database ${database} that ${connection.host} confirmed at ${confirmedMs.toFixed(2)}`;
    const fail = (what: string, key: string): void => this.context.broken.add(`${who} ${what}`, key);
    if (database === LEDGER_DATABASE && set.length !== 0) {
      const due = ledger.slice(ledger.indexOf(set[0])).slice(0, connection.isClosed ? set.length : undefined);
      if (`${due}` !== `${set}`) fail(`heard ${set}, where ${due} were decided`, 'ledger');
    }
    for (const keys of [set, expired])
      if (new Set(keys).size !== keys.length) fail(`heard one twice: ${keys}`, 'ledger');
    if (connection.isClosed) return;
    this.#kept++;
    for (const one of this.#acknowledged)
      if (one.database === database && one.sentMs > confirmedMs && !set.includes(one.key))
        fail('missed a write', one.key);
    for (const key of set) if (!expired.includes(key)) fail('has not heard it expire', key);
  }
}
