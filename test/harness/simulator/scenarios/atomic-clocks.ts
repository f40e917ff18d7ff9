import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const DAY_MS = 86_400_000;
/** Time for the nodes to read each other's clocks, and to notice a crash. */
const NOTICE_MS = 3000;
/** In some of them the proposer removes the field by itself, before the read. */
const FIELD_INCIDENTS = 3;
const HASH_SCRIPT = `redis.call('hset', 'hash', 'lasting', 'v')
  return redis.call('hsetex', 'hash', 'px', ARGV[1], 'fields', 1, 'brief', 'v')`;
/** Each read of the key `brief`, and its reply once that has expired. */
const READS: readonly (readonly [Words, string])[] = [
  [['GET', 'brief'], '$-1\r\n'],
  [['KEYS', 'b*'], '*0\r\n'],
  [['DBSIZE'], ':1\r\n'],
  [['EVAL_RO', "return redis.call('ttl', 'brief')", '0'], ':-2\r\n'],
];

/**
 * Wrong clocks around the expiry of a key in an atomic database. A key that was read as expired stays so when the clocks
 * go back, and one wrong clock of two expires no key. Right clocks expire a key in time, however old their readings of
 * each other are. Random faults hardly ever hit those moments.
 */
export function simulateAtomicClocks(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'atomic-clocks', FIELD_INCIDENTS + READS.length + 2);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  #database = 15;

  constructor(seed: number) {
    super(seed, 'atomic-clocks');
    this.#cluster = new SimCluster(this.world, { nodes: 3, redis: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return Promise.resolve();
  }

  protected async incident(): Promise<void> {
    const number = this.#database++ - 15 - FIELD_INCIDENTS;
    if (number < 0) return this.#turnClocksBackOnField();
    if (number === READS.length) return this.#withholdReadings();
    const read = READS.at(number);
    await this.#expect(this.#cluster.names, ['SET', 'lasting', 'v'], '+OK\r\n');
    await (read === undefined ? this.#splitClocks() : this.#turnClocksBack(...read));
  }

  async #turnClocksBack(read: Words, absent: string): Promise<void> {
    const { names } = this.#cluster;
    this.begin('clocks-back', read[0]);
    await this.#expect(names, ['SET', 'brief', 'v', 'PX', '100'], '+OK\r\n');
    await this.pass(150);
    await this.#expect(names, read, absent);
    for (const name of names) this.world.jumpWallClock(name, -1000);
    await this.#expect(names, ['EXISTS', 'brief'], ':0\r\n');
    for (const name of names) this.world.jumpWallClock(name, 1000);
  }

  async #turnClocksBackOnField(): Promise<void> {
    const { names } = this.#cluster;
    this.begin('clocks-back', 'HLEN');
    await this.#expect(names, ['EVAL', HASH_SCRIPT, '0', '50'], ':1\r\n');
    await this.pass(60);
    await this.#expect(names, ['HLEN', 'hash'], ':1\r\n');
    for (const name of names) this.world.jumpWallClock(name, -1000);
    await this.#expect(names, ['HLEN', 'hash'], ':1\r\n');
    for (const name of names) this.world.jumpWallClock(name, 1000);
  }

  /** The nodes reach each other, but get no new readings of their clocks, as if those waited behind other messages. */
  async #withholdReadings(): Promise<void> {
    const { names } = this.#cluster;
    this.begin('clocks-unread', 'at all nodes');
    await this.pass(NOTICE_MS);
    const links = names.flatMap(
      (name) => this.#cluster.node(name).membership?.links.flatMap((link) => link ?? []) ?? [],
    );
    for (const link of links) {
      const { clock, onPingReply } = link;
      link.onPingReply = (...reply) => {
        onPingReply.apply(link, reply);
        link.clock = clock;
      };
    }
    await this.#expect(names, ['SET', 'brief', 'v', 'PX', `${2 * NOTICE_MS}`], '+OK\r\n');
    await this.pass(2 * NOTICE_MS - 100);
    await this.#expect(names, ['EXISTS', 'brief'], ':1\r\n');
    await this.pass(110);
    await this.#expect(names, ['EXISTS', 'brief'], ':0\r\n');
    for (const link of links) Reflect.deleteProperty(link, 'onPingReply');
  }

  async #splitClocks(): Promise<void> {
    const lost = this.random.pick(this.#cluster.names);
    const left = this.#cluster.names.filter((name) => name !== lost);
    this.begin('clocks-split', `without ${lost}`);
    await this.#expect(left, ['SET', 'lock', 'v', 'EX', '3600'], '+OK\r\n');
    await this.#expect(left, ['EVAL', HASH_SCRIPT, '0', '3600000'], ':1\r\n');
    this.#cluster.crash(lost, { powerLoss: false });
    for (const name of left) {
      await this.pass(NOTICE_MS);
      this.world.jumpWallClock(name, DAY_MS);
      await this.pass(NOTICE_MS);
      await this.#expect(left, ['SET', 'lasting', name], '+OK\r\n');
      await this.#expect(left, ['EXISTS', 'lock'], ':1\r\n');
      await this.#expect(left, ['HLEN', 'hash'], ':2\r\n');
      this.world.jumpWallClock(name, -DAY_MS);
    }
  }

  /** Sends a command to one of the nodes. */
  async #expect(nodes: readonly string[], words: Words, wanted: string): Promise<void> {
    const host = this.random.pick(nodes);
    const connection = new RedisConnection(this.#ports, host, [['SELECT', `${this.#database}`]]);
    await this.settle(connection.settled);
    const replied = new Promise((resolve) => connection.send([words], (_, reply) => resolve(reply)));
    await this.settle(replied);
    const reply = await replied;
    connection.close();
    if (reply !== wanted) this.fail(`${words.join(' ')} at ${host} got ${JSON.stringify(reply)}`);
  }
}
