import { compareStamps } from '@memdb/protocol';
import { isPaxosRecordKind, RecordKind } from './record.js';

/**
 * Orders two versions of a key: above 0 if the first is newer. A serial (Paxos) version beats every plain one, and its
 * timestamp is its accepted ballot (docs/design/serial-keys.md#rounds). Otherwise the higher stamp wins. At equal
 * stamps a tombstone beats the value, because an eviction has the stamp of the value that it evicts
 * (docs/decisions/eviction-at-the-stamp-it-saw.md). The order is total, so replicas end with the same version in
 * whatever order they see them. Every merge of versions uses it. Hot path.
 */
export function compareVersions(
  counter: number,
  node: number,
  kind: number,
  otherCounter: number,
  otherNode: number,
  otherKind: number,
): number {
  if (kind !== otherKind && (isPaxosRecordKind(kind) || isPaxosRecordKind(otherKind))) {
    return isPaxosRecordKind(kind) ? 1 : -1;
  }
  const order = compareStamps(counter, node, otherCounter, otherNode);
  if (order !== 0 || kind === otherKind) return order;
  return kind === RecordKind.tombstone ? 1 : -1;
}
