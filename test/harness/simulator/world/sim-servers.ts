import type { ServerPart } from '@memdb/protocol';
import { testUuid } from '../../support/test-keys.js';
import { SimCluster, type SimClusterOptions } from './sim-cluster.js';
import type { SimWorld } from './sim-world.js';

/** Processes that a simulated server may have. */
export const SIM_PROCESSES_MAX = 4;

/** A simulated cluster of multi-process servers, started as their supervisors would. Servers count from 0. */
export class SimServers {
  readonly cluster: SimCluster;
  /** By server: how many processes it is configured with. */
  readonly processes: number[];
  readonly #world: SimWorld;
  readonly #siblings: string[];
  /** Processes that have a subdirectory (a part) in the data directory of their server. */
  readonly #parts: Set<string> = new Set();
  #lastSibling = 0;

  /** The first processes of the servers bootstrap the cluster. */
  constructor(world: SimWorld, processes: readonly number[], options: Partial<SimClusterOptions> = {}) {
    this.#world = world;
    this.processes = [...processes];
    this.#siblings = processes.map(() => testUuid(++this.#lastSibling));
    const initialMembers = processes.length;
    this.cluster = new SimCluster(world, {
      nodes: initialMembers * SIM_PROCESSES_MAX,
      initialMembers,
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

  /** The names of the configured processes of a server. */
  namesOf(server: number): string[] {
    return Array.from({ length: this.processes[server] }, (_, index) => this.nameOf(server, index + 1));
  }

  running(server: number): string[] {
    return this.cluster.names.filter((name) => this.serverOf(name) === server && this.#world.isRunning(name));
  }

  /** Starts each stopped process that is configured or has data. First wipes those that have left the cluster. */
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

  /** Replaces a stopped server by a new machine. */
  renew(server: number): void {
    this.#siblings[server] = testUuid(++this.#lastSibling);
    for (const name of this.cluster.names.filter((each) => this.serverOf(each) === server)) {
      this.cluster.departed.delete(name);
      if (this.#parts.has(name)) this.#removePart(name);
    }
  }

  /** Starts stopped processes. True if the members are exactly the configured processes of `servers`, and all serve. */
  isSettled(servers: readonly number[] = this.all): boolean {
    const { cluster } = this;
    for (const server of servers) this.start(server);
    const names = servers.flatMap((server) => this.namesOf(server));
    const { topology } = cluster;
    if (topology?.pending !== undefined || topology?.nodes.length !== names.length) return false;
    if (topology.nodes.some(({ standing }) => standing !== 'member')) return false;
    const serves = (name: string): boolean =>
      cluster.node(name).notReadyReason() === undefined && cluster.node(name).topology?.epoch === topology.epoch;
    return names.every(serves) && servers.flatMap((server) => this.running(server)).length === names.length;
  }

  /** Runs until `isSettled`. False after 120 virtual seconds. */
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
