import { databaseKeyPrefix, type WireApplication } from '@memdb/protocol';
import { redisPassword } from '../../../../src/redis/endpoint/password.js';
import { acceptedCounterOf } from '../../../../src/serial/collections/large-roots.js';
import type { Store } from '../../../../src/storage/store.js';
import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { roomyApplication, tenancyOf } from '../actors/tenancy.js';
import { ApplicationRoom } from '../checks/application-room.js';
import { BrokenPromises } from '../checks/broken-promise.js';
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
  /** The owner of `ATOMIC`, in a run inside an application. */
  protected application: WireApplication | undefined;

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

  /** Lets half of the seeds go on inside an application with this limit. Seeds 2 and 3 are the first of them. */
  protected async drawApplication(limitBytes: number): Promise<void> {
    const { cluster, world } = this;
    if (world.seed % 4 < 2) return;
    const next = { ...roomyApplication('shop', ATOMIC, 1), limitBytes };
    this.begin('inside');
    cluster.node('n1').reconfigurer?.submit({ kind: 'application', revision: 0, name: next.name, next }, false);
    await this.demand('all nodes know the application', () =>
      cluster.members.every((name) => cluster.node(name).topology?.applications?.revision === 1),
    );
    this.application = next;
  }

  /** Heals all faults. After a rest, the use of the application must be what the nodes hold. */
  protected async checkApplication(): Promise<void> {
    if (this.application === undefined) return;
    const broken = new BrokenPromises(this.world);
    this.world.heal();
    await new ApplicationRoom(this.cluster, broken).checkUse();
    for (const text of broken.texts) this.fail(text);
  }

  protected async connect(host: string, database: number): Promise<RedisConnection> {
    const greeting =
      this.application !== undefined && database === ATOMIC
        ? ['AUTH', redisPassword(tenancyOf(this.application).key.secret)]
        : ['SELECT', `${database}`];
    const connection = new RedisConnection(this.ports, host, [greeting]);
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
