import { RedisConnection } from '../actors/redis-connection.js';
import { SentinelFollower } from '../actors/sentinel-follower.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SIM_CLUSTER_PORT } from '../world/sim-redis.js';
import { ClientRun } from './client-run.js';

/** The time in which the sentinels must name another node. */
const FAIL_OVER_MS = 3000;
/** The time after which a node that is cut off must have closed its connections. */
const SEND_AWAY_MS = 5000;
/** Enough that every node gets a client. Their names, and so their nodes, are the same in every run. */
const FOLLOWERS = 28;
const LEAVE_MS = 60_000;
const COUNTERS = 4;
const RETRY_MS = 20;

/**
 * Nodes die, freeze, are cut off, stop and leave, one at a time. The sentinels must move that node's clients and no others,
 * the map for clients of Redis Cluster must name only live nodes, and clients that resend unanswered commands must count exactly through an orderly stop or departure.
 */
export function simulateSentinel(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'sentinel-incidents', 5);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #followers: readonly SentinelFollower[];

  constructor(seed: number) {
    super(seed, 'sentinel');
    const cluster = new SimCluster(this.world, { nodes: 4, redis: true, sentinel: true, redisCluster: 'nodes' });
    this.#cluster = cluster;
    cluster.start();
    cluster.awaitReady();
    this.world.chains++;
    this.#followers = Array.from(
      { length: FOLLOWERS },
      (_, at) => new SentinelFollower(cluster, `app${at}`, (text) => this.fail(text)),
    );
  }

  protected prepare(): Promise<void> {
    return this.#checkSpread();
  }

  protected async incident(count: number): Promise<void> {
    const victim = this.random.pick(this.#cluster.names);
    await [this.#kill, this.#freeze, this.#cutOff, this.#stop, this.#leave][count].call(this, victim);
    await this.#checkSpread();
  }

  async #kill(victim: string): Promise<void> {
    this.begin('kill', victim);
    await this.#checkFailOver(victim, () => this.#cluster.crash(victim, { powerLoss: this.random.chance(0.5) }));
    this.#cluster.start([victim]);
  }

  async #freeze(victim: string): Promise<void> {
    this.begin('freeze', victim);
    this.world.pause(victim);
    await this.pass(FAIL_OVER_MS);
    for (const host of this.#others(victim))
      if (this.#followers.some((one) => one.ask(host) === victim)) this.fail(`${host} still names ${victim}`);
    this.world.resume(victim);
  }

  async #cutOff(victim: string): Promise<void> {
    this.begin('cut', victim);
    const { ports } = this.#followers[0];
    const [writer, reader] = [[], [['READONLY']]].map((greeting) => new RedisConnection(ports, victim, greeting));
    const ofShard = new RedisConnection(ports, victim, [['READONLY']], SIM_CLUSTER_PORT);
    await this.settle(Promise.all([writer.settled, reader.settled, ofShard.settled]));
    await this.#checkFailOver(victim, () => {
      for (const other of this.#others(victim)) this.world.cut(victim, other);
    });
    if (this.#followers.some((one) => one.ask(victim) !== undefined))
      this.fail(`${victim} is cut off, and names a node`);
    await this.pass(SEND_AWAY_MS - FAIL_OVER_MS);
    if (!writer.isClosed) this.fail(`${victim} is cut off, and keeps a connection that may write`);
    if (!ofShard.isClosed) this.fail(`${victim} is cut off, and keeps a client of Redis Cluster`);
    const map = await this.#mapAt(victim);
    if (!`${map}`.startsWith('-CLUSTERDOWN')) this.fail(`${victim} is cut off, and has the map ${map}`);
    const newReader = new RedisConnection(ports, victim, [['READONLY']]);
    await this.pass(SEND_AWAY_MS);
    if (reader.isClosed || !newReader.isReady) this.fail(`${victim} has closed a READONLY connection`);
    for (const connection of [reader, newReader]) connection.close();
    this.world.heal();
  }

  async #stop(victim: string): Promise<void> {
    this.begin('stop', victim);
    const stopped = (): Promise<void> =>
      new Promise((resolve) => {
        this.#cluster.node(victim).drain(() => {
          if (this.#followers.some(({ master }) => master === victim))
            this.fail(`${victim} stops before its clients move`);
          this.#cluster.stop(victim);
          resolve();
        });
      });
    await this.#countDuring(victim, () => this.settle(stopped()));
    this.#cluster.start([victim]);
  }

  async #leave(victim: string): Promise<void> {
    this.begin('leave', victim);
    const { number, reconfigurer } = this.#cluster.node(victim);
    const idle = new RedisConnection(this.#followers[0].ports, victim);
    await this.#countDuring(victim, async () => {
      const refusal = reconfigurer?.submit({ kind: 'leave', node: number }, false);
      if (refusal !== undefined) throw new Error(refusal);
      const endMs = this.world.nowMs + LEAVE_MS;
      while (!idle.isClosed && this.world.nowMs < endMs) await this.pass(1);
      if (this.#cluster.departed.has(victim)) this.fail(`${victim} has left before it sent its clients away`);
      while (this.world.isRunning(victim) && this.world.nowMs < endMs) await this.pass(RETRY_MS);
    });
  }

  #others(victim: string): string[] {
    return this.#cluster.names.filter((name) => name !== victim);
  }

  /** Causes a fault, after which the clients of `victim`, and only they, must have moved. */
  async #checkFailOver(victim: string, fault: () => void): Promise<void> {
    const before = this.#followers.map(({ master }) => master);
    fault();
    await this.pass(FAIL_OVER_MS);
    for (const [at, { name, master }] of this.#followers.entries())
      if ((master !== before[at]) !== (before[at] === victim))
        this.fail(`${name} had ${before[at]}, and has ${master} ${FAIL_OVER_MS} ms after the loss of ${victim}`);
    for (const follower of this.#followers) follower.checkAgreement(this.#others(victim), `without ${victim}`);
    await this.#checkMaps(this.#others(victim));
  }

  /** The hosts in the reply to CLUSTER SLOTS, or the reply itself if it is no map. */
  async #mapAt(host: string): Promise<string[] | string> {
    const connection = new RedisConnection(this.#followers[0].ports, host, [], SIM_CLUSTER_PORT);
    await this.settle(connection.settled);
    const reply = await this.settle(
      new Promise<string>((resolve) => connection.send([['CLUSTER', 'SLOTS']], (_, text = '') => resolve(text))),
    );
    connection.close();
    return reply.startsWith('*1\r\n') && reply.includes(':0\r\n:16383\r\n') ? (reply.match(/\bn\d\b/g) ?? []) : reply;
  }

  /** All live nodes give the same map, which names the shard's live replicas: of four nodes, at least two. */
  async #checkMaps(live: readonly string[]): Promise<void> {
    const first = await this.#mapAt(live[0]);
    if (typeof first === 'string' || first.length < 2 || first.some((host) => !live.includes(host)))
      this.fail(`${live} live, and the map is ${first}`);
    for (const host of live.slice(1)) {
      const map = await this.#mapAt(host);
      if (`${map}` !== `${first}`) this.fail(`${live[0]} has the map ${first}, and ${host} has ${map}`);
    }
  }

  async #checkSpread(): Promise<void> {
    const hosts = this.#cluster.names.filter((name) => !this.#cluster.departed.has(name));
    this.#cluster.awaitReady(hosts);
    await this.pass(FAIL_OVER_MS);
    for (const follower of this.#followers) follower.checkAgreement(hosts, 'at rest');
    await this.#checkMaps(hosts);
    for (const host of hosts)
      if (!this.#followers.some(({ master }) => master === host)) this.fail(`${host} has no client`);
  }

  /** While `change` runs, clients of `victim` increment a key each. Every reply must be the next number. */
  async #countDuring(victim: string, change: () => Promise<void>): Promise<void> {
    let isOver = false;
    const count = async (follower: SentinelFollower, at: number): Promise<void> => {
      const key = `${follower.name} ${this.world.nowMs}`;
      let connection: RedisConnection | undefined;
      for (let next = 1; !isOver;) {
        // Every second one moves when it is told. The others stay until the connection closes, and then resend, like ioredis.
        if (at % 2 === 1 && connection?.host !== follower.master) connection?.close();
        if (connection?.isClosed !== false) connection = new RedisConnection(follower.ports, follower.master ?? '');
        await connection.settled;
        const open = connection;
        const reply =
          open.isReady && (await new Promise((resolve) => open.send([['INCR', key]], (_, r) => resolve(r))));
        if (typeof reply !== 'string') await new Promise<void>((go) => this.world.at(this.world.nowMs + RETRY_MS, go));
        else if (reply !== `:${next++}\r\n`) return this.fail(`INCR ${next - 1} at ${open.host} got ${reply}`);
      }
      connection?.close();
    };
    const counting = this.#followers
      .filter(({ master }) => master === victim)
      .slice(0, COUNTERS)
      .map(count);
    await this.pass(this.random.between(20, 250));
    await change();
    await this.pass(200);
    isOver = true;
    await this.settle(Promise.all(counting));
  }
}
