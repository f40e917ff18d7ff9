import type { Mutant } from './mutants.js';

const CONVERSION = 'dist/src/storage/encryption/convert-log.js';
const DISK = 'dist/src/storage/encryption/encrypted-disk.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'append-forgets-its-first-block',
    why: 'An append encrypts its first block without the bytes that are there already.',
    file: 'dist/src/storage/encryption/encrypted-file.js',
    find: 'blocks.set(this.#tail.subarray(inTail, inTail + kept));',
    replace: 'blocks.fill(0, 0, kept);',
  },
  {
    name: 'compacted-file-is-not-encrypted',
    why: 'Compaction writes its file in plain text.',
    file: DISK,
    find: 'this.#marked(path, bytes), done, key)',
    replace: 'this.#marked(path, bytes), done)',
  },
  {
    name: 'manifest-loses-its-mark',
    why: 'After a new manifest, an older release would start on encrypted files.',
    file: DISK,
    find: 'markManifest(bytes, true)',
    replace: 'bytes',
  },
  {
    name: 'manifest-is-marked-late',
    why: 'An older release would start on a log whose conversion was interrupted.',
    file: CONVERSION,
    find: 'if (!wasMarked && current !== undefined)',
    replace: 'if (false)',
    also: [
      {
        file: CONVERSION,
        find: 'if (wasMarked && current === undefined) disk.replace(MANIFEST_PATH, markManifest(manifest, false));',
        replace: 'disk.replace(MANIFEST_PATH, markManifest(manifest, current !== undefined));',
      },
    ],
  },
  {
    name: 'old-file-is-removed-first',
    why: 'A conversion removes a file before its copy is durable.',
    file: CONVERSION,
    find: 'disk.replace(file.path + file.suffix, bytes);',
    replace: 'disk.remove(old.path + old.suffix); disk.replace(file.path + file.suffix, bytes);',
  },
  {
    name: 'old-file-comes-back',
    why: 'A conversion does not sync its last removal, so that a power cut brings back a file under the old key.',
    file: CONVERSION,
    find: 'disk.syncDirectory(LOG_DIRECTORY); if (wasMarked',
    replace: 'if (wasMarked',
  },
];

/** Planted in the encryption of the log, and in the change of its key. */
export const ENCRYPTION_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({
  workload: 'default-fixed-outside',
  encryption: true,
  ...mutant,
}));
