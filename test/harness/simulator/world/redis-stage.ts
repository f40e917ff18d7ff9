import type { Words } from '../../../redis/support/raw-redis.js';
import { RedisConnection } from '../actors/redis-connection.js';
import type { keyWithReplicas } from '../checks/hashed-key.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimWorld } from './sim-world.js';

/** A cluster with Redis endpoints, and a program that has one connection to each node. */
export class RedisStage {
  readonly world: SimWorld = new SimWorld(1);
  readonly cluster: SimCluster;
  readonly #ports = this.world.createPorts('program');
  readonly #connections = new Map<string, RedisConnection>();

  constructor(options: SimClusterOptions) {
    this.cluster = new SimCluster(this.world, { ...options, redis: true });
    this.cluster.start();
    this.cluster.awaitReady();
    this.world.chains++;
  }

  /** A name that stands for a further connection to a node. */
  connect(node: string): string {
    return `${node} ${this.#connections.size}`;
  }

  /** Sends a pipeline; the list fills with its replies. */
  send(node: string, commands: readonly Words[]): (string | undefined)[] {
    const known = this.#connections.get(node);
    const connection = known?.isClosed === false ? known : new RedisConnection(this.#ports, node.split(' ')[0]);
    this.#connections.set(node, connection);
    this.world.runUntil(() => connection.isReady, this.world.nowMs + 1000);
    const replies: (string | undefined)[] = [];
    connection.send(commands, (_, reply) => replies.push(reply));
    return replies;
  }

  async call(node: string, ...commands: Words[]): Promise<(string | undefined)[]> {
    const replies = this.send(node, commands);
    await this.until(() => replies.length === commands.length);
    return replies;
  }

  async until(isDone: () => boolean): Promise<void> {
    const endMs = this.world.nowMs + 10_000;
    while (!isDone()) {
      if (this.world.nowMs > endMs) throw new Error('still waiting after 10 s');
      await this.world.play(this.world.nowMs + 0.1);
    }
  }

  valueAt(node: string, { hash, view, bytes }: ReturnType<typeof keyWithReplicas>): string | undefined {
    const state = this.cluster.node(node).store?.serial.read(0, hash, view, 0, bytes.length);
    return state && Buffer.from(state.value).toString();
  }
}
