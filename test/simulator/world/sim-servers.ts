import type { ServerPart } from '@memdb/protocol';
import { testUuid } from '../../support/test-keys.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import type { SimWorld } from './sim-world.js';

/** Processes that a simulated server may have. */
export const SIM_PROCESSES_MAX = 4;

/** Servers of several processes in a simulated cluster, started as their supervisors would. Servers count from 0. */
export class SimServers {
  readonly cluster: SimCluster;
  /** By server: how many processes it is configured with. */
  readonly processes: number[];
  readonly #world: SimWorld;
  readonly #siblings: string[];
  /** Processes that have a part in the data directory of their server. */
  readonly #parts: Set<string> = new Set();
  #lastSibling = 0;

  /** The first processes of the servers found the cluster. */
  constructor(world: SimWorld, processes: readonly number[], options: Partial<SimClusterOptions> = {}) {
    this.#world = world;
    this.processes = [...processes];
    this.#siblings = processes.map(() => testUuid(++this.#lastSibling));
    const founders = processes.length;
    this.cluster = new SimCluster(world, {
      nodes: founders * SIM_PROCESSES_MAX,
      founders,
      seeds: processes.map((_, server) => this.nameOf(server, 1)),
      partOf: (name) => this.#partOf(name),
      ...options,
    });
  }

  get all(): number[] {
    return [...this.processes.keys()];
  }

  nameOf(server: number, process: number): string {
    return `n${(process - 1) * this.processes.length + server + 1}`;
  }

  serverOf(name: string): number {
    return (Number(name.slice(1)) - 1) % this.processes.length;
  }

  /** The processes that are configured. */
  namesOf(server: number): string[] {
    return Array.from({ length: this.processes[server] }, (_, index) => this.nameOf(server, index + 1));
  }

  running(server: number): string[] {
    return this.cluster.names.filter((name) => this.serverOf(name) === server && this.#world.isRunning(name));
  }

  /** Starts the processes that are configured or have data, and do not run. The part of one that has left is removed. */
  start(server: number): void {
    const { cluster } = this;
    for (const name of cluster.names) {
      if (this.serverOf(name) !== server || this.#world.isRunning(name)) continue;
      if (cluster.departed.delete(name)) this.#removePart(name);
      if (!this.#parts.has(name) && !this.namesOf(server).includes(name)) continue;
      this.#parts.add(name);
      cluster.start([name]);
    }
  }

  /** The machine loses power. */
  crash(server: number): void {
    for (const name of this.running(server)) this.cluster.crash(name, { powerLoss: true });
  }

  /** Another machine takes the place of one that does not run. */
  renew(server: number): void {
    this.#siblings[server] = testUuid(++this.#lastSibling);
    for (const name of this.cluster.names.filter((each) => this.serverOf(each) === server)) {
      this.cluster.departed.delete(name);
      if (this.#parts.has(name)) this.#removePart(name);
    }
  }

  /** Starts what does not run, and says whether the cluster is made of the configured processes of these servers, all serving. */
  isSettled(servers: readonly number[] = this.all): boolean {
    const { cluster } = this;
    for (const server of servers) this.start(server);
    const names = servers.flatMap((server) => this.namesOf(server));
    const { topology } = cluster;
    if (topology?.pending !== undefined || topology?.nodes.length !== names.length) return false;
    if (topology.nodes.some(({ standing }) => standing !== 'member')) return false;
    const serves = (name: string): boolean =>
      cluster.node(name).ready() === undefined && cluster.node(name).topology?.epoch === topology.epoch;
    return names.every(serves) && servers.flatMap((server) => this.running(server)).length === names.length;
  }

  /** Runs until that is so; false when it takes too long. */
  settle(servers: readonly number[] = this.all): boolean {
    const world = this.#world;
    for (const untilMs = world.nowMs + 120_000; world.nowMs < untilMs; world.run(world.nowMs + 100)) {
      if (this.isSettled(servers)) return true;
    }
    return false;
  }

  #removePart(name: string): void {
    this.#parts.delete(name);
    this.cluster.wipe(name);
  }

  #partOf(name: string): ServerPart {
    const server = this.serverOf(name);
    const process = Math.floor((Number(name.slice(1)) - 1) / this.processes.length) + 1;
    return { sibling: this.#siblings[server], process, processes: this.processes[server] };
  }
}
