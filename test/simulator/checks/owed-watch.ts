import type { ReplicationComponents } from '../../../src/server/replication-components.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';

/** What is asked of a node's replication. */
export interface Owing {
  readonly sets: {
    readonly partitions: number;
    ofPartition(partition: number): { readonly members: Iterable<number> };
  };
  readonly owedFrom: ReplicationComponents['owedFrom'];
  readonly cursorOf: ReplicationComponents['cursorOf'];
}

interface Debt {
  /** Up to there an owner was never owed anything. */
  readonly lsn: number;
  /** How often the node had been looked at when it named that owner last. */
  readonly look: number;
}

/**
 * From where on in a node's log an owner of a partition is to be sent what that node coordinated, remembered from outside.
 * The node itself forgets it once that owner has acknowledged more; that it never was sent what lies below remains true:
 * the owner filled the partition from a majority, and comparison brings what stood on nobody else.
 *
 * A debt is for as long as the owner is one: it never shrinks, whether epochs come or the node starts again. What the log says
 * that the owner has is no debt: a node that had forgotten the place for that, when an epoch was about to come, names it again
 * when it starts without that epoch.
 */
export class OwedWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  /** By node, owner and partition. Node numbers are not used again, nor are LSNs of a node. */
  readonly #debts: Map<string, Debt> = new Map();
  readonly #looks: Map<number, number> = new Map();

  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
  }

  /** A node says that it is in an epoch, new or after a start. Its replication hears of that right after this. */
  onEpoch(name: string): void {
    this.#world.at(this.#world.nowMs, () => {
      const { replication, store, number } = this.#cluster.node(name);
      if (replication === undefined || store === undefined) return;
      this.note(number, replication, (partition) => store.droppedLsn(partition));
    });
  }

  /**
   * Keeps the highest that a node said. Once it has forgotten from where on it owes an owner, it names where it dropped the
   * partition itself, if it ever did, and that may be long before. `droppedLsn`: what it dropped, it had handed over.
   */
  note(node: number, replication: Owing, droppedLsn: (partition: number) => number): void {
    const { sets } = replication;
    const look = (this.#looks.get(node) ?? 0) + 1;
    this.#looks.set(node, look);
    for (let partition = 0; partition < sets.partitions; partition++) {
      for (const owner of sets.ofPartition(partition).members) {
        if (owner === node) continue;
        const place = placeOf(node, owner, partition);
        const before = this.#debts.get(place);
        const lsn = replication.owedFrom(owner, partition);
        const isSettled = lsn <= Math.max(droppedLsn(partition), replication.cursorOf(owner));
        if (before?.look === look - 1 && lsn > before.lsn && !isSettled) {
          this.#broken.add(
            `member ${node} owed member ${owner} what stands above LSN ${before.lsn} of partition ${partition}, now above ${lsn}`,
          );
        }
        this.#debts.set(place, { lsn: Math.max(lsn, before?.lsn ?? 0), look });
      }
    }
  }

  of(node: number, owner: number, partition: number): number {
    return this.#debts.get(placeOf(node, owner, partition))?.lsn ?? 0;
  }
}

function placeOf(node: number, owner: number, partition: number): string {
  return `${node} ${owner} ${partition}`;
}
