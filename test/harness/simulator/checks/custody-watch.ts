import type { WireStamp, WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../../../../src/cluster/epochs/epoch-roles.js';
import { planPartitionCopies } from '../../../../src/cluster/rebalance/transfer-plan.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import type { EpochWatch } from './epoch-watch.js';
import { type HashedKey, hashedKey } from './hashed-key.js';
import { orderOf, type SeenStamp, stampText } from './history.js';
import {
  type HeldVersion,
  isPlainVersionOnDisk,
  nextReplicasOf,
  type ReplicaVersion,
  replicasOf,
  versionAt,
} from './replica-versions.js';

/** A version that was returned to a client, in an acknowledgement or a read. */
export interface Promised {
  readonly stamp: SeenStamp;
  /** The version is a deletion, may expire, or was read as absent. A replica without a value then counts as a holder. */
  readonly isAbsent: boolean;
  /** It is a Paxos state. */
  readonly isSerial?: boolean;
}

export interface CustodyOptions {
  /** Values may be evicted at any time. */
  readonly evicts: boolean;
  /** Power cuts may lose acknowledged writes. */
  readonly forgets: boolean;
}

/** A pending reconfiguration, and how far the nodes have entered it. */
interface PendingReconfiguration {
  /** The epoch that began it. */
  readonly begun: number;
  /**
   * By partition: the versions returned to clients by the time that the replicas still in an earlier epoch stopped
   * being a majority.
   */
  readonly before: Map<number, ReadonlyMap<string, Promised>>;
  /** By partition: the time of that moment. From then on every quorum needs both the old and the next replicas. */
  readonly rulesSinceMs: Map<number, number>;
}

/** The versions that a former replica held of a partition at the last poll. */
interface Leaving {
  readonly name: string;
  readonly partition: number;
  readonly versions: ReadonlyMap<string, HeldVersion>;
}

const POLL_MS = 5;
/** Versions are compared only at every n-th poll. */
const POLLS_PER_FULL_CHECK = 20;

/**
 * Checks which nodes hold which versions during reconfigurations (docs/design/membership.md#epochs):
 *
 * - A version that was acknowledged or read at quorum is durable on a majority of the replicas in the newest epoch,
 *   from that moment on. Once quorums need the next replicas too, it is also on a majority of those.
 * - A next replica that reports a partition as filled holds all that was acknowledged before the reconfiguration.
 *   It does not report so while a majority of the replicas is in an earlier epoch, and acknowledges without it.
 * - A former replica that reports a partition as released holds none of it, and every replica holds what it held.
 * - A node that is to become a replica for the first time starts empty.
 *
 * The newest epoch is the newest decided one, even if no node has entered it: once an abort is decided, the next
 * replicas drop their data before they enter its epoch. The acknowledged versions are on the replicas that stay.
 *
 * A node that is down, or has flipped bits, is given the benefit of the doubt.
 */
export class CustodyWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  readonly #options: CustodyOptions;
  /** By key: the newest version that was acknowledged or read at quorum. */
  readonly #promised: Map<string, Promised> = new Map();
  /** By key: the newest acknowledged write of a collection. These are checked only in filled partitions. */
  readonly #collections: Map<string, Promised> = new Map();
  #reconfiguration: PendingReconfiguration | undefined;
  /** By node: the partitions that it reports as filled for the pending reconfiguration. */
  readonly #full: Map<string, Set<number>> = new Map();
  readonly #leaving: Map<string, Leaving> = new Map();
  readonly #epochs: EpochWatch;
  #highest = 0;
  #polls = 0;
  #untilMs = 0;

  constructor(
    world: SimWorld,
    cluster: SimCluster,
    epochs: EpochWatch,
    options: CustodyOptions,
    broken: BrokenPromises,
  ) {
    this.#world = world;
    this.#cluster = cluster;
    this.#epochs = epochs;
    this.#options = options;
    this.#broken = broken;
    epochs.onEntered = (name, from) => this.#onEntered(name, from);
  }

  /** Checks at every new epoch, and periodically until `untilMs`. */
  run(untilMs: number): void {
    this.#untilMs = untilMs;
    this.#world.at(this.#world.nowMs + POLL_MS, this.#step);
  }

  /** A process has ended. The reports of its successor are checked anew. */
  onEnd(name: string): void {
    this.#full.delete(name);
  }

  /** Checks a quorum operation that has just been answered, and had begun at `begunMs`. */
  onPromised(key: string, promised: Promised, begunMs: number, needsAll: boolean, what: string): void {
    if (this.#options.forgets) return;
    const { newest } = this.#epochs;
    if (newest === undefined) return;
    const versions = replicasOf(this.#world, this.#cluster, key, newest);
    const known = this.#promised.get(key);
    if (known === undefined || orderOf(promised.stamp, known.stamp) > 0) {
      const expires = versions.some(
        (held) => held !== 'down' && held.expires && orderOf(held.stamp, promised.stamp) === 0,
      );
      this.#promised.set(key, { stamp: promised.stamp, isAbsent: promised.isAbsent || expires });
    }
    this.#check(key, promised, versions, needsAll, what);
    const { partition } = hashedKey(key, newest);
    const rulesSinceMs = this.#reconfiguration?.rulesSinceMs.get(partition);
    if (rulesSinceMs === undefined || begunMs <= rulesSinceMs) return;
    if (newest.pending?.begun !== this.#reconfiguration?.begun) return;
    const next = nextReplicasOf(this.#world, this.#cluster, key, newest);
    this.#check(key, promised, next, needsAll, `${what}, by the next owners:`);
  }

  /** Notes a write of a collection that has just been acknowledged. */
  onCollectionWritten(key: string, stamp: SeenStamp): void {
    const known = this.#collections.get(key)?.stamp ?? stamp;
    if (orderOf(stamp, known) >= 0) this.#collections.set(key, { stamp, isAbsent: false, isSerial: true });
  }

  /**
   * Checks a read at `one` that has just been answered: the version is durable on some node. That node may no longer
   * own the key.
   */
  onRead(key: string, promised: Promised, what: string): void {
    const hashed = this.#hashed(key);
    if (this.#options.forgets || hashed === undefined) return;
    const { names } = this.#cluster;
    const versions = names.map((name) => versionAt(this.#world, this.#cluster, name, hashed));
    if (!versions.some((version) => this.#holds(key, version, promised))) this.#add(key, what, 0, 1, versions);
  }

  readonly #step = (): void => {
    this.#checkFilledPartitions();
    const compares = this.#polls++ % POLLS_PER_FULL_CHECK === 0;
    this.#checkFormerReplicas(compares);
    if (compares) this.#checkPromisedVersions();
    if (this.#world.nowMs < this.#untilMs) this.run(this.#untilMs);
  };

  #onEntered(name: string, from: number): void {
    if (this.#untilMs === 0) return;
    const { topology, number } = this.#cluster.node(name);
    if (topology === undefined) return;
    const { pending } = topology;
    if (pending !== undefined && from < pending.begun) this.#checkEmpty(name, topology, number);
    if (pending !== undefined && pending.begun >= (this.#reconfiguration?.begun ?? 0))
      this.#advance(topology, pending.begun);
    // The node's transfers learn of the epoch right after this call.
    this.#world.at(this.#world.nowMs, () => this.#checkFormerReplicas(true));
    if (topology.epoch <= this.#highest) return;
    this.#highest = topology.epoch;
    this.#checkPromisedVersions();
  }

  /** Updates `#change` after one more node has entered it. */
  #advance({ owners, replicas, partitions }: WireTopology, begun: number): void {
    if (this.#reconfiguration?.begun !== begun) {
      this.#reconfiguration = { begun, before: new Map(), rulesSinceMs: new Map() };
      this.#full.clear();
    }
    const { before, rulesSinceMs } = this.#reconfiguration;
    const majority = Math.floor(replicas / 2) + 1;
    for (let partition = 0; partition < partitions; partition++) {
      const row = preferenceListOf(owners, replicas, partition);
      const outside = row.filter((replica) => !this.#epochs.hasEntered(replica, begun)).length;
      if (outside < majority && !rulesSinceMs.has(partition)) rulesSinceMs.set(partition, this.#world.nowMs);
      if (outside >= majority || before.has(partition)) continue;
      const all = [...this.#promised, ...this.#collections];
      before.set(partition, new Map(all.filter(([key]) => this.#hashed(key)?.partition === partition)));
    }
  }

  /** A node that enters a reconfiguration must hold no keys of the partitions that are new to it. */
  #checkEmpty(name: string, topology: WireTopology, number: number): void {
    const { store } = this.#cluster.node(name);
    for (const { partition, isReplica } of planPartitionCopies(topology, number)) {
      if (isReplica || topology.former.some((entry) => entry.partition === partition && entry.node === number))
        continue;
      const keys = store?.partitionVersions.keyCountOf(partition) ?? 0;
      if (keys > 0) this.#broken.add(`${name} is to fill partition ${partition}, and holds ${keys} keys of it already`);
    }
  }

  #checkPromisedVersions(): void {
    const { newest } = this.#epochs;
    if (newest === undefined) return;
    for (const [key, promised] of this.#promised) {
      const versions = replicasOf(this.#world, this.#cluster, key, newest);
      this.#check(key, promised, versions, false, `in epoch ${newest.epoch}`);
    }
  }

  /** Checks the partitions that next replicas have filled since the last poll. */
  #checkFilledPartitions(): void {
    const change = this.#reconfiguration;
    if (change === undefined || this.#epochs.wasAborted(change.begun)) return;
    for (const name of this.#cluster.names) {
      const { topology, transfers, number } = this.#cluster.node(name);
      if (!this.#world.isRunning(name) || topology?.pending?.begun !== change.begun) continue;
      const full = this.#full.getOrInsertComputed(name, () => new Set());
      for (const { partition } of planPartitionCopies(topology, number)) {
        if (transfers?.isFull(partition) !== true) full.delete(partition);
        else if (!full.has(partition)) {
          full.add(partition);
          this.#checkFull(name, partition, change.before.get(partition));
        }
      }
    }
  }

  #checkFull(name: string, partition: number, before: ReadonlyMap<string, Promised> | undefined): void {
    const what = `${name} says that it has filled partition ${partition}`;
    if (before === undefined) {
      this.#broken.add(`${what}, and a majority of its owners is not in the epoch that began the change`);
      return;
    }
    for (const [key, promised] of before) {
      const hashed = this.#hashed(key);
      if (hashed === undefined) continue;
      const version = versionAt(this.#world, this.#cluster, name, hashed);
      if (this.#holds(key, version, promised)) continue;
      // A purged Paxos state is below a watermark of its own. A later promise leaves a record without any stamp.
      const purgedBelow = this.#cluster.node(name).store?.partitionVersions.watermarkOf(partition).serial?.counter ?? 0;
      if (promised.isSerial === true && promised.stamp.counter < purgedBelow) continue;
      this.#broken.add(`${what}, and lacks @${stampText(promised.stamp)}: ${textOf(version)}`, key);
    }
  }

  /** Checks the partitions that nodes hold without owning them. `compares`: also records their versions. */
  #checkFormerReplicas(compares: boolean): void {
    for (const name of this.#cluster.names) {
      const { topology, transfers, store, number } = this.#cluster.node(name);
      if (!this.#world.isRunning(name) || topology === undefined || transfers === undefined || store === undefined)
        continue;
      if (!topology.nodes.some((node) => node.number === number)) continue;
      const former = new Set(topology.former.flatMap((entry) => (entry.node === number ? [entry.partition] : [])));
      for (let partition = 0; partition < topology.partitions; partition++) {
        // A machine whose disk was wiped comes back under another number, and has dropped nothing.
        const place = `${name} ${number} ${partition}`;
        if (owns(topology, number, partition)) {
          this.#leaving.delete(place);
          continue;
        }
        const keys = store.partitionVersions.keyCountOf(partition);
        if (keys > 0 && former.has(partition) && transfers.isReleased({ partition, node: number })) {
          this.#broken.add(`${name} says that it is rid of partition ${partition}, and holds ${keys} keys of it`);
        } else if (keys === 0) this.#checkHandedOver(place, topology);
        // A node that never was a replica has nothing to hand over.
        else if (compares && former.has(partition)) this.#remember(name, partition, place);
      }
    }
  }

  #remember(name: string, partition: number, place: string): void {
    const versions = new Map<string, HeldVersion>();
    for (const key of this.#promised.keys()) {
      const hashed = this.#hashed(key);
      if (hashed?.partition !== partition) continue;
      const version = versionAt(this.#world, this.#cluster, name, hashed);
      if (version !== 'down' && !version.absent) versions.set(key, version);
    }
    this.#leaving.set(place, { name, partition, versions });
  }

  /** A former replica has dropped a partition. Every replica must hold its versions, or newer ones. */
  #checkHandedOver(place: string, topology: WireTopology): void {
    const leaving = this.#leaving.get(place);
    this.#leaving.delete(place);
    if (leaving === undefined || topology.epoch !== this.#cluster.topology?.epoch) return;
    const { name, partition, versions } = leaving;
    for (const [key, { stamp, expires, accepted }] of versions) {
      const lacking = replicasOf(this.#world, this.#cluster, key, topology).find(
        (version) => !supersedes(version, accepted) && !this.#holds(key, version, { stamp, isAbsent: expires }),
      );
      if (lacking === undefined) continue;
      const what = `${name} has dropped partition ${partition} with @${stampText(stamp)}, which an owner lacks`;
      this.#broken.add(`${what}: ${textOf(lacking)}`, key);
    }
  }

  #check(key: string, promised: Promised, versions: readonly ReplicaVersion[], needsAll: boolean, what: string): void {
    const needed = needsAll ? versions.length : Math.floor(versions.length / 2) + 1;
    const holders = versions.filter((version) => this.#holds(key, version, promised)).length;
    if (holders >= needed || versions.length === 0) return;
    this.#add(key, `${what} @${stampText(promised.stamp)} stands`, holders, needed, versions);
  }

  #add(key: string, what: string, holders: number, needed: number, versions: readonly ReplicaVersion[]): void {
    const text = versions.map(textOf).join(', ');
    this.#broken.add(`${what} on ${holders} of ${needed} holders: ${text}`, key);
  }

  /** Whether a node holds a version durably, or a newer one. */
  #holds(key: string, version: ReplicaVersion, { stamp, isAbsent }: Promised): boolean {
    if (version === 'down' || this.#world.disk(version.node).isDamaged) return true;
    const order = orderOf(version.stamp, stamp);
    if (order > 0 || (order === 0 && (version.durable || version.isSerial))) return true;
    const hasNone = version.text() === undefined;
    // The stamp may be a purge watermark.
    if (isAbsent && (version.expires || hasNone)) return true;
    if (order !== 0 || !hasNone) return false;
    // The deletion of an evicted or expired value keeps its stamp, and may not be durable yet. Only durable values are evicted.
    return this.#options.evicts || isPlainVersionOnDisk(this.#world, this.#cluster, version.node, key, stamp);
  }

  #hashed(key: string): HashedKey | undefined {
    const { topology } = this.#cluster;
    return topology === undefined ? undefined : hashedKey(key, topology);
  }
}

/** Serial states are ordered by their ballots. A proposal that was never decided may have a later stamp than the state that replaces it. */
function supersedes(version: ReplicaVersion, ballot: WireStamp | undefined): boolean {
  if (version === 'down' || version.accepted === undefined || ballot === undefined) return false;
  return ballot.counter !== 0 && orderOf(version.accepted, ballot) > 0;
}

/** Whether a node owns a partition, or will after the pending change. */
function owns({ owners, replicas, pending }: WireTopology, node: number, partition: number): boolean {
  if (preferenceListOf(owners, replicas, partition).includes(node)) return true;
  return pending !== undefined && preferenceListOf(pending.owners, pending.replicas, partition).includes(node);
}

function textOf(version: ReplicaVersion): string {
  if (version === 'down') return version;
  return `${version.node} @${stampText(version.stamp)}${version.durable ? '' : ' soon'}`;
}
