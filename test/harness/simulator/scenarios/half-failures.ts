import { readinessProblem } from '../../../../src/node/readiness.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { SteadyClient } from '../actors/steady-client.js';
import { flap } from '../faults/fault-plan.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SIM_SENTINEL_PORT } from '../world/sim-redis.js';
import { ATOMIC, RedisRun } from './redis-run.js';

const [PAUSE_MS_MAX, UNREADY_MS, FAULT_MS, CALM_MS] = [3000, 8000, 11_000, 6000];
const REPLAYS_MAX = 2;
const KINDS = ['apart', 'cannot-dial', 'cannot-be-dialled', 'one-dial', 'flapping', 'lossy', 'hung-disk'] as const;
type Kind = (typeof KINDS)[number];

/**
 * Links or the disk of a proposer fail in part. While that lasts, each node that can reach a replica with a majority must serve,
 * its listeners must hear all others, and a node that cannot serve must say so.
 */
export function simulateHalfFailures(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'half-failures', 2);
}

class Run extends RedisRun {
  #clients: SteadyClient[] = [];

  constructor(seed: number) {
    super(seed, 'half-failures', (random) => ({
      nodes: random.pick([3, 3, 5]),
      replicationFactor: random.pick([3, 5]),
      sentinel: true,
    }));
  }

  protected async prepare(): Promise<void> {
    const { random, world, cluster } = this;
    const loads: readonly (readonly [number, () => Words])[] = [
      [0, () => ['SET', `plain${random.below(6)}`, 'v']],
      [0, () => ['INCR', `number${random.below(6)}`]],
      [ATOMIC, () => ['INCR', 'count']],
      [ATOMIC, () => ['GET', 'count']],
    ];
    this.#clients = cluster.names.flatMap((host) =>
      loads.map(
        ([database, words]) => new SteadyClient(world, this.ports, { host, database, pauseMs: 120 }, () => [words()]),
      ),
    );
    await this.pass(1000);
  }

  protected async incident(): Promise<void> {
    const { random, world, cluster, proposer: sick } = this;
    const kind = random.pick(KINDS);
    const [replays, fromMs] = [this.countReplays(), world.nowMs];
    const sound = cluster.names.filter((name) => name !== sick);
    const serving = kind === 'cannot-dial' || kind === 'lossy' || kind === 'hung-disk' ? sound : cluster.names;
    const isSteady = kind !== 'lossy' && kind !== 'flapping';
    this.#cause(kind, sick, sound);
    await this.pass(UNREADY_MS);
    if (isSteady) await this.#judgeReadiness(kind, serving);
    await this.pass(Math.max(0, fromMs + FAULT_MS - world.nowMs));
    for (const client of this.#clients.filter(({ host }) => serving.includes(host))) {
      // A node without a copy has passed a plain write on, and may never send it again.
      if (!isSteady && cluster.replicationFactor < cluster.names.length && client.name.startsWith('SET')) continue;
      const [pauseMs, error] = [
        client.longestPauseMs(fromMs, world.nowMs),
        client.firstErrorSince(fromMs + PAUSE_MS_MAX),
      ];
      if (pauseMs > PAUSE_MS_MAX || error !== undefined)
        this.fail(`${kind} at ${sick}: ${client.name} paused for ${Math.round(pauseMs)} ms, and got ${error}`);
    }
    if (replays() > REPLAYS_MAX) this.fail(`${kind} at ${sick}: ${replays()} replays`);
    if (isSteady) await this.#judgeListeners(kind, serving);
    world.heal();
    world.disk(sick).behaviour.isHung = false;
    await this.pass(CALM_MS);
    await this.#judgeReadiness('healed', cluster.names);
  }

  #cause(kind: Kind, sick: string, sound: readonly string[]): void {
    const { world, random } = this;
    const { network } = world;
    const other = random.pick(sound);
    this.begin(kind, `${sick} (${other})`);
    if (kind === 'apart') world.cut(sick, other);
    if (kind === 'one-dial') random.pick([network.dials(sick, other), network.dials(other, sick)]).cut();
    if (kind === 'flapping') flap(world, random, [sick, other], world.nowMs + FAULT_MS);
    world.disk(sick).behaviour.isHung = kind === 'hung-disk';
    for (const name of sound) {
      if (kind === 'cannot-dial') network.dials(sick, name).cut();
      if (kind === 'cannot-be-dialled') network.dials(name, sick).cut();
      if (kind === 'lossy') for (const link of [network.link(sick, name), network.link(name, sick)]) link.lose(0.2);
    }
  }

  async #judgeReadiness(kind: string, serving: readonly string[]): Promise<void> {
    for (const name of this.cluster.names) {
      const problem = readinessProblem(this.cluster.node(name));
      if ((problem === undefined) !== serving.includes(name))
        this.fail(`${kind}: the readiness of ${name} says ${problem}`);
    }
    const sentinel = new RedisConnection(this.ports, serving[0], [], SIM_SENTINEL_PORT);
    await this.settle(sentinel.settled);
    const named = await this.settle(
      new Promise((done) => sentinel.send([['SENTINEL', 'SENTINELS', 'sim']], (_, reply) => done(reply))),
    );
    for (const name of this.cluster.names)
      if (!serving.includes(name) && `${named}`.includes(`\n${name}\r`))
        this.fail(`${kind}: Sentinel still names ${name}`);
    sentinel.close();
  }

  /** Each kind of listener at each node must hear what a client does at each node. */
  async #judgeListeners(kind: string, serving: readonly string[]): Promise<void> {
    const database = this.random.pick([0, ATOMIC]);
    const nameOf = (what: string, host: string): string => `${what}:${this.counted[kind]}${kind}:${host}`;
    const heard = new Map<string, string[]>();
    const connections: RedisConnection[] = [];
    for (const host of serving) {
      const texts: string[] = [];
      const listening: Words[][] = [
        [['SUBSCRIBE', 'news']],
        [['PSUBSCRIBE', `__keyspace@${database}__:watched*`]],
        [['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'], ...serving.map((other) => ['GET', nameOf('tracked', other)])],
        serving.map((other) => ['BLPOP', nameOf('job', other) + host, '0']),
      ];
      heard.set(host, texts);
      for (const commands of listening) {
        const connection = await this.connect(host, database);
        connection.onPush = (text) => texts.push(text);
        connection.send(commands, (_, text = '-closed') => texts.push(text));
        connections.push(connection);
      }
    }
    await this.pass(PAUSE_MS_MAX);
    for (const host of serving) {
      await this.call(host, database, ['PUBLISH', 'news', nameOf('news', host)]);
      await this.call(host, database, ['MSET', nameOf('watched', host), 'v', nameOf('tracked', host), 'v']);
      for (const other of serving) await this.call(host, database, ['LPUSH', nameOf('job', host) + other, 'v']);
    }
    await this.pass(PAUSE_MS_MAX);
    for (const [host, texts] of heard) {
      const missed = serving
        .flatMap((other) => ['news', 'watched', 'tracked', 'job'].map((what) => nameOf(what, other)))
        .filter((name) => !texts.join().includes(name));
      if (missed.length !== 0)
        this.fail(`${host} has missed ${missed} in database ${database}: ${texts.filter((text) => text[0] === '-')}`);
    }
    for (const connection of connections) connection.close();
  }
}
