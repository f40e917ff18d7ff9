import { formatAddress } from '../../../../src/ports/address.js';
import { partsOf } from '../../../redis/support/raw-redis.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SIM_REDIS_PORT, SIM_SENTINEL_PORT } from '../world/sim-redis.js';
import type { SimPorts } from '../world/sim-world.js';
import { RedisConnection } from './redis-connection.js';

const POLL_MS = 100;
const MASTER_NAME = 'sim';
const ASK = ['SENTINEL', 'GET-MASTER-ADDR-BY-NAME', MASTER_NAME];

/**
 * A client that asks one sentinel for its node, and from then on only follows `+switch-master`, as Jedis does. It turns to
 * another sentinel when its connection ends.
 */
export class SentinelFollower {
  readonly name: string;
  readonly ports: SimPorts;
  /** The host of the node that it would use. */
  master: string | undefined;
  switches = 0;
  readonly #cluster: SimCluster;
  readonly #random: SimRandom;
  readonly #fail: (text: string) => void;
  #connection: RedisConnection | undefined;
  #sentinelProcess: unknown;

  constructor(cluster: SimCluster, name: string, fail: (text: string) => void) {
    this.#cluster = cluster;
    this.name = name;
    this.#fail = fail;
    this.#random = cluster.world.random.fork(name);
    this.ports = cluster.world.createPorts(name);
    this.#poll();
  }

  /** What the sentinel at `host` names for this client now. Advances the world. */
  ask(host: string): string | undefined {
    const { world } = this.#cluster;
    const connection = new RedisConnection(this.ports, host, [], SIM_SENTINEL_PORT);
    world.runUntil(() => connection.isReady || connection.isClosed, world.nowMs + 1000);
    let master: string | undefined;
    connection.send([ASK], (_, reply) => {
      master = hostIn(reply);
    });
    world.runUntil(() => connection.pending === 0, world.nowMs + 1000);
    connection.close();
    return master;
  }

  /** Checks that the sentinels at `hosts` all name the node that this client has, and that it is one of them. */
  checkAgreement(hosts: readonly string[], when: string): void {
    const named = hosts.map((host) => this.ask(host));
    if (named.every((host) => host === this.master) && hosts.includes(this.master ?? '')) return;
    this.#fail(`${when}, ${this.name} has ${this.master}, and the sentinels ${hosts} name ${named}`);
  }

  #poll(): void {
    const { world } = this.#cluster;
    const host = this.#connection?.host;
    // A machine that vanishes closes nothing. A real client notices that by TCP's keep-alive.
    if (host !== undefined && (!world.isRunning(host) || this.#cluster.node(host) !== this.#sentinelProcess))
      this.#connection?.close();
    if (this.#connection?.isClosed !== false) this.#dial();
    else if (this.#connection.isReady && this.#connection.onPush === undefined) this.#subscribe(this.#connection);
    world.at(world.nowMs + POLL_MS, () => this.#poll());
  }

  #dial(): void {
    const host = this.#random.pick(this.#cluster.members);
    this.#sentinelProcess = this.#cluster.node(host);
    this.#connection = new RedisConnection(this.ports, host, [], SIM_SENTINEL_PORT);
  }

  #subscribe(connection: RedisConnection): void {
    connection.onPush = (push) => {
      const [name, fromHost, fromPort, to] = textOf(partsOf(push)[2]).split(' ');
      if (name !== MASTER_NAME) return;
      const from = formatAddress({ host: fromHost, port: Number(fromPort) });
      if (from !== `${this.master}:${SIM_REDIS_PORT}`)
        this.#fail(`${connection.host} tells ${this.name} to leave ${from}, but had named ${this.master}`);
      this.master = to;
      this.switches++;
    };
    connection.send([ASK, ['SUBSCRIBE', '+switch-master']], (at, reply) => {
      if (at !== 0) return;
      const master = hostIn(reply);
      if (master === undefined) connection.close();
      else this.master = master;
    });
  }
}

function hostIn(reply: string | undefined): string | undefined {
  const [host] = partsOf(reply ?? '-');
  return host && textOf(host);
}

function textOf(bulk: string): string {
  return bulk.split('\r\n')[1];
}
