import { LEVEL } from '../actors/bare-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

/** Time for all nodes to join and serve. */
const JOINED_MS = 60_000;

/**
 * Up to four nodes start at once and join one to three members, which can often dial them only seconds later. No read
 * or write at a member may fail meanwhile, and every key keeps its value.
 */
export function simulateJoins(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'joins', 1);
}

class Run extends IncidentRun<SimWorld> {
  readonly #cluster: SimCluster;
  readonly #members: readonly string[];
  readonly #session: SimSession;
  readonly #values: Map<string, string> = new Map();

  constructor(seed: number) {
    super(new SimWorld(seed), 'joins');
    const initialMembers = this.random.pick([1, 1, 2, 3, 3]);
    this.#cluster = new SimCluster(this.world, {
      nodes: initialMembers + 1 + this.random.below(4),
      initialMembers,
      replicationFactor: this.random.pick([1, 2, 3, 3]),
      onLine: (name, line) => {
        this.noteLine(name, line);
        if (line.event === 'epoch' && this.#members.includes(name)) this.#delayConnections(name);
      },
    });
    this.#members = this.#cluster.names.slice(0, initialMembers);
    this.#session = new SimSession(this.#cluster);
  }

  protected execute(): void {
    const { world } = this;
    const cluster = this.#cluster;
    const joiners = cluster.names.slice(this.#members.length);
    cluster.start(this.#members);
    cluster.awaitReady();
    this.#workFor(500);
    this.begin('join', `${joiners} to ${this.#members}`);
    cluster.start(joiners);
    const hasJoined = (name: string): boolean => cluster.node(name).notReadyReason() === undefined;
    for (const endMs = world.nowMs + JOINED_MS; !joiners.every(hasJoined); this.#workFor(100)) {
      if (world.nowMs > endMs) throw new Error(`not all have joined\n${cluster.log()}`);
    }
    this.#workFor(1000);
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  /** Keeps a member from connecting to the nodes that its new epoch adds, as names that do not resolve yet would. */
  #delayConnections(member: string): void {
    const { world, random } = this;
    const { topology, membership } = this.#cluster.node(member);
    // A cut that outlasted the join would be one between members, at which requests may fail.
    if (topology?.pending === undefined) for (const name of this.#cluster.names) world.heal(member, name);
    for (const { number, address, standing } of topology?.nodes ?? []) {
      if (standing !== 'joining' || membership?.links[number] !== undefined || random.chance(0.7)) continue;
      const [joiner] = address.split(':');
      this.begin('late-connection', `${member} to ${joiner}`);
      world.cut(member, joiner);
      world.at(world.nowMs + random.between(300, 4000), () => world.heal(member, joiner));
    }
  }

  /** Writes and reads plain and serial keys at the initial members. */
  #workFor(ms: number): void {
    const { world, random } = this;
    const session = this.#session;
    for (const endMs = world.nowMs + ms; world.nowMs < endMs; world.run(world.nowMs + random.below(3))) {
      const level = random.pick([LEVEL.quorum, LEVEL.serial]);
      const [at, key] = [random.pick(this.#members), `key-${level}-${random.below(40)}`];
      const isWrite = random.chance(0.5);
      if (isWrite) this.#values.set(key, `${world.nowMs}`);
      const known = this.#values.get(key);
      const write = (text: string) =>
        level === LEVEL.serial ? session.setSerial(at, key, text) : session.set(at, key, text);
      const { error, value } = isWrite ? write(known ?? '') : session.get(at, key, level);
      if (error !== undefined) this.fail(`a ${isWrite ? 'write' : 'read'} of ${key} at ${at} failed: ${error.message}`);
      else if (!isWrite && value !== known) this.fail(`${key} is ${value} at ${at}, and ${known} was written`);
      this.stopIfBroken();
    }
  }
}
