import type { AuditVersion } from '@memdb/protocol';
import { RecordKind } from '../../../src/model/record.js';
import type { Node } from '../../../src/node/node.js';
import type { Store } from '../../../src/storage/store.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { orderOf, stampText } from './history.js';

/** Buckets in the comparison table of a partition. */
const BUCKETS = 64;

/**
 * Checks each purge as it happens (docs/design/copies.md#purging-deletions). For each erased deletion, every current
 * and next owner holds it or a newer version, or has purged it too. No former owner that still has the partition holds
 * an older version. A node that is down, or has flipped bits, is given the benefit of the doubt.
 */
export class PurgeWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;

  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
  }

  /** Hooks into a process that has become a member, to see its purges. */
  listen(name: string, { store }: Node): void {
    if (store === undefined) return;
    const { audit } = store;
    const purge = audit.purge.bind(audit);
    audit.purge = (partition, evidenceLsn, cutoffMs, clock) => {
      const deletions = this.#world.disk(name).isDamaged ? [] : deletionsOf(store, partition);
      const purged = purge(partition, evidenceLsn, cutoffMs, clock);
      const left = new Set(audit.likeThose(partition, deletions).map(({ hash }) => hash));
      this.#check(
        name,
        partition,
        deletions.filter(({ hash }) => !left.has(hash)),
      );
      return purged;
    };
  }

  #check(name: string, partition: number, erased: readonly AuditVersion[]): void {
    const { topology, replication, number } = this.#cluster.node(name);
    if (erased.length === 0 || topology === undefined || replication === undefined) return;
    const owners = new Set(replication.sets.ofPartition(partition).members);
    const former = topology.former.flatMap((entry) => (entry.partition === partition ? [entry.node] : []));
    for (const other of new Set([...owners, ...former])) {
      const store = other === number ? undefined : this.#storeOf(other, topology.epoch);
      if (store === undefined) continue;
      for (const deletion of erased) {
        const problem = problemOf(store, partition, deletion, owners.has(other));
        if (problem === undefined) continue;
        const what = `${name} purges @${stampText(deletion)} in partition ${partition}, epoch ${topology.epoch}`;
        this.#broken.add(`${what}, of which node ${other} ${problem}`);
        return;
      }
    }
  }

  /** The store of a member, if that is in this epoch. In another epoch it may have another role in the partition. */
  #storeOf(number: number, epoch: number): Store | undefined {
    const name = this.#cluster.nameOf(number);
    if (name === undefined || !this.#world.isRunning(name) || this.#world.disk(name).isDamaged) return undefined;
    const { store, topology } = this.#cluster.node(name);
    return topology?.epoch === epoch ? store : undefined;
  }
}

function deletionsOf({ audit }: Store, partition: number): AuditVersion[] {
  const buckets = Array.from({ length: BUCKETS }, (_, bucket) => bucket);
  return buckets
    .flatMap((bucket) => audit.list(partition, bucket, Number.POSITIVE_INFINITY))
    .filter(({ kind }) => kind === RecordKind.tombstone);
}

/** Describes what is wrong with a node's version of a key whose deletion another node erases, if anything. */
function problemOf({ audit }: Store, partition: number, deletion: AuditVersion, isOwner: boolean): string | undefined {
  const [held] = audit.likeThose(partition, [deletion]);
  if (held !== undefined) return orderOf(held, deletion) >= 0 ? undefined : `holds what is older, @${stampText(held)}`;
  return !isOwner || orderOf(audit.floorOf(partition), deletion) >= 0 ? undefined : 'knows nothing';
}
