import type { Client, ClientOptions } from '@memdb/client';
import type { Words } from '../../../redis/support/raw-redis.js';
import { libraryClient } from '../actors/connections.js';
import { RedisConnection } from '../actors/redis-connection.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import { SimWorld } from './sim-world.js';
import { SimZones } from './sim-zones.js';

/** Sends one command on a Redis connection, and returns its raw reply. Throws for an error. */
export type RedisCall = (...words: Words) => Promise<string>;

/** A cluster over three zones, whose clients count the round trips between zones that their calls take. */
export class ZonesStage {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly zones: SimZones;
  readonly #roundTripMs: number;
  #programs = 0;

  /** `n1`, `n2` and `n3` are in the zones a, b and c, and so on. All zones are `roundTripMs` apart. By default all nodes are started. */
  constructor(roundTripMs: number, options: SimClusterOptions, seed = 1, started?: readonly string[]) {
    this.#roundTripMs = roundTripMs;
    this.world = new SimWorld(seed);
    this.zones = new SimZones([roundTripMs, roundTripMs, roundTripMs]);
    this.world.network.divideInto(this.zones);
    // Hops within a zone and syncs are quick, so that the long links are all that shows in a call's time.
    this.world.network.behaviour.latencyMsMax = 0.2;
    this.cluster = new SimCluster(this.world, options);
    for (const name of this.cluster.names) this.world.disk(name).behaviour.syncMsMax = 1;
    this.cluster.start(started);
    this.cluster.awaitReady(started);
    this.world.run(this.world.nowMs + 1500);
  }

  /** A connected client of the library that runs in the zone `place`. */
  async client(place: string, options: ClientOptions = {}): Promise<Client> {
    const client = libraryClient(
      this.cluster,
      this.world.createPorts(`app${++this.#programs}@${place}`, true),
      options,
    );
    await this.settle(client.ready());
    return client;
  }

  /** A Redis connection to a node from that node's zone. The cluster needs the option `redis`. */
  async redis(node: string): Promise<RedisCall> {
    const ports = this.world.createPorts(`app${++this.#programs}@${this.zones.zoneOf(node)}`, true);
    const connection = new RedisConnection(ports, node);
    await this.settle(connection.settled);
    return (...words) =>
      new Promise((resolve, reject) => {
        connection.send([words], (_, reply) => {
          if (reply === undefined || reply.startsWith('-')) reject(new Error(`${words.join(' ')}: ${reply}`));
          else resolve(reply);
        });
      });
  }

  settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 60_000);
  }

  /** Runs the world for `ms`. */
  pass(ms: number): Promise<void> {
    return this.world.play(this.world.nowMs + ms);
  }

  /** Resolves after `ms` of virtual time, while somebody else runs the world. */
  pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.at(this.world.nowMs + ms, resolve));
  }

  /** How many round trips between zones a call takes, to the nearest half. */
  async roundTripsOf(call: () => Promise<unknown>): Promise<number> {
    const beganMs = this.world.nowMs;
    await call();
    return Math.round((2 * (this.world.nowMs - beganMs)) / this.#roundTripMs) / 2;
  }

  /** The sum of a metric over all nodes. */
  total(metric: string, labels?: Record<string, string>): number {
    const { cluster } = this;
    return cluster.names.reduce((sum, name) => sum + (cluster.ports(name).telemetry.metric(metric, labels) ?? 0), 0);
  }
}
