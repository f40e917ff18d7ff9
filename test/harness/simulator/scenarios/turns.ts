import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

/** Time for what needs no timer: less than an element stays reserved for a silent node. */
const SOON_MS = 300;
const QUEUES = 40;

/** Stages waiters at several nodes, and checks who gets an element, and at what cost. */
export function simulateTurns(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'turns', 14);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  readonly #open: RedisConnection[] = [];
  #database = 0;
  #isList = true;

  constructor(seed: number) {
    super(seed, 'turns');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([3, 4]), redis: true });
    // A pop that itself runs for seconds would look like a lost turn.
    this.#cluster.hasSlowThreads = false;
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#ports = this.world.createPorts('program', true);
  }

  protected prepare(): Promise<void> {
    return this.pass(1000);
  }

  protected async incident(count: number): Promise<void> {
    const stages = [this.#line, this.#lateNews, this.#group, this.#token, this.#hangUp, this.#manyKeys, this.#lostNode];
    this.#database = count % 2 === 0 ? this.random.pick([0, 5]) : 16;
    this.#isList = this.random.chance(0.6);
    await stages[count >> 1].call(this, `key-${count}`);
    for (const connection of this.#open.splice(0)) connection.close();
  }

  /** Each push serves those who have waited longest, wherever they are. */
  async #line(key: string): Promise<void> {
    this.begin('line', key);
    const waiters: RedisConnection[] = [];
    while (waiters.length < 8) waiters.push(await this.#sleeper([key]));
    for (let pushed = 0; pushed < waiters.length;) {
      const elements = Array.from({ length: 1 + this.random.below(3) }, () => `${pushed++}`);
      await this.settle(this.#push(await this.#connect(), key, ...elements));
      await this.pass(SOON_MS);
      const pending = waiters.map((waiter) => waiter.pending);
      if (pending.some((one, at) => one !== Number(at >= pushed)))
        this.fail(`${key}: after ${pushed} elements the line is ${pending}`);
    }
  }

  /** An element that was left to a waiter who is served already is taken as soon as that is known. */
  async #lateNews(key: string): Promise<void> {
    this.begin('late-news', key);
    const [there, here, third] = this.#cluster.names;
    const waiters = [await this.#sleeper([key], there), await this.#sleeper([key], here)];
    const producer = await this.#connect(third);
    this.world.network.link(there, here).detour(80);
    for (const waiter of waiters) {
      await this.settle(this.#push(producer, key, 'job'));
      if (!(await this.until(() => waiter.pending === 0, SOON_MS + 100))) this.fail(`${key}: ${waiter.host} sleeps on`);
    }
    this.world.heal();
  }

  /** The consumers of a group are served in turn too. */
  async #group(key: string): Promise<void> {
    this.begin('group', key);
    const producer = await this.#connect();
    await this.settle(this.#ask(producer, ['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM']));
    const consumers: RedisConnection[] = [];
    for (const name of 'abcde') {
      const consumer = await this.#connect();
      consumers.push(consumer);
      void this.#ask(consumer, ['XREADGROUP', 'GROUP', 'g', name, 'BLOCK', '0', 'STREAMS', key, '>']);
      await this.pass(150);
    }
    for (const consumer of consumers) {
      await this.settle(this.#ask(producer, ['XADD', key, '*', 'field', 'value']));
      await this.pass(SOON_MS);
      if (consumer.pending !== 0) this.fail(`${key}: the consumers are ${consumers.map(({ pending }) => pending)}`);
    }
  }

  /** Who gives a token back, and asks for it in the same pipeline, is the last in line. */
  async #token(key: string): Promise<void> {
    this.begin('token', key);
    const turns = [0, 0, 0, 0, 0];
    for (const at of turns.keys()) {
      const worker = await this.#connect();
      void (async () => {
        while ((await this.#pop(worker, [key]))?.[0] === '*' && ++turns[at] < 8) void this.#push(worker, key, 't');
      })();
    }
    await this.pass(SOON_MS);
    await this.settle(this.#push(await this.#connect(), key, 't'));
    await this.until(() => turns.includes(8), 5000);
    if (Math.min(...turns) < 5) this.fail(`${key}: the turns are ${turns}`);
  }

  /** A waiter hangs up behind more commands than a node otherwise reads ahead. */
  async #hangUp(key: string): Promise<void> {
    this.begin('hang-up', key);
    const [gone, next] = [await this.#sleeper([key]), await this.#sleeper([key])];
    for (let left = 3; left > 0; left--) {
      void this.#ask(gone, ['ECHO', 'x'.repeat(600_000)]);
      await this.pass(100);
    }
    gone.end();
    await this.pass(SOON_MS);
    await this.settle(this.#push(await this.#connect(), key, 'job'));
    if (!(await this.until(() => next.pending === 0, SOON_MS))) this.fail(`${key}: a client that hung up has the job`);
  }

  /** Empty keys are not tried again, and yet a pop takes from the first key that has an acknowledged element. */
  async #manyKeys(key: string): Promise<void> {
    this.begin('many-keys', key);
    const { world, random } = this;
    const keys = Array.from({ length: QUEUES }, (_, at) => `${key}-${at}`);
    const [here, there] = this.#cluster.names;
    const [worker, producer] = [await this.#connect(here), await this.#connect(there)];
    await this.settle(this.#pop(worker, keys, '0.01'));
    const records = (): number => this.#cluster.node(here).store?.lastLsn ?? 0;
    const before = records();
    for (let left = 3; left > 0; left--) await this.settle(this.#pop(worker, keys, '0.01'));
    if (records() - before > QUEUES) this.fail(`${key}: three idle pops have logged ${records() - before} records`);
    await this.settle(this.#push(producer, keys[QUEUES - 1], 'low'));
    await this.pass(50);
    world.network.link(there, here).detour(random.between(50, 200));
    await this.settle(this.#push(producer, keys[random.below(QUEUES - 1)], 'high'));
    const reply = await this.settle(this.#pop(worker, keys, '0.001'));
    if (reply?.includes('high') !== true) this.fail(`${key}: a pop has passed over a key: ${JSON.stringify(reply)}`);
    world.heal();
    await this.pass(SOON_MS);
  }

  /** The first in line is at a node that freezes or dies. */
  async #lostNode(key: string): Promise<void> {
    const cluster = this.#cluster;
    const isCrash = this.random.chance(0.4);
    this.begin(isCrash ? 'crash' : 'freeze', key);
    const [lost, here] = cluster.names;
    await this.#sleeper([key], lost);
    const next = await this.#sleeper([key], here);
    if (isCrash) cluster.crash(lost, { powerLoss: false });
    else this.world.pause(lost);
    const pushed = await this.settle(this.#push(await this.#connect(here), key, 'job'));
    if (pushed?.[0] === ':' && !(await this.until(() => next.pending === 0, isCrash ? SOON_MS : 2000)))
      this.fail(`${key}: an element stays reserved for a lost node`);
    if (isCrash) cluster.start([lost]);
    else this.world.resume(lost);
    await this.pass(3000);
    cluster.awaitReady();
  }

  async #connect(host: string = this.random.pick(this.#cluster.names)): Promise<RedisConnection> {
    const connection = new RedisConnection(this.#ports, host, [['SELECT', `${this.#database}`]]);
    this.#open.push(connection);
    await this.settle(connection.settled);
    return connection;
  }

  async #sleeper(keys: readonly string[], host?: string): Promise<RedisConnection> {
    const connection = await this.#connect(host);
    void this.#pop(connection, keys);
    await this.pass(100);
    return connection;
  }

  #pop(connection: RedisConnection, keys: readonly string[], timeout = '0'): Promise<string | undefined> {
    return this.#ask(connection, [this.#isList ? 'BLPOP' : 'BZPOPMIN', ...keys, timeout]);
  }

  #push(connection: RedisConnection, key: string, ...elements: string[]): Promise<string | undefined> {
    const scored = elements.flatMap((element) => ['1', element]);
    return this.#ask(connection, this.#isList ? ['RPUSH', key, ...elements] : ['ZADD', key, ...scored]);
  }

  #ask(connection: RedisConnection, words: Words): Promise<string | undefined> {
    return new Promise((resolve) =>
      connection.send([words], (_, reply) => {
        this.note(`${words.join(' ').slice(0, 60)} at ${connection.host} gets ${JSON.stringify(reply?.slice(0, 80))}`);
        resolve(reply);
      }),
    );
  }
}
