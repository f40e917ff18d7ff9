import { MemDbError } from '@memdb/protocol';
import { withSetting } from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import { LEVEL } from '../actors/bare-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const INCIDENTS = 6;
/** A machine that starts copies of other nodes' data directories. */
const SPARE = 'spare';
/** Time for a legitimate node to serve after its start, given a majority. */
const SERVES_MS = 15_000;
/** Time for a refused node to end. */
const REFUSED_MS = 10_000;
/** Time for a node's log position to reach a peer. */
const ANNOUNCED_MS = 3000;
/** Time after which a silent peer counts as unreachable, including some latency. */
const SILENT_MS = 1420;

type Incident = (run: Run, name: string) => void;

/**
 * Nodes start in many ways: normally, at a new address, all at once with no seed alive, from a restored old directory,
 * or as a copy of a running node. A legitimate node must serve soon. Any other must end without serving or disturbing
 * the rest.
 */
export function simulateStarts(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'starts', INCIDENTS);
}

class Run extends IncidentRun<SimWorld> {
  readonly cluster: SimCluster;
  readonly names: readonly string[];
  /** By node: the host on which it was started last. */
  readonly #hosts: Map<string, string> = new Map();
  #moves = 0;
  #writes = 0;

  constructor(seed: number) {
    super(new SimWorld(seed), 'incidents');
    const nodes = this.random.pick([3, 3, 4, 5]);
    this.cluster = new SimCluster(this.world, {
      nodes,
      onLine: (name, line) => this.noteLine(name, line),
    });
    this.names = this.cluster.names;
    this.cluster.start();
    this.cluster.awaitReady();
  }

  protected execute(): void {
    for (let count = 0; count < INCIDENTS; count++) {
      const kind = this.random.pick(Object.keys(INCIDENT_KINDS));
      const name = this.random.pick(this.names);
      this.begin(kind, `at ${name}`);
      INCIDENT_KINDS[kind](this, name);
      this.#allServe(kind);
    }
  }

  hostOf(name: string): string {
    return this.#hosts.get(name) ?? name;
  }

  others(name: string): string[] {
    return this.names.filter((other) => other !== name);
  }

  crash(name: string): void {
    const powerLoss = this.random.chance(0.3);
    this.cluster.crash(name, { powerLoss, machineDown: this.random.chance(0.3) });
  }

  start(name: string, host: string = this.hostOf(name), advertised?: string): void {
    this.cluster.start([name], host, advertised);
    if (name !== SPARE && advertised === undefined) this.#hosts.set(name, host);
  }

  move(name: string): void {
    this.start(name, `${name}-${++this.#moves}`);
  }

  wait(ms: number): void {
    this.world.run(this.world.nowMs + ms);
  }

  /** Writes to the logs, and waits until the nodes know each other's log positions. */
  write(count: number): void {
    // A new client each time, because an older one may still wait for a machine that vanished.
    const session = new SimSession(this.cluster, `client-${this.#writes}`);
    for (let index = 0; index < count; index++) {
      const host = this.hostOf(this.random.pick(this.names));
      session.set(host, `key-${this.#writes++ % 20}`, 'x'.repeat(50), LEVEL.quorum);
    }
    this.wait(ANNOUNCED_MS);
  }

  isServing(name: string): boolean {
    return this.world.isRunning(name) && this.cluster.node(name).notReadyReason() === undefined;
  }

  /** Checks that a node with a stale or copied identity ends without serving. */
  mustBeRefused(name: string, what: string): void {
    let served = false;
    let isCountedOn = false;
    const { cluster, world } = this;
    world.runUntil(() => {
      served ||= this.isServing(name);
      isCountedOn ||= this.#countsOn(name);
      return served || cluster.fatal.has(name);
    }, world.nowMs + REFUSED_MS);
    if (isCountedOn) this.fail(`${what} is counted on as ${name}`);
    if (served) this.fail(`${what} serves as ${name}`);
    else if (!this.takeRefusal(name)) this.fail(`${what} is not refused as ${name}`);
    if (world.isRunning(name)) cluster.crash(name, { powerLoss: false });
  }

  /** Whether any other node treats this very process as reachable for data. */
  #countsOn(name: string): boolean {
    const start = this.cluster.node(name).membership?.swim.self;
    return this.names.some((at) => {
      if (at === name || !this.world.isRunning(at)) return false;
      const { membership } = this.cluster.node(at);
      const link = membership?.links.find(
        (each) => each?.peer !== undefined && each.peer.bootNonce === start?.bootNonce,
      );
      return link !== undefined && membership?.reachable(link.number) === true;
    });
  }

  /** Whether the node ended as a refused duplicate. Takes the error out of `cluster.fatal`. */
  takeRefusal(name: string): boolean {
    const error = this.cluster.fatal.get(name);
    if (!(error instanceof MemDbError)) return false;
    this.cluster.fatal.delete(name);
    return error.code === 'duplicate-node';
  }

  #allServe(kind: string): void {
    const { cluster, world, names } = this;
    const isMet = (): boolean =>
      names.every((name) => {
        if (!this.isServing(name)) return false;
        const { membership } = cluster.node(name);
        return names.every((other) => membership?.reachable(cluster.node(other).number) === true);
      });
    if (!world.runUntil(isMet, world.nowMs + SERVES_MS)) this.fail(`not all serve after ${kind}`);
    for (const [name, error] of cluster.fatal) this.fail(`${name} ended after ${kind}: ${error.message}`);
    this.stopIfBroken();
  }
}

const INCIDENT_KINDS: Readonly<Record<string, Incident>> = {
  restart: (run, name) => {
    run.crash(name);
    run.wait(run.random.pick([10, 300, 3000, 60_000]));
    run.start(name);
  },
  move: (run, name) => {
    run.crash(name);
    run.wait(run.random.pick([10, 3000]));
    run.move(name);
  },
  /** All but one move at the same time. */
  'all-move': (run, name) => {
    for (const other of run.names) run.crash(other);
    run.start(name);
    for (const other of run.others(name)) run.move(other);
  },
  /** All nodes restart after moving away from the seed addresses, so only the stored peer addresses help. */
  'all-restart': (run) => {
    for (const name of run.names) {
      run.crash(name);
      run.move(name);
      run.cluster.awaitReady();
    }
    run.write(1);
    for (const name of run.names) run.crash(name);
    run.wait(run.random.below(1000));
    for (const name of run.names) run.start(name);
  },
  /** After a crash an old copy of the directory is restored, and later the right one. */
  'put-back': (run, name) => {
    const { cluster, world } = run;
    const old = world.disk(name).backup();
    run.write(8 + run.random.below(20));
    cluster.crash(name, { powerLoss: false });
    const last = world.disk(name).backup();
    world.disk(name).restore(old);
    run.start(name);
    run.mustBeRefused(name, 'an old directory');
    world.disk(name).restore(last);
    run.start(name);
  },
  'copy-beside': (run, name) => {
    const { world } = run;
    world.disk(SPARE).restore(world.disk(name).backup());
    run.start(SPARE, SPARE);
    run.mustBeRefused(SPARE, `a copy of ${name}`);
  },
  /** Two copies of a directory start with the same generation. At most one may serve. */
  twins: (run, name) => {
    const { cluster, world, random } = run;
    cluster.crash(name, { powerLoss: false });
    const last = world.disk(name).backup();
    world.disk(SPARE).restore(last);
    run.start(SPARE, SPARE);
    run.wait(random.below(2000));
    run.start(name);
    const both = (): boolean => run.isServing(SPARE) && run.isServing(name);
    if (world.runUntil(both, world.nowMs + REFUSED_MS)) run.fail(`two copies serve as ${name}`);
    const isSpareLeft = run.isServing(SPARE);
    const refused = [SPARE, name].filter((each) => run.takeRefusal(each)).length;
    if (refused === 0) run.fail('neither of two copies is refused');
    for (const each of [SPARE, name]) if (world.isRunning(each)) cluster.crash(each, { powerLoss: false });
    if (isSpareLeft) world.disk(name).restore(world.disk(SPARE).backup());
    run.start(name);
  },
  /** A copy replaces the node and dies. The original lacks what the copy acknowledged, and must be refused. */
  heir: (run, name) => {
    const { cluster, world } = run;
    cluster.crash(name, { powerLoss: false });
    world.disk(SPARE).restore(world.disk(name).backup());
    run.start(SPARE, SPARE);
    if (!world.runUntil(() => run.isServing(SPARE), world.nowMs + SERVES_MS)) run.fail('nobody takes the place');
    run.wait(ANNOUNCED_MS);
    cluster.crash(SPARE, { powerLoss: false });
    run.start(name);
    run.mustBeRefused(name, 'the directory that a copy went on from');
    world.disk(name).restore(world.disk(SPARE).backup());
    run.start(name);
  },
  /** A node is paused, a copy of it takes its place, and then the node resumes. */
  ghost: (run, name) => {
    const { cluster, world } = run;
    world.pause(name);
    run.wait(4000);
    world.disk(SPARE).restore(world.disk(name).backup());
    run.start(SPARE, SPARE);
    if (!world.runUntil(() => run.isServing(SPARE), world.nowMs + SERVES_MS)) run.fail('nobody takes the place');
    world.resume(name);
    world.runUntil(() => cluster.fatal.has(name), world.nowMs + REFUSED_MS);
    if (!run.takeRefusal(name)) run.fail(`${name} goes on beside the one that took its place`);
    for (const each of [SPARE, name]) if (world.isRunning(each)) cluster.crash(each, { powerLoss: false });
    world.disk(name).restore(world.disk(SPARE).backup());
    run.start(name);
  },
  'same-address': (run, name) => {
    run.crash(name);
    run.wait(1000);
    run.start(name, run.hostOf(name), run.hostOf(run.random.pick(run.others(name))));
    run.mustBeRefused(name, 'a node at the address of another one');
    run.start(name);
  },
  'epoch-missed': (run, name) => {
    const { cluster, world } = run;
    run.crash(name);
    const [at] = run.others(name);
    const { epochs } = cluster.node(at);
    if (epochs === undefined) throw new Error(`${at} is in no cluster`);
    const next = epochs.current.epoch + 1;
    epochs.propose(withSetting(epochs.current, 'test', String(next)));
    if (!world.runUntil(() => epochs.current.epoch >= next, world.nowMs + 20_000)) run.fail(`no epoch ${next}`);
    run.start(name);
    const knows = (): boolean => (cluster.node(name).topology?.epoch ?? 0) >= next;
    if (!world.runUntil(knows, world.nowMs + SERVES_MS)) run.fail(`${name} does not learn of epoch ${next}`);
  },
  cut: (run, name) => {
    const { cluster, world, random } = run;
    for (const other of run.others(name)) world.cut(run.hostOf(name), run.hostOf(other));
    run.wait(random.pick([1000, 8000, 60_000]));
    world.heal();
    const isAlive = (): boolean =>
      run.names.every(
        (at) =>
          cluster
            .node(at)
            .membership?.view()
            .every(({ state }) => state === 'alive') === true,
      );
    if (!world.runUntil(isAlive, world.nowMs + 60_000)) run.fail('not all are held to be alive after a cut');
  },
  vanish: (run, name) => {
    const { cluster, world } = run;
    run.wait(2000);
    cluster.crash(name, { powerLoss: false, machineDown: true });
    const { number } = cluster.node(name);
    const isLost = (): boolean => run.others(name).every((at) => !cluster.node(at).membership?.reachable(number));
    if (!world.runUntil(isLost, world.nowMs + SILENT_MS)) run.fail(`${name} is counted on after it vanished`);
    run.start(name);
  },
};
