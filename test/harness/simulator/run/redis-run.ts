import { databaseKeyPrefix } from '@memdb/protocol';
import { acceptedCounterOf } from '../../../../src/serial/collections/large-roots.js';
import type { Store } from '../../../../src/storage/store.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { SimClusterOptions } from '../world/sim-cluster.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimPorts, SimWorld } from '../world/sim-world.js';
import { ClientRun } from './client-run.js';

export const ATOMIC = 16;

/** A scenario of Redis clients. */
export abstract class RedisRun extends ClientRun {
  protected readonly cluster: SimCluster;
  protected readonly ports: SimPorts = this.world.createPorts('program', true);

  constructor(seed: number, label: string, options: (random: SimRandom, world: SimWorld) => SimClusterOptions) {
    super(seed, label);
    const drawn = options(this.random, this.world);
    this.cluster = new SimCluster(this.world, {
      redis: true,
      hasUsualFuel: true,
      onLine: (name, line) => this.noteLine(name, line),
      ...drawn,
    });
    this.cluster.hasSlowThreads = false;
    this.cluster.start(this.cluster.names.slice(0, drawn.initialMembers));
    this.cluster.awaitReady();
    this.world.chains++;
  }

  protected override pass(ms: number): Promise<void> {
    return this.world.play(this.world.nowMs + ms);
  }

  protected async connect(host: string, database: number): Promise<RedisConnection> {
    const connection = new RedisConnection(this.ports, host, [['SELECT', `${database}`]]);
    await this.settle(connection.settled);
    return connection;
  }

  protected async call(host: string, database: number, words: Words): Promise<string | undefined> {
    const connection = await this.connect(host, database);
    const reply = await this.settle(
      new Promise<string | undefined>((done) => connection.send([words], (_, one) => done(one))),
    );
    connection.close();
    return reply;
  }

  get #running(): string[] {
    return this.cluster.names.filter((name) => this.world.isRunning(name));
  }

  protected get proposer(): string {
    return this.proposerOf(ATOMIC);
  }

  /** The node with the highest ballot for an atomic database. */
  protected proposerOf(database: number): string {
    const ballots = this.#running.flatMap((name) => {
      const store = this.cluster.node(name).store as Store;
      const counter = acceptedCounterOf(store, databaseKeyPrefix(database));
      return { counter, node: store.found.head.acceptedNode };
    });
    return this.cluster.nameOf(ballots.sort((one, other) => other.counter - one.counter)[0].node) as string;
  }

  /** Returns a function that counts the replays of journals from now on. */
  protected countReplays(): () => number {
    return this.countSince('journal_replays_total');
  }

  protected countSince(metric: string): () => number {
    const counters = () => this.#running.map((name) => this.cluster.ports(name).telemetry.counter(metric, ''));
    const before = new Map(counters().map((counter) => [counter, counter.value]));
    return () => counters().reduce((sum, counter) => sum + counter.value - (before.get(counter) ?? 0), 0);
  }
}
