import type { Mutant } from './mutants.js';

const REMOVER = 'dist/src/keys/remover.js';

/** Planted in eviction, corruption detection and backups. */
export const CUSTODY_MUTANTS: readonly Mutant[] = [
  {
    name: 'eviction-loses-the-tie',
    why: 'A value wins over its eviction tombstone, which has the same stamp.',
    workload: 'lru',
    file: 'dist/src/model/version-order.js',
    find: 'return kind === RecordKind.tombstone ? 1 : -1;',
    replace: 'return kind === RecordKind.tombstone ? -1 : 1;',
  },
  {
    name: 'eviction-with-the-next-stamp',
    why: 'An eviction uses the stamp after that of the value, which may belong to another write.',
    workload: 'lru',
    file: REMOVER,
    find: 'store.append(RecordKind.tombstone, counter, node,',
    replace: 'store.append(RecordKind.tombstone, counter + 1, node,',
  },
  {
    name: 'damage-is-served',
    why: 'A record passes verification whatever its checksum.',
    workload: 'rot',
    file: 'dist/src/storage/log/verify-record.js',
    find: 'return isValidRecordAt(segment.view, offset, segment.tail, segment.generation, offset);',
    replace: 'return true;',
  },
  {
    name: 'damaged-file-is-left',
    why: 'A damaged segment file is reported but not rewritten, so the next restart reads it.',
    workload: 'rot',
    file: 'dist/src/storage/compaction/compactor.js',
    find: 'segment.fileIsDamaged && atRest[index]',
    replace: 'false',
  },
  {
    name: 'backup-without-a-majority',
    why: 'A backup is taken although only one replica of some keys could be read.',
    workload: 'backup',
    file: 'dist/src/backup/cluster-snapshot.js',
    find: 'if (!short) return;',
    replace: 'return;',
  },
  {
    name: 'backup-of-the-oldest-version',
    why: 'Of two versions in a backup the older one is restored.',
    workload: 'backup',
    file: 'dist/src/backup/newest-index.js',
    find: 'else if (!replacesVersionInSameLog(version,',
    replace: 'else if (replacesVersionInSameLog(version,',
  },
  {
    name: 'backup-of-what-was-given-away',
    why: 'A backup includes log records of partitions that the node has dropped.',
    workload: 'backup',
    file: 'dist/src/backup/dropped-partitions.js',
    find: 'return lsn <= (this.#lsns.get(partitionOfHash(hash, partitions)) ?? 0);',
    replace: 'return false;',
  },
  {
    name: 'snapshot-is-not-pinned',
    why: 'Compaction frees segments that a snapshot is still reading.',
    workload: 'backup',
    file: 'dist/src/storage/log/log-snapshot.js',
    find: 'segment.pins++;',
    replace: 'segment.pins += 0;',
  },
  {
    name: 'snapshot-beyond-what-is-durable',
    why: 'A snapshot includes unsynced records.',
    workload: 'backup',
    file: 'dist/src/storage/log/log-snapshot.js',
    find: 'hasFiles ? segment.durableOffset : segment.tail',
    replace: 'segment.tail',
  },
];
