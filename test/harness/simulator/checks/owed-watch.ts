import type { Node } from '../../../../src/node/node.js';
import type { ReplicationComponents } from '../../../../src/server/replication-components.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';

/** The part of a node's `Replication` that this check reads. */
export interface Owing {
  readonly sets: {
    readonly epoch: number;
    readonly partitions: number;
    ofPartition(partition: number): { readonly members: Iterable<number> };
  };
  readonly owedFrom: ReplicationComponents['owedFrom'];
  readonly cursorOf: ReplicationComponents['cursorOf'];
}

interface Debt {
  /** The replica was never owed the records up to this LSN. */
  readonly lsn: number;
  /** The number of the last check of the node that found this replica. */
  readonly checkNumber: number;
  /** The node's epoch at that check. */
  readonly epoch: number;
}

/**
 * Remembers for each node, replica and partition the LSN above which the node must send the replica the writes it
 * coordinated (its debt). The node forgets that LSN once the replica has acknowledged more, but it stays true that the
 * records below were never sent. The replica got them when it filled the partition from a majority, or by anti-entropy.
 *
 * While the replica stays one, this debt must not shrink, across epochs and restarts. Records that the log marks as
 * acknowledged are no debt: a node that forgot the LSN just before a new epoch reports it again if it restarts without
 * that epoch.
 *
 * A node may miss the epochs in which a replica was none. That replica has dropped what it had acknowledged by then.
 */
export class OwedWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  /** By node, replica and partition. Node numbers are not used again, nor are LSNs of a node. */
  readonly #debts: Map<string, Debt> = new Map();
  readonly #checkCounts: Map<number, number> = new Map();
  /** By node and partition: the last epoch in which it knew that it was no replica. */
  readonly #epochsWithout: Map<string, number> = new Map();
  /** By node, replica and LSN. */
  readonly #refused: Set<string> = new Set();
  /** By node: the LSNs of the records that peers have sent it. */
  readonly #received: Map<number, Set<number>> = new Map();

  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
  }

  /** Hooks into a process that has become a member, to see what it receives, and which of its writes a replica refuses for a serial key. */
  listen({ replication, store, number }: Node): void {
    if (replication === undefined || store === undefined) return;
    const received = new Set([...(this.#received.get(number) ?? [])].filter((lsn) => lsn <= store.lastLsn));
    this.#received.set(number, received);
    const ingestRun = store.ingestRun.bind(store);
    store.ingestRun = (...run) => {
      const firstLsn = store.lastLsn + 1;
      const isStored = ingestRun(...run);
      for (let lsn = firstLsn; lsn <= store.lastLsn; lsn++) received.add(lsn);
      return isStored;
    };
    const { writes } = replication;
    const onRefused = writes.onRefused.bind(writes);
    writes.onRefused = (replica, lsn, refusal) => {
      if (refusal.isSerial) this.#refused.add(`${number} ${replica} ${lsn}`);
      onRefused(replica, lsn, refusal);
    };
  }

  /** The tombstone of an expired value has the stamp of the value's coordinator, also if another replica has written and streamed it. */
  isReceived(node: number, lsn: number): boolean {
    return this.#received.get(node)?.has(lsn) === true;
  }

  /** Such a write does not count as acknowledged, and the replica holds nothing newer once it has purged that key. */
  isRefused(node: number, replica: number, lsn: number): boolean {
    return this.#refused.has(`${node} ${replica} ${lsn}`);
  }

  /** Call when a node logs its epoch. The check is deferred, since replication learns of the epoch afterwards. */
  onEpoch(name: string): void {
    this.#world.at(this.#world.nowMs, () => {
      const { replication, store, number } = this.#cluster.node(name);
      if (replication === undefined || store === undefined) return;
      this.note(number, replication, (partition) => store.droppedLsn(partition));
    });
  }

  /**
   * Checks the node's debts, and keeps the highest LSN that it has reported. A node that has forgotten the LSN reports
   * where it last dropped the partition (`droppedLsn`), which may be far back. It had handed over all that it dropped.
   */
  note(node: number, replication: Owing, droppedLsn: (partition: number) => number): void {
    const { sets } = replication;
    const checkNumber = (this.#checkCounts.get(node) ?? 0) + 1;
    this.#checkCounts.set(node, checkNumber);
    for (let partition = 0; partition < sets.partitions; partition++) {
      const members = [...sets.ofPartition(partition).members];
      if (!members.includes(node)) this.#epochsWithout.set(`${node} ${partition}`, sets.epoch);
      for (const replica of members) {
        if (replica === node) continue;
        const place = placeOf(node, replica, partition);
        const before = this.#debts.get(place);
        const lsn = replication.owedFrom(replica, partition);
        const isSettled = lsn <= Math.max(droppedLsn(partition), replication.cursorOf(replica));
        if (before?.checkNumber === checkNumber - 1 && lsn > before.lsn && !isSettled) {
          this.#broken.add(
            `member ${node} owed member ${replica} what stands above LSN ${before.lsn} of partition ${partition}, now above ${lsn}`,
          );
        }
        const hasDropped = (this.#epochsWithout.get(`${replica} ${partition}`) ?? 0) > (before?.epoch ?? sets.epoch);
        const from = Math.max(lsn, before?.lsn ?? 0, hasDropped ? replication.cursorOf(replica) : 0);
        this.#debts.set(place, { lsn: from, checkNumber, epoch: sets.epoch });
      }
    }
  }

  of(node: number, replica: number, partition: number): number {
    return this.#debts.get(placeOf(node, replica, partition))?.lsn ?? 0;
  }
}

function placeOf(node: number, replica: number, partition: number): string {
  return `${node} ${replica} ${partition}`;
}
