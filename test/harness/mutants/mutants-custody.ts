import type { Mutant } from './mutants.js';

const REMOVER = 'dist/src/keys/remover.js';

/** Planted in what lets keys go, finds flipped bits, and takes backups. */
export const CUSTODY_MUTANTS: readonly Mutant[] = [
  {
    name: 'eviction-loses-the-tie',
    why: 'Of a value and its eviction, which have the same stamp, the value counts as the newer one.',
    workload: 'lru',
    file: 'dist/src/model/version-order.js',
    find: 'return kind === RecordKind.tombstone ? 1 : -1;',
    replace: 'return kind === RecordKind.tombstone ? -1 : 1;',
  },
  {
    name: 'eviction-with-the-next-stamp',
    why: 'An eviction has a stamp above that of the value, which another write may have.',
    workload: 'lru',
    file: REMOVER,
    find: 'store.append(RecordKind.tombstone, counter, node,',
    replace: 'store.append(RecordKind.tombstone, counter + 1, node,',
  },
  {
    name: 'damage-is-served',
    why: 'A record counts as sound whatever its checksum says.',
    workload: 'rot',
    file: 'dist/src/storage/log/verify-record.js',
    find: 'return isSoundAt(segment.view, offset, segment.tail, segment.generation, offset);',
    replace: 'return true;',
  },
  {
    name: 'damaged-file-is-left',
    why: 'A file that differs from memory is reported, and goes on being what a start reads.',
    workload: 'rot',
    file: 'dist/src/storage/compaction/compactor.js',
    find: 'segment.fileIsDamaged && atRest[index]',
    replace: 'false',
  },
  {
    name: 'backup-without-a-majority',
    why: 'A backup is taken although only one replica of some keys could be read.',
    workload: 'backup',
    file: 'dist/src/cli/backup/take-backup.js',
    find: 'if (!short) return;',
    replace: 'return;',
  },
  {
    name: 'backup-of-the-oldest-version',
    why: 'Of two versions in a backup the older one is restored.',
    workload: 'backup',
    file: 'dist/src/cli/backup/newest-index.js',
    find: 'else if (!replacesInLog(version,',
    replace: 'else if (replacesInLog(version,',
  },
  {
    name: 'backup-of-what-was-given-away',
    why: 'What a node has in its log of partitions that it dropped counts in a backup.',
    workload: 'backup',
    file: 'dist/src/cli/backup/dropped-partitions.js',
    find: 'return lsn <= (this.#lsns.get(partitionOfHash(hash, partitions)) ?? 0);',
    replace: 'return false;',
  },
  {
    name: 'snapshot-is-not-pinned',
    why: 'Compaction lets go of segments that a snapshot is still being read from.',
    workload: 'backup',
    file: 'dist/src/storage/log/log-snapshot.js',
    find: 'segment.pins++;',
    replace: 'segment.pins += 0;',
  },
  {
    name: 'snapshot-beyond-what-is-durable',
    why: 'A snapshot holds what is in memory, synced or not.',
    workload: 'backup',
    file: 'dist/src/storage/log/log-snapshot.js',
    find: 'hasFiles ? segment.durableOffset : segment.tail',
    replace: 'segment.tail',
  },
];
