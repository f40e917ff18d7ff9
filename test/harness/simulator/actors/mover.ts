import { hasUnevenApplications, placementOf, type WireTopology } from '@memdb/protocol';
import { PLACEMENT_SETTING } from '@memdb/protocol/internal';
import { withSettingValue } from '../../../../src/cluster/epochs/epoch-roles.js';
import type { Epochs } from '../../../../src/cluster/epochs/epochs.js';
import {
  abortReconfiguration,
  advanceReconfiguration,
  beginReconfiguration,
  pauseReconfiguration,
  type ReconfigurationRequest,
  refusalOf,
  removeDepartedNodes,
  withoutReleasedReplicas,
  withSetting,
} from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import { replicaNodesAfterReconfiguration } from '../../../../src/cluster/reconfiguration/progress-poll.js';
import type { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SimReconfiguration } from '../world/sim-reconfiguration.js';
import type { SimWorld } from '../world/sim-world.js';

/** With fewer members, all partitions would have the same replicas. */
const MEMBERS_MIN = 3;
/** A proposal that is not decided within this time is followed by another one. */
const REPROPOSE_MS = 400;
/** Downtime of a node that is to be removed. The reconfiguration may or may not finish within it. */
const DEAD_MS = 2500;
/** Replication factors to draw from; the usual one has more weight. */
const REPLICATION_FACTORS: readonly number[] = [2, 3, 3, 4, 5];
/** Values of `transfer.rate` at which a move of the usual load takes seconds. */
const SLOW_RATES: readonly string[] = ['16KiB', '64KiB'];
/** Interval at which the mover checks the progress of a reconfiguration. */
const POLL_MS = 50;

/** The node through which the mover proposes an epoch. */
interface Proposer {
  readonly name: string;
  readonly epochs: Epochs;
}

export interface MoverOptions {
  /** Replication factors to draw from; undefined: `REPLICATION_FACTORS`. */
  readonly replicationFactors?: readonly number[] | undefined;
  /** Replaces `SLOW_RATES`. */
  readonly slowRates?: readonly string[] | undefined;
  /** Mean time between the end of one reconfiguration and the beginning of the next. */
  readonly intervalMs: number;
  /** Number of servers. Their first processes have the lowest numbers, and stay. Undefined: each node is a server. */
  readonly servers?: number | undefined;
  /** The cluster shrinks to this many members, and nodes that have gone never return. Undefined: they return as new. */
  readonly shrinksTo?: number | undefined;
  /** Prefers what changes copysets: departures, and rebalances, for which it scatters the partitions now and then. */
  readonly regroups?: boolean;
  /** Whether a node may be killed now; default: always. */
  readonly mayKill?: (name: string) => boolean;
  /** Called when the disk of a removed node was wiped. */
  readonly onWiped: (name: string) => void;
}

/**
 * Moves partitions under load, like an operator who sees all nodes at once. Nodes join, leave, are removed when dead,
 * and are replaced. Weights, locations and the replication factor change. Reconfigurations are paused, aborted, and
 * sometimes combined.
 */
export class Mover {
  /** A dead node was removed. Writes that only it had acknowledged, at consistency `one`, are lost. */
  hasRemovedDead = false;
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #journal: Journal;
  readonly #random: SimRandom;
  readonly #options: MoverOptions;
  #untilMs = 0;
  #nextMs = 0;
  /** Number of nodes that the mover has killed and not restarted yet. */
  #away = 0;

  constructor(world: SimWorld, cluster: SimCluster, journal: Journal, options: MoverOptions) {
    this.#world = world;
    this.#cluster = cluster;
    this.#journal = journal;
    this.#random = world.random.fork('mover');
    this.#options = options;
  }

  run(untilMs: number): void {
    this.#untilMs = untilMs;
    // Slow transfers let more events happen during a reconfiguration.
    const rate = this.#random.pick([undefined, undefined, ...(this.#options.slowRates ?? SLOW_RATES)]);
    const proposer = rate === undefined ? undefined : this.#proposer();
    if (proposer !== undefined) this.#propose(proposer, withSetting(proposer.epochs.current, 'transfer.rate', rate));
    this.#world.at(this.#world.nowMs + POLL_MS, this.#poll);
  }

  /** Whether no reconfiguration is pending or proposed, no node is leaving, and no running node waits to join. */
  get isAtRest(): boolean {
    const { topology } = this.#cluster;
    if (topology === undefined || topology.pending !== undefined || this.#away > 0 || this.#isDeciding) return false;
    return topology.nodes.every(({ standing }) => standing === 'member') && this.#spares(topology).length === 0;
  }

  get keepsNodeDead(): boolean {
    return this.#away > 0;
  }

  /** Whether an epoch is proposed, or may have been decided without any node knowing it yet. */
  get #isDeciding(): boolean {
    return this.#cluster.members.some((name) => {
      const { epochs } = this.#cluster.node(name);
      return (
        this.#world.isRunning(name) && epochs !== undefined && (epochs.proposing !== 0 || epochs.hasUndecidedValue)
      );
    });
  }

  /** Whether a reconfiguration is paused. Its joining nodes do not serve until an operator resumes it. */
  get isPaused(): boolean {
    return this.#cluster.topology?.pending?.isPaused === true;
  }

  /** Takes one step towards finishing the pending reconfiguration, and begins no new one. */
  finish(): void {
    const proposer = this.#proposer();
    if (proposer === undefined) return;
    const { current } = proposer.epochs;
    if (current.pending?.isPaused === true) this.#propose(proposer, pauseReconfiguration(current, false));
    else this.#advanceReconfiguration(proposer);
  }

  readonly #poll = (): void => {
    const random = this.#random;
    if (this.#world.nowMs >= this.#untilMs) return;
    const proposer = this.#proposer();
    if (proposer !== undefined) {
      const { current } = proposer.epochs;
      if (current.pending === undefined && this.#world.nowMs >= this.#nextMs) this.#begin(proposer);
      else if (current.pending !== undefined && random.chance(0.01)) this.#abort(proposer);
      else if (current.pending !== undefined && random.chance(current.pending.isPaused ? 0.1 : 0.01)) {
        this.#propose(proposer, pauseReconfiguration(current, !current.pending.isPaused));
      } else this.#advanceReconfiguration(proposer);
    }
    this.#restartRemoved();
    this.#world.at(this.#world.nowMs + POLL_MS, this.#poll);
  };

  /** Picks a node that is in the newest epoch and may propose the next. */
  #proposer(): Proposer | undefined {
    const cluster = this.#cluster;
    const { topology } = cluster;
    const proposers = cluster.members.flatMap((name): Proposer[] => {
      const { epochs, phase } = cluster.node(name);
      if (!this.#world.isRunning(name) || phase !== 'running' || epochs === undefined) return [];
      return epochs.isVoter && epochs.current.epoch === topology?.epoch ? [{ name, epochs }] : [];
    });
    return proposers.length === 0 ? undefined : this.#random.pick(proposers);
  }

  #begin(proposer: Proposer): void {
    const { current } = proposer.epochs;
    const requests: ReconfigurationRequest[] = [];
    const doomed: string[] = [];
    for (let count = this.#random.pick([1, 1, 2, 3]); count > 0; count--) {
      const going = requests.filter(({ kind }) => kind === 'leave' || kind === 'remove').length;
      requests.push(...this.#draw(current, doomed, going));
    }
    if (requests.length === 0) return;
    const { transfers } = this.#cluster.node(proposer.name);
    this.#nextMs = this.#world.nowMs + REPROPOSE_MS;
    for (const name of doomed) {
      this.hasRemovedDead = true;
      if (name !== proposer.name && this.#random.chance(0.8)) this.#kill(name);
    }
    try {
      const scatters = this.#options.regroups === true && this.#random.chance(0.25);
      const base = withoutReleasedReplicas(current, (entry) => transfers?.isReleased(entry) === true);
      this.#propose(
        proposer,
        beginReconfiguration(scatters ? withSettingValue(base, PLACEMENT_SETTING, undefined) : base, requests),
      );
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      this.#journal.note(undefined, () => `refused: ${error.message}`);
    }
  }

  /** Draws the requests for one reconfiguration, if any is possible now. Adds the node to remove to `doomed`. */
  #draw(topology: WireTopology, doomed: string[], going: number): ReconfigurationRequest[] {
    const random = this.#random;
    const rebalance = { kind: 'rebalance' } as const;
    const mayRebalance =
      (placementOf(topology) !== 'copysets' || hasUnevenApplications(topology)) &&
      refusalOf(topology, rebalance) === undefined;
    if (mayRebalance && random.chance(0.6)) return [rebalance];
    const members = topology.nodes.filter(({ standing }) => standing === 'member');
    const node = random.pick(members).number;
    const spare = this.#spares(topology);
    const { servers, shrinksTo, regroups } = this.#options;
    const staying = members.length - going;
    const mayGo = servers === undefined ? staying > (shrinksTo ?? MEMBERS_MIN) : node > servers;
    // With a single server no other replica exists, so none of its processes may die.
    const mayDie = servers === undefined ? shrinksTo === undefined || staying > MEMBERS_MIN : mayGo && servers > 1;
    const candidates: ReconfigurationRequest[][] = [
      [{ kind: 'weigh', node, weight: random.pick([0.5, 1, 2, 4]) }],
      [{ kind: 'move', node, zone: random.pick(['', 'a', 'b']), host: random.pick(['x', 'y', 'z', 'w']) }],
      // `REPLICATION_FACTORS` has no 1, because removing the only replica would lose acknowledged writes.
      [{ kind: 'replicate', replicationFactor: random.pick(this.#options.replicationFactors ?? REPLICATION_FACTORS) }],
    ];
    const join = spare.length === 0 ? undefined : new SimReconfiguration(this.#cluster).joinOf(random.pick(spare));
    if (join !== undefined) candidates.push([join], [join], [join]);
    if (mayGo) candidates.push([{ kind: 'leave', node }], [{ kind: 'leave', node }]);
    if (mayGo && mayDie) candidates.push([{ kind: 'remove', node }]);
    if (join !== undefined && doomed.length === 0 && mayDie) candidates.push([{ kind: 'replace', node }, join]);
    const departures = candidates.filter(([{ kind }]) => kind === 'leave' || kind === 'remove');
    if (shrinksTo !== undefined || regroups === true) candidates.push(...departures, ...departures);
    const chosen = random.pick(candidates).filter((request) => refusalOf(topology, request) === undefined);
    for (const request of chosen) {
      if (request.kind !== 'remove' && request.kind !== 'replace') continue;
      const name = this.#nameOf(topology.nodes.find(({ number }) => number === request.node)?.uuid);
      if (doomed.length > 0 || name === undefined) return [];
      doomed.push(name);
    }
    return chosen;
  }

  /** Nodes that run and are in no cluster. */
  #spares(topology: WireTopology): string[] {
    const { names } = this.#cluster;
    const known = new Set([...topology.nodes, ...topology.removed].map(({ uuid }) => uuid));
    return names.filter((name) => this.#world.isRunning(name) && !known.has(this.#cluster.node(name).uuid));
  }

  #advanceReconfiguration(proposer: Proposer): void {
    const { current } = proposer.epochs;
    const { pending } = current;
    const random = this.#random;
    if (pending !== undefined) {
      if (this.#isComplete(current)) {
        this.#propose(proposer, advanceReconfiguration(current));
        if (random.chance(0.2)) this.#killFormer(current);
        this.#rest();
      }
      return;
    }
    const drained = current.nodes.filter(({ uuid, standing }) => {
      const name = standing === 'departing' ? this.#nameOf(uuid) : undefined;
      if (name === undefined || !this.#world.isRunning(name)) return false;
      const { topology, transfers } = this.#cluster.node(name);
      return topology?.epoch === current.epoch && transfers?.isDrained === true;
    });
    const numbers = drained.map(({ number }) => number);
    if (numbers.length > 0) this.#propose(proposer, removeDepartedNodes(current, numbers));
  }

  /** Whether every next replica is in this epoch and has received all its partitions. */
  #isComplete(current: WireTopology): boolean {
    const { epoch, nodes } = current;
    const replicas = new Set(replicaNodesAfterReconfiguration(current));
    return nodes.every(({ number, uuid }) => {
      if (!replicas.has(number)) return true;
      const name = this.#nameOf(uuid);
      if (name === undefined || !this.#world.isRunning(name)) return false;
      const { topology, transfers } = this.#cluster.node(name);
      return topology?.epoch === epoch && transfers?.isComplete === true;
    });
  }

  /** Kills a node and restarts it after a while, whether it was removed by then or not. */
  #kill(name: string): void {
    const world = this.#world;
    if (!world.isRunning(name) || this.#options.mayKill?.(name) === false) return;
    this.#journal.note(undefined, () => `${name} dies`);
    this.#cluster.crash(name, { powerLoss: false });
    this.#away++;
    world.at(world.nowMs + DEAD_MS, () => {
      this.#away--;
      if (!world.isRunning(name)) this.#cluster.tryStart(name);
    });
  }

  /** Kills a node that loses partitions in the reconfiguration, before it has handed them over. */
  #killFormer({ nodes, owners, pending }: WireTopology): void {
    const count = (table: Uint16Array | undefined, node: number): number =>
      table?.reduce((sum, replica) => sum + (replica === node ? 1 : 0), 0) ?? 0;
    const less = nodes.filter(({ number }) => count(pending?.owners, number) < count(owners, number));
    if (less.length === 0) return;
    const { number } = this.#random.pick(less);
    const name = this.#cluster.nameOf(number);
    this.#world.at(this.#world.nowMs + this.#random.between(1, REPROPOSE_MS / 4), () => {
      if (name !== undefined) this.#kill(name);
    });
  }

  #abort(proposer: Proposer): void {
    this.#propose(proposer, abortReconfiguration(proposer.epochs.current));
    this.#rest();
  }

  #rest(): void {
    this.#nextMs = this.#world.nowMs + this.#random.exponential(this.#options.intervalMs);
  }

  #propose({ name, epochs }: Proposer, next: WireTopology): void {
    this.#journal.note(undefined, () => `${name} proposes epoch ${next.epoch}: ${describe(next)}`);
    epochs.propose(next);
  }

  #nameOf(uuid: string | undefined): string | undefined {
    return this.#cluster.names.find((name) => this.#cluster.node(name).uuid === uuid);
  }

  /** Now and then restarts a removed node, which `onStarting` turns into a new one. */
  #restartRemoved(): void {
    const { topology } = this.#cluster;
    for (const { uuid } of topology?.removed ?? []) {
      const name = this.#nameOf(uuid);
      if (name === undefined || !this.#world.isRunning(name) || !this.#random.chance(0.1)) continue;
      this.#cluster.crash(name, { powerLoss: false });
      this.#cluster.tryStart(name);
    }
  }

  /** Whether a node has gone from a shrinking cluster. */
  isRetired(name: string): boolean {
    return this.#options.shrinksTo !== undefined && this.#isRemoved(name);
  }

  #isRemoved(name: string): boolean {
    const { topology, names } = this.#cluster;
    if (topology === undefined || !names.includes(name)) return false;
    const { uuid } = this.#cluster.node(name);
    return topology.removed.some((node) => node.uuid === uuid);
  }

  /** Call before a process starts. Wipes its disk if its node was removed. */
  onStarting(name: string): void {
    if (!this.#isRemoved(name)) return;
    this.#journal.note(undefined, () => `${name} was removed, and starts with an empty disk`);
    this.#cluster.wipe(name);
    this.#options.onWiped(name);
  }
}

function describe({ pending, nodes }: WireTopology): string {
  const standings = nodes.map(({ number, standing }) => `${number} ${standing}`).join(', ');
  if (pending === undefined) return standings;
  return `${JSON.stringify(pending.changes)}${pending.isPaused ? ', paused' : ''}; ${standings}`;
}
