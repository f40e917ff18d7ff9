import { type Grants, Rights } from '../../../../src/model/rights.js';
import { type ClientKey, redisPassword } from '../../../../src/redis/endpoint/password.js';
import { partsOf, type Words } from '../../../redis/support/raw-redis.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SIM_CLUSTER_PORT, SIM_REDIS_PORT } from '../world/sim-redis.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const FAULTS = ['none', 'crash', 'lost-link', 'move', 'pause', 'stop', 'power-loss', 'leave'] as const;
const ROUNDS = 6;
const NUMBERS = [0, 1];

interface Application {
  readonly key: ClientKey;
  /** What its names and messages begin with. Applications with one range have one owner. */
  readonly owner: string;
  readonly first: number;
  /** Whether it connects as a client of Redis Cluster, which has only database 0. */
  readonly isOfShard?: boolean;
}

function application(id: string, owner: string, grants: Grants): Application {
  const key = { id, secret: Buffer.alloc(32, id), rights: Rights.of(id, grants) };
  return { key, owner, first: grants.atomicFrom ?? 0 };
}

const KEEPER = application('keeper', 'shop', { atomicFrom: 32, atomicCount: 2, flush: false });
const CACHE = application('cache', 'cache', { atomicFrom: 34, atomicCount: 2 });
/** It shares its channels with `plain`. */
const SHARD = { ...application('shard', 'plain', {}), first: 16, isOfShard: true };
const APPLICATIONS = [
  application('shop', 'shop', { atomicFrom: 32, atomicCount: 2 }),
  KEEPER,
  CACHE,
  application('mail', 'mail', { atomicFrom: 36, atomicCount: 2 }),
  application('plain', 'plain', {}),
  { ...application('mailer', 'mail', { atomicFrom: 36, atomicCount: 2 }), isOfShard: true },
  SHARD,
];

const ADD_AND_PUBLISH = "redis.call('sadd', KEYS[1], ARGV[1]) redis.call('publish', 'news', ARGV[1]) return 1";
const bulkOf = (reply: string): string => reply.split('\r\n')[1];

/**
 * Applications that all call their databases 0 and 1 write, publish and flush at every node, amid faults and moves. Each
 * acknowledged write must be in the database that its key's range says, and stay there, whoever else flushes. Nobody may
 * hear a message or an event of another range. Two of them connect to the port for Redis Cluster.
 */
export function simulateRanges(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'ranges', FAULTS.length);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  /** The acknowledged members by the cluster's database. */
  readonly #added: Map<number, string[]> = new Map();
  /** The owners that have heard a message, and those that have heard an event. */
  readonly #heard: Set<string> = new Set();
  #members = 0;

  constructor(seed: number) {
    super(seed, 'ranges');
    const redisKeys = [TEST_KEYS.client, ...APPLICATIONS.map(({ key }) => key)];
    this.#cluster = new SimCluster(this.world, { nodes: 4, redis: true, redisKeys, redisCluster: 'nodes' });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return this.pass(2000);
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const [fault, struck] = [FAULTS[count], random.pick(cluster.names)];
    this.begin(fault, struck);
    const listeners = await Promise.all(APPLICATIONS.map((one) => this.#listen(one)));
    const writers = APPLICATIONS.flatMap((one) =>
      cluster.names.map((host) => [one, this.#connect(one, host)] as const),
    );
    await this.settle(Promise.all(writers.map(([, { settled }]) => settled)));
    await this.pass(100);
    for (let round = 0; round < ROUNDS; round++) {
      for (const [one, connection] of writers) if (connection.isReady) this.#work(one, connection);
      await this.pass(random.between(0, 30));
      if (round === 2) this.#inject(fault, struck);
    }
    await this.pass(random.between(500, 3000));
    world.heal();
    if (fault === 'pause') world.resume(struck);
    if (fault !== 'leave' && !world.isRunning(struck)) cluster.start([struck]);
    await this.pass(4000);
    for (const connection of [...listeners, ...writers.map(([, one]) => one)]) connection.close();
    if (fault === 'none' && this.#heard.size !== 2 * 4) this.fail(`only these have heard: ${[...this.#heard]}`);
    await this.#checkDatabases(cluster.names.filter((name) => name !== struck));
    if (fault !== 'leave') cluster.awaitReady();
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  #connect({ key, isOfShard }: Application, host: string): RedisConnection {
    return new RedisConnection(
      this.#ports,
      host,
      [['AUTH', redisPassword(key.secret)]],
      isOfShard ? SIM_CLUSTER_PORT : SIM_REDIS_PORT,
    );
  }

  async #listen(one: Application): Promise<RedisConnection> {
    const { owner, key } = one;
    const connection = this.#connect(one, this.random.pick(this.#cluster.names));
    connection.onPush = (push) => {
      const [kind, , channel, payload] = partsOf(push).map(bulkOf);
      if (kind !== 'pmessage') return;
      const isOwn =
        channel === 'news' ? payload.startsWith(owner) : /^__keyspace@(\d)__:(\w+):\1$/.exec(channel)?.[2] === owner;
      if (!isOwn) this.fail(`${key.id} has heard ${payload} on ${channel}`);
      this.#heard.add(`${owner} ${channel === 'news' ? 'message' : 'event'}`);
    };
    void connection.settled.then(() => {
      const patterns = one.first === 0 ? ['*'] : ['*', '__keyspace@*__:*'];
      if (connection.isReady) connection.send([['PSUBSCRIBE', ...patterns]], () => {});
    });
    return connection;
  }

  #work(one: Application, connection: RedisConnection): void {
    const number = one.isOfShard ? 0 : this.random.pick(NUMBERS);
    const [name, member] = [`${one.owner}:${number}`, `${one.owner}:${number}:${++this.#members}`];
    const add = this.random.pick([
      ['SADD', name, member],
      ['EVAL', ADD_AND_PUBLISH, '1', name, member],
    ]);
    const flushes = [['FLUSHALL'], ['FLUSHDB'], ['EVAL', "return redis.call('flushdb')", '0']];
    const flush = [CACHE, KEEPER, SHARD].includes(one) && this.random.chance(0.3) ? [this.random.pick(flushes)] : [];
    connection.send([['SELECT', `${number}`], add, ['PUBLISH', 'news', member], ...flush], (at, reply) => {
      const database = one.first + number;
      if (at === 1 && reply === ':1\r\n' && one !== CACHE && one !== SHARD)
        this.#added.set(database, [...(this.#added.get(database) ?? []), member]);
      if (at === 3 && one === KEEPER && reply?.[0] === '+') this.fail(`${flush} of a key without flushes got ${reply}`);
    });
  }

  #inject(fault: (typeof FAULTS)[number], struck: string): void {
    const { world, random } = this;
    const cluster = this.#cluster;
    const other = random.pick(cluster.names.filter((name) => name !== struck));
    const { number: node, reconfigurer } = cluster.node(struck);
    if (fault === 'crash' || fault === 'power-loss') cluster.crash(struck, { powerLoss: fault === 'power-loss' });
    if (fault === 'pause') world.pause(struck);
    if (fault === 'stop') cluster.shutDown(struck);
    if (fault === 'move') reconfigurer?.submit({ kind: 'weigh', node, weight: random.pick([0.25, 4]) }, false);
    if (fault === 'leave') reconfigurer?.submit({ kind: 'leave', node }, false);
    if (fault !== 'lost-link') return;
    world.cut(struck, other);
    world.reset(struck, other);
  }

  async #checkDatabases(hosts: readonly string[]): Promise<void> {
    for (const { owner, first } of APPLICATIONS.filter((one) => one === SHARD || (one !== KEEPER && !one.isOfShard))) {
      for (const number of NUMBERS) {
        const [database, name] = [first + number, `${owner}:${number}`];
        const strangers = (await this.#list(hosts, database, ['KEYS', '*'])).filter((one) => one !== name);
        const members = await this.#list(hosts, database, ['SMEMBERS', name]);
        const lost = this.#added.get(database)?.filter((member) => !members.includes(member)) ?? [];
        if (strangers.length !== 0) this.fail(`database ${database} has keys of others: ${strangers}`);
        if (lost.length !== 0) this.fail(`database ${database} has lost ${lost}`);
      }
    }
    if (this.#added.size === 0) this.fail('no write has succeeded');
  }

  /** Asks with a key that has the cluster's numbers, until it gets a list. */
  async #list(hosts: readonly string[], database: number, command: Words): Promise<string[]> {
    for (let attempt = 0; attempt < 50; attempt++) {
      const connection = new RedisConnection(this.#ports, this.random.pick(hosts), [['SELECT', `${database}`]]);
      await this.settle(connection.settled);
      const asking = (resolve: (reply?: string) => void): void =>
        connection.isReady ? connection.send([command], (_at, reply) => resolve(reply)) : resolve();
      const reply = await this.settle(new Promise<string | undefined>(asking));
      connection.close();
      if (reply?.[0] === '*') return partsOf(reply).map(bulkOf);
      await this.pass(200);
    }
    throw new Error(`${command} in database ${database} is not answered`);
  }
}
