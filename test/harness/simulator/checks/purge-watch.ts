import type { AuditVersion } from '@memdb/protocol';
import { RecordKind } from '../../../../src/model/record.js';
import type { Node } from '../../../../src/node/node.js';
import type { Watermark } from '../../../../src/storage/index/watermarks.js';
import type { Store } from '../../../../src/storage/store.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { orderOf, stampText } from './history.js';

/** Buckets in the anti-entropy table of a partition. */
const BUCKETS = 64;

/**
 * Checks each purge as it happens (docs/design/replication.md#purging-deletions). For each erased version, every current
 * and next replica holds it or a newer version, or has purged it too. No former replica that still has the partition holds
 * an older version. A node that is down, or has flipped bits, is given the benefit of the doubt.
 */
export class PurgeWatch {
  /** Serial states that were erased. */
  serialKeys = 0;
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
    const { partitionVersions } = store;
    const purge = partitionVersions.purge.bind(partitionVersions);
    partitionVersions.purge = (partition, watermark, lsn) => {
      const before = this.#world.disk(name).isDamaged ? [] : versionsOf(store, partition);
      const purged = purge(partition, watermark, lsn);
      const left = new Set(before.length === 0 ? [] : versionsOf(store, partition).map(({ hash }) => hash));
      const erased = before.filter((version) => isWritten(version) && !left.has(version.hash));
      this.serialKeys += erased.filter(({ kind }) => kind === RecordKind.serial).length;
      this.#check(name, partition, erased);
      return purged;
    };
  }

  #check(name: string, partition: number, erased: readonly AuditVersion[]): void {
    const { topology, replication, number } = this.#cluster.node(name);
    if (erased.length === 0 || topology === undefined || replication === undefined) return;
    const replicas = new Set(replication.sets.ofPartition(partition).members);
    const former = topology.former.flatMap((entry) => (entry.partition === partition ? [entry.node] : []));
    for (const other of new Set([...replicas, ...former])) {
      const store = other === number ? undefined : this.#storeOf(other, topology.epoch);
      if (store === undefined) continue;
      const versions = new Map(
        versionsOf(store, partition)
          .filter(isWritten)
          .map((version) => [version.hash, version]),
      );
      for (const deletion of erased) {
        const problem = problemOf(
          versions.get(deletion.hash),
          store.partitionVersions.watermarkOf(partition),
          deletion,
          replicas.has(other),
        );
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

function versionsOf({ partitionVersions }: Store, partition: number): AuditVersion[] {
  const buckets = Array.from({ length: BUCKETS }, (_, bucket) => bucket);
  return buckets
    .flatMap((bucket) => partitionVersions.listBucketVersions(partition, bucket, Number.POSITIVE_INFINITY))
    .filter(({ kind }) => kind <= RecordKind.serial);
}

/** Version 0 stands for a promise on an absent key, which may have been purged. */
function isWritten({ counter }: AuditVersion): boolean {
  return counter !== 0;
}

/** Describes what is wrong with a node's version of a key whose deletion another node erases, if anything. */
function problemOf(
  held: AuditVersion | undefined,
  watermark: Watermark,
  deletion: AuditVersion,
  isReplica: boolean,
): string | undefined {
  if (held !== undefined && orderOf(held, deletion) >= 0) return undefined;
  // A plain write may follow a purged state with a stamp below its ballot.
  const isPurged = deletion.kind === RecordKind.serial && deletion.counter < (watermark.serial?.counter ?? 0);
  if (isPurged && held?.kind !== RecordKind.serial) return undefined;
  if (held !== undefined) return `holds what is older, @${stampText(held)}`;
  return !isReplica || orderOf(watermark, deletion) >= 0 ? undefined : 'knows nothing';
}
