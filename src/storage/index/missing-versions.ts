import { type AuditVersion, compareStamps } from '@memdb/protocol';
import { RecordKind } from '../../model/record.js';
import { compareVersions } from '../../model/version-order.js';
import type { Watermark } from './watermarks.js';

/**
 * The peer's versions in a bucket that this replica lacks: newer ones, and those of keys that it does not hold. Keys
 * are identified by hash; if two share one, on either side, each version is judged alone. An absent key at or below
 * this replica's purge watermark (up to which tombstones are erased) is not missing, since it counts as deleted.
 */
export function missingVersions<V extends AuditVersion>(
  own: readonly AuditVersion[],
  theirs: readonly V[],
  watermark: Watermark,
): V[] {
  const ownByHash = groupByHash(own);
  const theirsByHash = groupByHash(theirs);
  const missing: V[] = [];
  for (const [hash, versions] of theirsByHash) {
    const held = ownByHash.get(hash) ?? [];
    for (const version of versions) {
      // The store judges the entries of counters, and purged serial states are never listed.
      const covered =
        version.kind < RecordKind.serial &&
        compareStamps(version.counter, version.node, watermark.counter, watermark.node) <= 0;
      if (held.length === 0 && covered) continue;
      if (held.some((other) => compare(other, version) === 0)) continue;
      const oneKey = held.length <= 1 && versions.length === 1;
      if (oneKey && held.some((other) => compare(other, version) > 0)) continue;
      missing.push(version);
    }
  }
  return missing;
}

function compare(a: AuditVersion, b: AuditVersion): number {
  return compareVersions(a.counter, a.node, a.kind, b.counter, b.node, b.kind);
}

function groupByHash<V extends AuditVersion>(versions: readonly V[]): Map<number, V[]> {
  const map = new Map<number, V[]>();
  for (const version of versions) {
    const known = map.get(version.hash);
    if (known === undefined) map.set(version.hash, [version]);
    else known.push(version);
  }
  return map;
}
