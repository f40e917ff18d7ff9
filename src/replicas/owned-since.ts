import { BodyReader, BodyWriter, readCounter, viewOf, type WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../cluster/epochs/epoch-roles.js';
import type { Store } from '../storage/store.js';

/** The name of the meta record in which `NewReplicaStartLsns` is saved. Each entry is u32 partition, u16 node, u64 LSN. */
const META_RECORD_NAME = 'owned-since';

interface StreamStartEntry {
  readonly partition: number;
  readonly node: number;
  readonly lsn: number;
}

/**
 * For each new replica of a partition: the LSN after which it gets this node's writes by stream. Older writes reach it
 * with the transfer of the partition. Streaming them too could bring back a key whose deletion was purged.
 *
 * A replica without an entry has owned its partition for as long as the log goes back.
 */
export class NewReplicaStartLsns {
  readonly #store: Store;
  /** The LSN after which writes are streamed to a new replica, by node number and then by partition. */
  readonly #lsns: Map<number, Map<number, number>> = new Map();

  constructor(store: Store) {
    this.#store = store;
    const kept = store.meta(META_RECORD_NAME);
    if (kept === undefined) return;
    const reader = new BodyReader(META_RECORD_NAME, kept, viewOf(kept), 0, kept.length);
    while (reader.at < reader.end) {
      const partition = reader.u32('partition');
      const node = reader.u16('node');
      this.#setStartLsn({ partition, node, lsn: readCounter(viewOf(kept), reader.skip(8, 'LSN')) });
    }
  }

  /** The LSN after which a partition's writes are streamed to `node`; 0 means all. Hot path while a peer catches up. */
  startLsnOf(node: number, partition: number): number {
    return this.#lsns.get(node)?.get(partition) ?? 0;
  }

  /**
   * Records the LSN after which writes are streamed to each replica that the topology `next` adds. That is `lsn` (the
   * log's end), or just before the partition's oldest unanswered write (in `oldest`), since the new replica must
   * acknowledge that write too. Also drops the entries at or below `passed(node)`, which the stream to that node no
   * longer needs. Called before `next` is logged.
   */
  beforeEpochIsLogged(
    current: WireTopology,
    next: WireTopology,
    self: number,
    lsn: number,
    oldest: ReadonlyMap<number, number>,
    passed: (node: number) => number,
  ): void {
    for (const [node, lsns] of this.#lsns) {
      for (const [partition, since] of lsns) if (since <= passed(node)) lsns.delete(partition);
    }
    const gained: StreamStartEntry[] = [];
    for (let partition = 0; partition < next.partitions; partition++) {
      const replicas = currentAndFutureReplicas(current, partition);
      const since = Math.min(lsn, (oldest.get(partition) ?? Number.POSITIVE_INFINITY) - 1);
      for (const node of currentAndFutureReplicas(next, partition))
        if (!replicas.has(node) && node !== self) gained.push({ partition, node, lsn: since });
    }
    for (const entry of gained) this.#setStartLsn(entry);
    if (gained.length > 0) this.#persistStartLsns();
  }

  #setStartLsn({ partition, node, lsn }: StreamStartEntry): void {
    const lsns = this.#lsns.getOrInsertComputed(node, () => new Map<number, number>());
    lsns.set(partition, lsn);
  }

  #persistStartLsns(): void {
    const body = new BodyWriter();
    for (const [node, lsns] of this.#lsns) for (const [partition, lsn] of lsns) body.u32(partition).u16(node).u64(lsn);
    this.#store.putMeta(META_RECORD_NAME, body.finish());
  }
}

/** The current and next replicas of a partition. */
function currentAndFutureReplicas({ owners, replicas, pending }: WireTopology, partition: number): Set<number> {
  const nodes = new Set(preferenceListOf(owners, replicas, partition));
  if (pending !== undefined)
    for (const node of preferenceListOf(pending.owners, pending.replicas, partition)) nodes.add(node);
  return nodes;
}
