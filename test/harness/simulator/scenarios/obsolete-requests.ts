import type { WireRequest, WireTopology } from '@memdb/protocol';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const INCIDENTS = 6;
/** Time for all reconfigurations to finish and all started nodes to serve. */
const SETTLED_MS = 90_000;
/** A removal may still be decided this long after its node has come back. */
const DECIDED_MS = 1500;
/** Dead nodes are restarted one after the other within this time. */
const APART_MS = 6000;

/** A random request of an operator, which then becomes obsolete. */
type Incident = (run: Run) => void;

/**
 * Operators change their mind. Nodes die; an operator requests a reconfiguration as the command line does, and then
 * restarts the nodes, aborts, or requests the opposite. A node that is back must stay a member, and the last request
 * must win.
 */
export function simulateObsoleteRequests(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'wishes', INCIDENTS);
}

class Run extends IncidentRun<SimWorld> {
  readonly cluster: SimCluster;
  /** Since when each node serves. */
  readonly #servesSince: Map<string, number> = new Map();
  #topology: WireTopology | undefined;

  constructor(seed: number) {
    super(new SimWorld(seed), 'wishes');
    this.cluster = new SimCluster(this.world, {
      nodes: this.random.pick([3, 3, 4, 5]),
      partitions: 8,
      onEnd: (name) => this.#servesSince.delete(name),
      onLine: (name, line) => {
        this.noteLine(name, line);
        if (line.event === 'epoch') this.#onEpoch(name);
      },
    });
    this.cluster.start();
    this.cluster.awaitReady();
  }

  protected execute(): void {
    for (let count = 0; count < INCIDENTS; count++) {
      const kind = this.random.pick(Object.keys(INCIDENT_KINDS));
      this.begin(kind);
      INCIDENT_KINDS[kind](this);
      this.settle(kind);
      this.stopIfBroken();
    }
  }

  get alive(): string[] {
    return this.cluster.names.filter((name) => this.world.isRunning(name));
  }

  /** Kills some nodes, but not all, and waits until the others have noticed. */
  kill(): string[] {
    const { random, cluster, world } = this;
    const count = 1 + random.below(cluster.names.length - 1);
    const dead: string[] = [];
    while (dead.length < count) {
      const name = random.pick(cluster.names.filter((other) => !dead.includes(other)));
      dead.push(name);
      cluster.crash(name, { powerLoss: false });
    }
    const isMissed = (): boolean => this.alive.every((at) => dead.every((name) => !this.#reaches(at, name)));
    if (!world.runUntil(isMissed, world.nowMs + 20_000)) this.fail('dead nodes are counted on');
    return dead;
  }

  #reaches(at: string, name: string): boolean {
    return this.cluster.node(at).membership?.reachable(this.cluster.node(name).number) === true;
  }

  wait(times: readonly number[]): void {
    this.world.run(this.world.nowMs + this.random.pick(times));
  }

  /** Sends a reconfiguration request to a node, as an administrator does. Default: a random running node. */
  ask(request: WireRequest, name: string = this.random.pick(this.alive)): void {
    const refusal = this.cluster.node(name).reconfigurer?.submit(request, false);
    this.note(`${JSON.stringify(request)} is asked of ${name}: ${refusal ?? 'kept'}`);
  }

  /** Sends a request to all running nodes, as the command line does, because any of them may have one queued. */
  askAll(request: WireRequest): void {
    for (const name of this.alive) this.ask(request, name);
  }

  start(names: readonly string[]): void {
    for (const name of names) {
      this.world.run(this.world.nowMs + this.random.below(APART_MS / names.length));
      this.cluster.start([name]);
    }
  }

  /** Members that no reconfiguration is about to remove. */
  staying(): string[] {
    const { topology } = this.cluster;
    return this.cluster.members.filter((name) => {
      const { number } = this.cluster.node(name);
      return topology?.pending?.changes.every((change) => change.kind !== 'remove' || change.node !== number) ?? true;
    });
  }

  /** Waits until all reconfigurations have finished. A node that was removed while dead joins as a new node. */
  settle(kind: string): void {
    const { cluster, world } = this;
    const isSettled = (): boolean => {
      for (const name of cluster.names) {
        if (world.isRunning(name)) continue;
        if (cluster.departed.delete(name)) cluster.wipe(name);
        cluster.start([name]);
      }
      const { topology, members, names } = cluster;
      return topology?.pending === undefined && members.length === names.length && names.every((n) => this.#serves(n));
    };
    if (!world.runUntil(isSettled, world.nowMs + SETTLED_MS)) this.fail(`not all serve after ${kind}`);
    for (const [name, error] of cluster.fatal) this.fail(`${name} ended after ${kind}: ${error.message}`);
  }

  #serves(name: string): boolean {
    const serves = this.world.isRunning(name) && this.cluster.node(name).notReadyReason() === undefined;
    if (!serves) this.#servesSince.delete(name);
    else if (!this.#servesSince.has(name)) this.#servesSince.set(name, this.world.nowMs);
    return serves;
  }

  /** No epoch removes a node that has served for a while. */
  #onEpoch(at: string): void {
    const { topology } = this.cluster.node(at);
    const before = this.#topology;
    if (topology === undefined || topology.epoch <= (before?.epoch ?? 0)) return;
    this.#topology = topology;
    for (const { number, uuid, standing } of before?.nodes ?? []) {
      if (standing !== 'member' || topology.nodes.some((node) => node.number === number)) continue;
      const name = this.cluster.names.find((each) => this.cluster.node(each).uuid === uuid);
      const sinceMs = name === undefined ? undefined : this.#servesSince.get(name);
      if (sinceMs !== undefined && this.world.nowMs - sinceMs > DECIDED_MS) {
        this.fail(`epoch ${topology.epoch} removes ${name}, which serves for ${this.world.nowMs - sinceMs} ms`);
      }
    }
  }

  /** Runs for `ms`, and keeps track of which nodes serve. */
  watch(ms: number): void {
    const untilMs = this.world.nowMs + ms;
    while (this.world.nowMs < untilMs) {
      for (const name of this.cluster.names) this.#serves(name);
      this.world.run(this.world.nowMs + 100);
    }
  }
}

const INCIDENT_KINDS: Readonly<Record<string, Incident>> = {
  /** An operator asks to remove or replace dead nodes. Then all of them are restarted, one after the other. */
  'removed-and-back': (run) => {
    const { random, cluster } = run;
    const dead = run.kill();
    for (const name of random.chance(0.7) ? dead : [random.pick(dead)]) {
      run.ask({ kind: random.pick(['remove', 'remove', 'remove', 'replace']), node: cluster.node(name).number });
      run.wait([50, 1000, 4000]);
    }
    // By then a removal that needs no dead node's vote has begun, and may have finished.
    run.wait([1000, 2000, 30_000]);
    const staying = run.staying();
    run.start(dead);
    run.watch(20_000);
    for (const name of staying) {
      if (!run.world.isRunning(name)) run.fail(`${name} was started again with others, and was removed`);
    }
  },
  /** A reconfiguration that waits for dead nodes is aborted or reversed. Then the nodes come back. */
  'not-any-more': (run) => {
    const { random, cluster, world } = run;
    const dead = run.kill();
    const { topology } = cluster;
    if (topology === undefined) throw new Error('there is no epoch');
    const { replicationFactor } = topology;
    run.ask({ kind: 'replicate', replicationFactor: replicationFactor === 2 ? 3 : 2 });
    run.wait([50, 2000]);
    run.askAll(random.chance(0.5) ? { kind: 'abort' } : { kind: 'replicate', replicationFactor });
    run.wait([50, 2000]);
    run.start(dead);
    run.watch(20_000);
    const now = cluster.topology;
    if (now?.replicationFactor !== replicationFactor || now.pending !== undefined) {
      run.fail(`there are ${now?.replicationFactor} copies, and ${replicationFactor} were wanted last`);
    }
    if (dead.some((name) => !world.isRunning(name))) run.fail('a node ended that nobody asked to go');
  },
};
