import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const INCIDENTS = 3;
const INITIAL_MEMBERS = 5;
const KEYS = Array.from({ length: 24 }, (_, index) => `key-${index}`);
/** Time for all reconfigurations to finish and all nodes to serve, once the links are whole. */
const SETTLED_MS = 90_000;
/** A node redials a wrong peer ever more slowly, down to twice a second. */
const RESETS_PER_SECOND_MAX = 8;

/**
 * Five nodes without disks, and a sixth that joins. One at a time dies and restarts, once or twice, while a link is
 * cut one way, and an operator asks the dead node to leave. Its successor must replace it: in the end each address has
 * one member, and no key is lost.
 */
export function simulateFormerSelves(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'former-selves', INCIDENTS);
}

class Run extends IncidentRun<SimWorld> {
  readonly #cluster: SimCluster;
  /** How often each link was reset in each second. */
  readonly #resets: Map<string, number> = new Map();

  constructor(seed: number) {
    super(new SimWorld(seed), 'former-selves');
    this.#cluster = new SimCluster(this.world, {
      nodes: INITIAL_MEMBERS + 1,
      initialMembers: INITIAL_MEMBERS,
      durability: 'none',
      onLine: (name, line) => {
        this.noteLine(name, line);
        if (line.event === 'peer-link-reset') this.#countReset(`${name} resets its link to node ${line.fields.peer}`);
      },
    });
  }

  protected execute(): void {
    const cluster = this.#cluster;
    cluster.start(cluster.names.slice(0, INITIAL_MEMBERS));
    cluster.awaitReady();
    const writer = new SimSession(cluster);
    for (const key of KEYS) writer.set('n1', key, key);
    cluster.start(cluster.names.slice(INITIAL_MEMBERS));
    this.#settle();
    for (let count = 0; count < INCIDENTS; count++) {
      this.#restartOne();
      this.#settle();
      const at = this.random.pick(cluster.names);
      const session = new SimSession(cluster, `reader-${count}`);
      for (const key of KEYS) if (session.get(at, key).value !== key) this.fail(`${key} is lost`);
      this.stopIfBroken();
    }
  }

  #restartOne(): void {
    const { world, random } = this;
    const cluster = this.#cluster;
    const victim = random.pick(cluster.names);
    const others = cluster.names.filter((name) => name !== victim);
    const { number } = cluster.node(victim);
    const restartMs = random.pick([10, 500, 3000]);
    const leaveMs = Math.max(0, restartMs + random.pick([-3000, -200, 100, 1000, 1000]));
    this.begin('restart', victim);
    cluster.crash(victim, { machineDown: random.chance(0.3) });
    const from = random.pick(cluster.names);
    if (random.chance(0.8)) world.cut(from, random.pick(others.filter((name) => name !== from)), { oneWay: true });
    if (random.chance(0.8)) {
      world.at(world.nowMs + leaveMs, () => {
        const at = random.pick(others);
        const refusal = cluster.node(at).reconfigurer?.submit({ kind: 'leave', node: number }, false);
        this.begin('leave', `of node ${number} is asked of ${at}: ${refusal ?? 'kept'}`);
      });
    }
    world.run(world.nowMs + restartMs);
    cluster.start([victim]);
    if (random.chance(0.3)) {
      world.run(world.nowMs + random.pick([50, 200, 400]));
      this.begin('second-restart', victim);
      cluster.crash(victim);
      cluster.start([victim]);
    }
    world.run(world.nowMs + random.pick([1500, 8000]));
    world.heal();
  }

  #settle(): void {
    const { world } = this;
    const cluster = this.#cluster;
    const isSettled = (): boolean => {
      const { topology, members, names } = cluster;
      if (topology?.pending !== undefined || topology?.nodes.length !== names.length) return false;
      return (
        members.length === names.length && names.every((name) => cluster.node(name).notReadyReason() === undefined)
      );
    };
    for (const endMs = world.nowMs + SETTLED_MS; !isSettled() && world.nowMs < endMs;) world.run(world.nowMs + 100);
    const nodes = cluster.topology?.nodes.map(({ number, address, standing }) => `${number} ${address} ${standing}`);
    if (!isSettled()) this.fail(`the cluster does not settle with one member at each address: ${nodes?.join(', ')}`);
    for (const text of cluster.fatalTexts()) this.fail(text);
    this.stopIfBroken();
    cluster.awaitReady();
  }

  #countReset(what: string): void {
    const second = `${what} ${Math.floor(this.world.nowMs / 1000)}`;
    const count = (this.#resets.get(second) ?? 0) + 1;
    this.#resets.set(second, count);
    if (count === RESETS_PER_SECOND_MAX + 1) this.fail(`${what} ${count} times within a second`);
  }
}
