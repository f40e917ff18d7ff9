import type { Mutant } from './mutants.js';

const WRITER = 'dist/src/storage/log/log-writer.js';
const RECOVERY = 'dist/src/storage/recovery/recovery.js';
const PRUNE = 'dist/src/backup/history/prune.js';

/** Planted in the log, its recovery, and restore points. */
export const STORAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'start-counted-before-the-lock',
    why: 'A second process on a data directory changes it before it is refused.',
    workload: 'upgrades-upgrade1',
    file: 'dist/src/node/recovery.js',
    find: 'disk?.lock()',
    replace: '(loadIdentityForRun(disk, random), disk?.lock())',
  },
  {
    name: 'acknowledges-before-sync',
    why: 'A record counts as durable when it is written, not when it is synced.',
    workload: 'slow',
    file: 'dist/src/storage/store.js',
    find: "return this.#options.durability === 'sync' ? writer.syncedLsn : writer.writtenLsn;",
    replace: 'return writer.writtenLsn;',
  },
  {
    name: 'sync-covers-what-came-later',
    why: 'When a sync ends, what was written while it ran counts as synced.',
    workload: 'forgetful',
    file: WRITER,
    find: 'this.syncedLsn = this.#syncMark.lsn;',
    replace: 'this.syncedLsn = this.writtenLsn;',
  },
  {
    name: 'one-of-two-files-synced',
    why: 'A batch over two segments counts as synced when one of them is.',
    workload: 'churn',
    file: WRITER,
    find: 'if (--this.#syncsRunning === 0)',
    replace: 'if (--this.#syncsRunning === this.#syncing.length - 1)',
  },
  {
    name: 'failed-sync-forgiven',
    why: 'A failed sync is treated as successful.',
    file: WRITER,
    find: "if (error !== undefined) { this.#stopOnDiskError(segment, 'sync', error); return; }",
    replace: '',
  },
  {
    name: 'tail-kept-without-proof',
    why: 'Recovery appends after a log tail that is not proven durable, instead of rewriting it.',
    file: RECOVERY,
    find: 'const unproven = hasRecordsAfter(this.#chain.slice(index), offset);',
    replace: 'const unproven = false;',
  },
  {
    name: 'torn-tail-kept',
    why: 'Recovery does not verify checksums.',
    file: 'dist/src/storage/recovery/chain-reader.js',
    find: 'if (view.getInt32(offset + 4, true) !== checksum)',
    replace: 'if (false)',
  },
  {
    name: 'newest-is-last',
    why: 'The index follows the record appended last, not the one with the highest stamp.',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'const order = compareStamps(recordCounter(view, offset), recordNode(view, offset), heldCounter, heldNode); if (order > 0) return VersionVerdict.newest;',
    replace:
      'const order = compareStamps(recordCounter(view, offset), recordNode(view, offset), heldCounter, heldNode); if (order !== 0) return VersionVerdict.newest;',
  },
  {
    name: 'ties-ignore-the-node',
    why: 'Stamps with equal counters are ordered by arrival instead of by node.',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'const order = compareStamps(recordCounter(view, offset), recordNode(view, offset), heldCounter, heldNode);',
    replace: 'const order = recordCounter(view, offset) - heldCounter;',
  },
  {
    name: 'pruning-takes-what-is-shared',
    why: 'Pruning keeps only the objects that a kept restore point has written itself.',
    workload: 'backup',
    file: PRUNE,
    find: 'needed.add(object);',
    replace: 'idOfObject(object) === point.id && needed.add(object);',
  },
  {
    name: 'pruning-takes-a-running-backup',
    why: 'Pruning removes the objects of a backup that has no manifest yet.',
    workload: 'backup',
    file: PRUNE,
    find: 'id <= newest.id',
    replace: 'true',
  },
  {
    name: 'pruning-ignores-a-restore',
    why: 'Pruning removes a restore point that is being read.',
    workload: 'backup',
    file: PRUNE,
    find: 'held.add(hold.id);',
    replace: 'void 0;',
  },
  {
    name: 'two-backups-take-one-id',
    why: 'A manifest is written without the condition that it is new.',
    workload: 'backup',
    file: 'dist/src/backup/history/add-restore-point.js',
    find: 'await store.create(name, bytes)',
    replace: 'await store.write(name, bytes), true',
  },
  {
    name: 'dropped-backup-takes-what-is-shared',
    why: 'A backup that is overtaken after it has written its manifest removes all its objects.',
    workload: 'backup',
    file: 'dist/src/backup/history/add-restore-point.js',
    find: 'prune(target, undefined, nowMs())',
    replace: 'removeAll(store, written)',
  },
];
