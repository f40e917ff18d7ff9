import { CounterEntryList, partitionOfHash } from '@memdb/protocol';
import { entryGeneration, isSeal, recordHash, sealEnds } from '../../../../src/model/counter-entry.js';
import { entryBoundOf } from '../../../../src/model/purge-rules.js';
import {
  ENTRY_ID_BYTES,
  EXPIRY_BYTES,
  isEntryKind,
  isPaxosRecordKind,
  lengthOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordExpiresAtMs,
  recordFlags,
  recordKindLength,
} from '../../../../src/model/record.js';
import type { Node } from '../../../../src/node/node.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { keyOfBytes } from './hashed-key.js';
import { type History, orderOf, stampText, valueText, type WriteEvent } from './history.js';
import type { OwedWatch } from './owed-watch.js';
import { type HeldVersion, replicasOf } from './replica-versions.js';
import { isRestoredKey } from './restored-keys.js';

/** Whether all replicas of each key hold the same version. */
export function isConverged(cluster: SimCluster, keys: readonly string[]): boolean {
  return keys.every((key) => {
    const versions = replicasOf(cluster.world, cluster, key);
    const first = versions[0];
    return versions.every((version) => version !== 'down' && first !== 'down' && isSame(version, first));
  });
}

/** Every replica of every key holds the same version, byte for byte. */
export function checkConverged(cluster: SimCluster, keys: readonly string[], broken: BrokenPromises): void {
  for (const key of keys) {
    const versions = replicasOf(cluster.world, cluster, key);
    const first = versions[0];
    if (versions.length !== cluster.replicationFactor) broken.add(`it has ${versions.length} owners`, key);
    for (const version of versions) {
      if (version === 'down' || first === 'down') broken.add('an owner is down at the end', key);
      else if (!isSame(version, first)) {
        const texts = versions.map((held) => (held === 'down' ? 'down' : `${held.node} @${stampText(held.stamp)}`));
        broken.add(`owners hold different versions at the end: ${texts.join(', ')}`, key);
        break;
      }
    }
  }
}

/** A purged tombstone equals one that is still there if the purge watermark is at or above it. */
function isSame(one: HeldVersion, other: HeldVersion): boolean {
  if (one.absent && other.absent) return true;
  if (one.absent) return (other.expires || other.text() === undefined) && orderOf(other.stamp, one.stamp) <= 0;
  if (other.absent) return isSame(other, one);
  return orderOf(one.stamp, other.stamp) === 0 && one.text() === other.text();
}

/**
 * Checks the logs of all nodes. One stamp of a key has one content (docs/design/quorum.md#stamps). No log has a value
 * whose write was answered not-applied, or was never made. No stamp of a repeated write exceeds the acknowledged one,
 * and no other write has stamps of two coordinators. `evicts`: a deletion may carry the stamp of the evicted value.
 */
export function checkLogs(
  cluster: SimCluster,
  history: History,
  isSerial: (key: string) => boolean,
  evicts: boolean,
  broken: BrokenPromises,
): void {
  const contents = new Map<string, string>();
  const coordinators = new Map<number, number>();
  const expiring = new Set<string>();
  const writes = new Map<string, WriteEvent>();
  for (const write of history.writes) if (write.value) writes.set(`${write.key} ${write.value}`, write);
  for (const name of cluster.names) {
    const cursor = cluster.node(name).store?.logCursor(0);
    while (cursor?.next() === true) {
      // `CounterLoad` checks the counters.
      if (cursor.counter === 0 || isEntryKind(cursor.kind)) continue;
      // Serial keys and registers have their own histories.
      if (isPaxosRecordKind(cursor.kind)) continue;
      const { bytes, view } = cursor.segment;
      const buffer = Buffer.from(bytes.buffer, bytes.byteOffset);
      const valueLength = lengthOf(recordKindLength(view, cursor.offset)) - RECORD_HEADER_BYTES - cursor.keyLength;
      const valueStart = cursor.keyStart + cursor.keyLength;
      const key = buffer.toString('utf8', cursor.keyStart, valueStart);
      const expiryBytes = recordFlags(view, cursor.offset) === 0 ? 0 : EXPIRY_BYTES;
      const value = buffer.toString('utf8', valueStart + expiryBytes, valueStart + valueLength);
      const version = `${key}@${cursor.counter}/${cursor.node}`;
      // Once a value has expired, its deletion may carry its stamp.
      if (expiryBytes > 0) expiring.add(version);
      const content = `${cursor.kind} ${value}`;
      if (evicts && cursor.kind === RecordKind.tombstone) continue;
      const known = contents.get(version);
      if (known !== undefined && known !== content && !expiring.has(version))
        broken.add(`${version} has two contents in logs: ${known.slice(0, 60)} and ${content.slice(0, 60)}`, key);
      if (known === undefined) {
        contents.set(version, content);
        if (cursor.kind !== RecordKind.value || value === '') continue;
        const write = writes.get(`${key} ${value}`);
        // The clients of serial keys keep their own history, and so do restores.
        if (write === undefined && (isSerial(key) || isRestoredKey(key))) continue;
        if (write === undefined) broken.add(`${name} logged ${valueText(value)}, which nobody wrote`, key);
        else if (write.outcome === 'not-applied') {
          broken.add(`${name} logged write ${write.id}, which was answered not-applied`, key);
        } else if (write.counterMax !== undefined) {
          if (cursor.counter > write.counterMax)
            broken.add(`${name} logged write ${write.id} as ${version}, above the stamp that was acknowledged`, key);
        } else {
          const coordinator = coordinators.get(write.id) ?? cursor.node;
          coordinators.set(write.id, cursor.node);
          if (coordinator !== cursor.node) {
            broken.add(`write ${write.id} was stamped by members ${coordinator} and ${cursor.node}: sent twice`, key);
          }
        }
      }
    }
  }
}

/**
 * A stream's cursor never passes a record that its peer has not acknowledged (docs/design/replication.md#streams): the peer
 * holds each record up to the cursor that the node coordinated for it, or a newer version. Skips nodes that are down or
 * have flipped bits, and records that the peer is not owed. `evicts`: a deletion may replace a value under the same
 * stamp, as it may one that expires.
 */
export function checkCursors(cluster: SimCluster, owed: OwedWatch, evicts: boolean, broken: BrokenPromises): void {
  const { world } = cluster;
  const healthy = cluster.names.filter((name) => world.isRunning(name) && !world.disk(name).isDamaged);
  const running = healthy.map((name) => cluster.node(name));
  for (const node of running) {
    const { replication, store } = node;
    if (replication === undefined || store === undefined) continue;
    const cursor = store.logCursor(0);
    while (cursor.next()) {
      if (cursor.node !== node.number || cursor.counter === 0 || isPaxosRecordKind(cursor.kind)) continue;
      if (cursor.kind === RecordKind.tombstone && owed.isReceived(node.number, cursor.lsn)) continue;
      const { bytes, view } = cursor.segment;
      const hash = recordHash(cursor.kind, bytes, view, cursor.keyStart, cursor.keyLength, replication.hashSeed);
      const partition = partitionOfHash(hash, replication.sets.partitions);
      // Only current replicas count, since those of a pending reconfiguration get the record later.
      for (const member of replication.sets.preference(partition)) {
        if (member === node.number || cursor.lsn > (replication.streams[member]?.acknowledgedLsn ?? 0)) continue;
        if (cursor.lsn <= replication.owedFrom(member, partition)) continue;
        if (cursor.lsn <= owed.of(node.number, member, partition)) continue;
        if (owed.isRefused(node.number, member, cursor.lsn)) continue;
        const peer = running.find((other) => {
          return other.number === member && other.replication?.sets.epoch === replication.sets.epoch;
        });
        const expires = cursor.kind === RecordKind.value && recordFlags(view, cursor.offset) !== 0;
        if (peer === undefined || holds(peer, hash, cursor, evicts || expires)) continue;
        // The record was purged on evidence about the replicas of that time. A later replica may never have had it.
        if (running.some((other) => isPurged(other, hash, cursor))) continue;
        const key = keyOfBytes(bytes.subarray(cursor.keyStart, cursor.keyStart + cursor.keyLength));
        broken.add(
          `member ${node.number} takes @${cursor.counter}/${cursor.node} (LSN ${cursor.lsn}) for acknowledged by member ${member}, which does not hold it`,
          key,
        );
        return;
      }
    }
  }
}

/** Whether a node lacks the key, and its purge watermark covers the record. */
function isPurged({ store }: Node, hash: number, record: LoggedRecord): boolean {
  if (store === undefined) return false;
  const { view } = record.segment;
  const isThere = unlessEnded(() => store.lookup(hash, view, record.keyStart, record.keyLength));
  return isThere === false && orderOf(store.found, record) >= 0;
}

interface LoggedRecord {
  readonly segment: { readonly bytes: Uint8Array; readonly view: DataView };
  readonly kind: number;
  readonly keyStart: number;
  readonly keyLength: number;
  readonly counter: number;
  readonly node: number;
}

/** Whether a node holds a record durably, or a newer version of its key. */
function holds({ store }: Node, hash: number, record: LoggedRecord, evicts: boolean): boolean {
  if (store === undefined) return false;
  const { view } = record.segment;
  if (isEntryKind(record.kind)) {
    const nameLength = record.keyLength - ENTRY_ID_BYTES;
    const list = new CounterEntryList();
    store.entries.collectEntries(hash, view, record.keyStart, nameLength, list);
    const [entry, removal] = [false, true].map((isRemoval) => {
      const index = list.find(record.node, entryGeneration(view, record.keyStart + nameLength), isRemoval);
      return index === -1 ? 0 : list.counter(index);
    });
    const watermark = store.partitionVersions.watermarkOf(partitionOfHash(hash, store.placement.partitions));
    const expiresAtMs = recordExpiresAtMs(view, record.keyStart - RECORD_HEADER_BYTES);
    const seals = Array.from({ length: list.count }, (_, at) => at).filter((at) => isSeal(list, at));
    if (seals.some((at) => sealEnds(list.counter(at), list.expiresAtMs(at), record.counter, expiresAtMs))) return true;
    // A deletion sends its removals itself, and no stream owes them.
    return (
      record.kind === RecordKind.counterRemoval ||
      Math.max(entry, removal) >= record.counter ||
      (entry === 0 && record.counter < entryBoundOf(watermark))
    );
  }
  const held = unlessEnded(() => store.lookup(hash, view, record.keyStart, record.keyLength));
  // The node's memory is damaged, but its log has the record.
  if (held === 'ended') return true;
  const order = orderOf(store.found, record);
  if (held && store.found.serial) return true;
  // A record at or below the purge watermark was purged, or never took effect.
  if (!held) return order >= 0;
  // Only what is durable is evicted.
  const evicted = evicts && store.found.kind === RecordKind.tombstone;
  return order > 0 || (order === 0 && (store.found.durable || evicted));
}
