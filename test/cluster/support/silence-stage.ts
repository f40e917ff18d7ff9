import { pass } from '../../client/support/client-stage.js';
import { RedisConnection } from '../../harness/simulator/actors/redis-connection.js';
import { SimCluster, type SimClusterOptions } from '../../harness/simulator/world/sim-cluster.js';
import { type SimPorts, SimWorld } from '../../harness/simulator/world/sim-world.js';
import type { SimZones } from '../../harness/simulator/world/sim-zones.js';
import type { Words } from '../../redis/support/raw-redis.js';

export const NODES: readonly string[] = ['n1', 'n2', 'n3'];
export const LONGEST_MS = 250;
/** After so long without work, a node rests. */
export const REST_MS = 3000;

/** Three nodes, and Redis clients of them. */
export class Stage {
  readonly world: SimWorld = new SimWorld(1);
  readonly cluster: SimCluster;
  readonly ports: SimPorts = this.world.createPorts('program', true);

  constructor(options: Partial<SimClusterOptions> = {}, zones?: SimZones) {
    if (zones !== undefined) this.world.network.divideInto(zones);
    const usual = { nodes: 3, partitions: 4, redis: true, awaits: true, hasUsualFuel: true, hasOneOrder: true };
    this.cluster = new SimCluster(this.world, { ...usual, ...options });
    this.cluster.hasSlowThreads = false;
    this.cluster.start();
    this.cluster.awaitReady();
    this.world.chains++;
  }

  async play(program: (stage: Stage) => Promise<void>): Promise<void> {
    await this.world.settle(program(this), this.world.nowMs + 120_000);
    if (this.cluster.fatal.size !== 0) throw new Error(this.cluster.fatalTexts().join('\n'));
  }

  pass(ms: number): Promise<void> {
    return pass(this.cluster, ms);
  }

  async connect(node: string, ...greeting: Words[]): Promise<RedisConnection> {
    const connection = new RedisConnection(this.ports, node, greeting);
    await connection.settled;
    return connection;
  }

  /** Fails unless the reply is a success. */
  async msOf(connection: RedisConnection, words: Words): Promise<number> {
    const beganMs = this.world.nowMs;
    const reply = await new Promise<string | undefined>((done) => connection.send([words], (_, text) => done(text)));
    if (reply === undefined || reply.startsWith('-')) throw new Error(`${words} at ${connection.host}: ${reply}`);
    return this.world.nowMs - beganMs;
  }

  async pause(node: string, ms: number): Promise<void> {
    this.world.pause(node);
    await this.pass(ms);
    this.world.resume(node);
  }

  /** Keeps a node at work for good. */
  async keepWriting(node: string): Promise<void> {
    const connection = await this.connect(node);
    const write = (): void => {
      if (connection.pending === 0) connection.send([['SET', `plain:${node}`, 'v']], () => {});
      this.world.at(this.world.nowMs + 10, write);
    };
    write();
    await this.pass(200);
  }

  /** How long it takes until `observer` does without `node`; infinite if that does not happen within `withinMs`. */
  async msUntilLeft(observer: string, node: string, withinMs = 2000): Promise<number> {
    const health = this.cluster.node(observer).replication?.health;
    for (let ms = 0; ms < withinMs; ms++, await this.pass(1))
      if (health?.isStalled(this.cluster.node(node).number)) return ms;
    return Number.POSITIVE_INFINITY;
  }

  total(metric: string, labels?: Record<string, string>): number {
    return NODES.reduce((sum, name) => sum + (this.cluster.ports(name).telemetry.metric(metric, labels) ?? 0), 0);
  }
}

type Fault = (world: SimWorld, node: string, isOn: boolean) => void;
export const FAULTS: Readonly<Record<string, Fault>> = {
  freezes: (world, node, isOn) => (isOn ? world.pause(node) : world.resume(node)),
  'is cut off': (world, node, isOn) => {
    for (const other of NODES) if (other !== node) isOn ? world.cut(node, other) : world.heal(node, other);
  },
  'has a hung disk': (world, node, isOn) => {
    world.disk(node).behaviour.isHung = isOn;
  },
};
