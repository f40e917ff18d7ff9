import { keyPrefixOf, partitionOfHash, type WireApplication } from '@memdb/protocol';
import { decodeRoot } from '../../../../src/collections/collection.js';
import { recordHash } from '../../../../src/model/counter-entry.js';
import { databaseAt } from '../../../../src/model/database-prefix.js';
import { latin1Of, PAGE_KEY_BYTES } from '../../../../src/model/page.js';
import { isReplicatedKind, RECORD_HEADER_BYTES, RecordKind, recordEnd } from '../../../../src/model/record.js';
import { collectionRootOffset, deletedOrExpiredAtMs, NEVER_EXPIRES } from '../../../../src/model/serial-record.js';
import type { Node } from '../../../../src/node/node.js';
import type { LogCursor } from '../../../../src/storage/log/log-cursor.js';
import type { Store } from '../../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import { childrenOf } from './check-pages.js';

/** One replica of what an application has. */
export interface HeldBytes {
  /** Its records, and the pages that they reach. */
  held: number;
  /** The part of that in pages. */
  paged: number;
  /** Its live data, and a tombstone for each key that is deleted or has expired. */
  needed: number;
}

/** The most that a record needs beside its key and value: the index, a Paxos state, and a few ids. */
const OVERHEAD_BYTES_MAX = 640;
const [INDEX_BYTES, ATOMIC_KEY_BYTES] = [16, 32];

/**
 * Walks the logs of the running nodes, without their accounting. The replicas of a partition may differ, if only in the ids that a state
 * remembers, so `choose` picks among their figures.
 */
export function heldBytesOf(
  cluster: SimCluster,
  application: WireApplication,
  choose: (...figures: number[]) => number = Math.max,
): HeldBytes {
  const replicas = new Map<number, HeldBytes[]>();
  for (const name of cluster.members.filter((one) => cluster.world.isRunning(one)))
    unlessEnded(() => {
      const figures = figuresOf(cluster.node(name), application, cluster.world.clock(name).wallMs());
      for (const [partition, one] of figures) replicas.set(partition, [...(replicas.get(partition) ?? []), one]);
    });
  const sumOf = (figure: keyof HeldBytes): number =>
    [...replicas.values()].reduce((sum, all) => sum + choose(...all.map((one) => one[figure])), 0);
  return { held: sumOf('held'), paged: sumOf('paged'), needed: sumOf('needed') };
}

/** For each partition of which the node is a replica. */
function figuresOf(node: Node, application: WireApplication, wallMs: number): Map<number, HeldBytes> {
  const figures = new Map<number, HeldBytes>();
  const { store, replication, number } = node;
  if (store === undefined || replication === undefined) return figures;
  const { sets, hashSeed } = replication;
  for (let partition = 0; partition < sets.partitions; partition++)
    if (sets.preference(partition).some((member) => member === number))
      figures.set(partition, { held: 0, paged: 0, needed: 0 });
  for (const cursor = store.logCursor(0); cursor.next();) {
    const { segment, offset, kind, keyStart, keyLength } = cursor;
    const isLive = ((segment.livenessBitmapWordAt(offset) >>> (offset >>> 4)) & 1) === 1;
    if (!isLive || !isReplicatedKind(kind) || !isOf(application, cursor)) continue;
    const hash = recordHash(kind, segment.bytes, segment.view, keyStart, keyLength, hashSeed);
    const sum = figures.get(partitionOfHash(hash, sets.partitions));
    if (sum !== undefined) addRecord(sum, store, cursor, wallMs);
  }
  return figures;
}

function isOf({ name, first, count }: WireApplication, { segment, keyStart, keyLength }: LogCursor): boolean {
  const database = databaseAt(segment.view, keyStart, keyLength);
  if (database !== 0) return database >= first && database < first + count;
  return latin1Of(segment.bytes, keyStart, keyStart + keyLength).startsWith(keyPrefixOf(name));
}

function addRecord(sum: HeldBytes, store: Store, cursor: LogCursor, wallMs: number): void {
  const { segment, offset, kind, keyLength, bytes } = cursor;
  const at = collectionRootOffset(segment.view, offset);
  const root = at === 0 ? undefined : latin1Of(segment.bytes, at, recordEnd(segment.view, offset));
  const paged = root === undefined ? 0 : bytesBelow(store, root, new Set());
  sum.held += INDEX_BYTES + bytes + paged;
  sum.paged += paged;
  const goneMs = deletedOrExpiredAtMs(kind, segment.view, offset);
  const isAlive = goneMs === NEVER_EXPIRES || goneMs > wallMs;
  const collection = root === undefined ? undefined : decodeRoot(root).collection;
  const keys = collection?.top === undefined ? (collection?.facts.keys ?? 0) : 0;
  const tombstone = Math.min(bytes, keyLength + (kind === RecordKind.value ? RECORD_HEADER_BYTES : OVERHEAD_BYTES_MAX));
  const content = collection === undefined ? bytes : tombstone + collection.bytes + ATOMIC_KEY_BYTES * keys;
  sum.needed += INDEX_BYTES + (isAlive ? content : tombstone);
}

function bytesBelow(store: Store, parent: string, seen: Set<string>): number {
  let bytes = 0;
  for (const name of childrenOf(parent)) {
    if (seen.has(name)) continue;
    seen.add(name);
    const body = store.pages.read(name) as string;
    bytes += RECORD_HEADER_BYTES + PAGE_KEY_BYTES + body.length + bytesBelow(store, body, seen);
  }
  return bytes;
}
