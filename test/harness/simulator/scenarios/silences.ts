import { parseUrl } from '@memdb/protocol';
import { Applications } from '../../../../src/provisioning/applications.js';
import { redisPassword } from '../../../../src/redis/endpoint/password.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { operatorOptions } from '../actors/client/application-access.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

const INCIDENTS = 2;
const FAULTS = ['freeze', 'cut', 'hung-disk'] as const;
type Fault = (typeof FAULTS)[number];
const LONGEST_MS = 250;
/** After so long, the nodes rest, and have forgotten the pauses of the last incident. */
const FORGOTTEN_MS = 16_000;

/** Each has a caller in each store. The first ones have keys. */
const KEYED_COMMANDS: readonly ((count: number) => Words)[] = [
  (count) => ['SET', `plain:${count % 4}`, 'v'],
  (count) => ['GET', `plain:${count % 4}`],
  (count) => ['INCR', `number:${count % 4}`],
  (count) => ['GET', `number:${count % 4}`],
  (count) => ['SET', `new:${count}`, 'v', 'NX'],
  (count) => ['HSET', 'hash', `${count % 10}`, 'v'],
];
const COMMANDS: readonly ((count: number) => Words)[] = [
  ...KEYED_COMMANDS,
  () => ['HGETALL', 'hash'],
  () => ['SCAN', '0'],
  () => ['PUBLISH', 'news', 'v'],
  (count) => [count % 2 === 0 ? 'SUBSCRIBE' : 'UNSUBSCRIBE', 'quiet'],
  () => ['CLIENT', 'LIST'],
];

/**
 * One node of three freezes, is cut off or has a hung disk, while the cluster works or rests. No Redis client of another node gets an
 * error or waits for long, also as the node returns. A subscriber that is confirmed meanwhile misses nothing without being closed.
 */
export function simulateSilences(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'silences', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts = this.world.createPorts('program', true);
  /** How a client gets to a leaderless database, an atomic one, and an application's store. */
  readonly #greetings: Words[][] = [[], [['SELECT', '16']]];
  #connections: RedisConnection[] = [];
  #count = 0;
  #isOn = false;

  constructor(seed: number) {
    super(seed, 'silences');
    this.#cluster = new SimCluster(this.world, {
      nodes: 3,
      partitions: 4,
      redis: true,
      awaits: true,
      hasUsualFuel: true,
      hasOneOrder: true,
      onLine: (name, line) => this.noteLine(name, line),
    });
    this.#cluster.hasSlowThreads = false;
  }

  protected async prepare(): Promise<void> {
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.world.chains++;
    const applications = new Applications(operatorOptions(this.#cluster, this.#ports, 10_000));
    const { keyId, secret } = parseUrl((await this.settle(applications.create('shop', { memory: '8MiB' }))).clientUrl);
    this.#greetings.push([['AUTH', keyId, redisPassword(secret)]]);
  }

  protected incident(): Promise<void> {
    return this.settle(this.#incident());
  }

  async #incident(): Promise<void> {
    const { random } = this;
    const [victim, fault, isResting] = [random.pick(this.#cluster.names), random.pick(FAULTS), random.chance(0.3)];
    const sound = this.#cluster.names.filter((name) => name !== victim);
    // The victim becomes the proposer of the keys that have none yet.
    for (const greeting of this.#greetings) {
      const connection = await this.#connect(victim, greeting);
      for (const command of KEYED_COMMANDS)
        for (const count of [0, 1, 2, 3]) await this.#ask(connection, command(count));
    }
    const publisher = await this.#connect(victim);
    await this.#sleep(FORGOTTEN_MS);
    this.begin(fault, `${victim}${isResting ? ', at rest' : ''}`);
    if (isResting) this.#strike(fault, victim, true);
    this.#isOn = true;
    const callers = [
      ...this.#greetings.flatMap((greeting) => COMMANDS.map((one) => this.#repeat(random.pick(sound), greeting, one))),
      this.#followKeys(sound, isResting),
    ];
    await this.#sleep(random.between(200, 400));
    if (!isResting) this.#strike(fault, victim, true);
    const subscriber = await this.#connect(random.pick(sound));
    let hasHeard = false;
    subscriber.onPush = () => {
      hasHeard = true;
    };
    await this.#ask(subscriber, ['SUBSCRIBE', 'late']);
    let reply: string | undefined;
    publisher.send([['PUBLISH', 'late', 'v']], (_, text) => {
      reply = text;
    });
    await this.#sleep(random.between(0, 1500));
    this.#strike(fault, victim, false);
    await this.#sleep(500);
    this.#isOn = false;
    await Promise.all(callers);
    await this.#sleep(3000);
    if (reply?.startsWith(':') === true && !hasHeard && !subscriber.isClosed)
      this.fail(`a subscriber at ${subscriber.host} has missed a message of ${victim}, and is still connected`);
    for (const connection of this.#connections.splice(0)) connection.close();
    for (const text of this.#cluster.fatalTexts()) this.fail(text);
  }

  #strike(fault: Fault, victim: string, isOn: boolean): void {
    const { world } = this;
    if (fault === 'hung-disk') world.disk(victim).behaviour.isHung = isOn;
    else if (fault === 'freeze') world[isOn ? 'pause' : 'resume'](victim);
    else for (const other of this.#cluster.names) if (other !== victim) world[isOn ? 'cut' : 'heal'](victim, other);
  }

  async #repeat(host: string, greeting: readonly Words[], command: (count: number) => Words): Promise<void> {
    const connection = await this.#connect(host, greeting);
    this.#count += 1000;
    for (let count = this.#count; this.#isOn; await this.#sleep(this.random.between(0, 200)))
      await this.#ask(connection, command(count++));
  }

  /** The notifications of a leaderless database come from a watch, which polls the logs of all nodes. */
  async #followKeys([one, other]: readonly string[], beginsLate: boolean): Promise<void> {
    const [writer, follower] = [await this.#connect(one), await this.#connect(other)];
    let heard = '';
    follower.onPush = (push) => {
      heard += push;
    };
    await this.#ask(follower, ['PSUBSCRIBE', '__keyspace@0__:followed:*']);
    while (this.#isOn) {
      const key = `followed:${++this.#count}:`;
      await this.#ask(writer, ['SET', key, 'v']);
      await this.#sleep(LONGEST_MS);
      // A watch that began without one log has a gap when that returns.
      if (beginsLate && follower.isClosed) return;
      if (!heard.includes(key)) this.fail(`${other} has not told of ${key} within ${LONGEST_MS} ms`);
    }
  }

  async #connect(host: string, greeting: readonly Words[] = []): Promise<RedisConnection> {
    const connection = new RedisConnection(this.#ports, host, greeting);
    this.#connections.push(connection);
    await connection.settled;
    return connection;
  }

  async #ask(connection: RedisConnection, words: Words): Promise<void> {
    const beganMs = this.world.nowMs;
    const reply = await new Promise<string | undefined>((done) => connection.send([words], (_, text) => done(text)));
    const tookMs = this.world.nowMs - beganMs;
    if (reply === undefined || reply.startsWith('-') || (this.#isOn && tookMs > LONGEST_MS))
      this.fail(`${words.join(' ')} at ${connection.host} got ${reply?.slice(0, 80)} after ${tookMs.toFixed(0)} ms`);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.at(this.world.nowMs + ms, resolve));
  }
}
