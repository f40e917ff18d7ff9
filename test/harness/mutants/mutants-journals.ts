import type { Mutant } from './mutants.js';

const DATABASE = 'dist/src/collections/atomic-database.js';
const EXECUTOR = 'dist/src/redis/proposer/executor.js';
const JOURNALLING = 'dist/src/collections/journalling.js';

const PLANTED: readonly Mutant[] = [
  {
    name: 'journal-lacks-deletions',
    why: 'The replay of a journal skips the deletions of keys of an atomic database.',
    workload: 'atomic',
    file: 'dist/src/collections/buckets/bucket-keys.js',
    find: 'const { hash, size } = peekKeyRecord(records);',
    replace: 'const { hash, size } = peekKeyRecord(records); if (isDeletionRecord(records)) return records.skip(size);',
  },
  {
    name: 'journal-keeps-undone-writes',
    why: 'The records of an abandoned attempt stay in the journal.',
    file: 'dist/src/collections/working-set.js',
    find: 'keys.journal?.truncate(end, heldCount);',
    replace: '',
  },
  {
    name: 'open-keys-outlive-their-round',
    why: 'A proposer uses its open keys for a root that another round has stored.',
    file: 'dist/src/collections/open-collections.js',
    find: '&& isSameJournal(stored, collection)',
    replace: '',
  },
  {
    name: 'checkpoint-drops-its-journal',
    why: 'While a checkpoint is in progress, the root lacks the journal that it replaces.',
    file: JOURNALLING,
    find: "this.#sealed === '' ? [...levels] : [...levels, this.#sealed]",
    replace: '[...levels]',
  },
  {
    name: 'checkpoint-holds-no-pages',
    why: 'No root refers to the pages of a checkpoint before its end.',
    file: JOURNALLING,
    find: 'held += writer.pages[at].name;',
    replace: ';',
  },
  {
    name: 'patches-outlive-their-piece',
    why: 'A piece of a paged string that is written anew keeps its old patches.',
    file: 'dist/src/collections/paged-string.js',
    find: 'tree.cut(first, after);',
    replace: '',
  },
  {
    name: 'copy-shares-open-tree',
    why: 'The copy of a paged string changes with its source, until a checkpoint.',
    file: 'dist/src/collections/working-set.js',
    find: 'this.generation) tree.freeze();',
    replace: 'this.generation);',
  },
  {
    name: 'absent-key-stays-watched',
    why: 'EXEC runs although a watched key of an atomic database was created and deleted.',
    file: DATABASE,
    find: 'noteDeletion(history, digestOf(history, name), this.version, this.undoLog);',
    replace: ';',
  },
  {
    name: 'frame-goes-on-after-watch',
    why: 'A later transaction of a frame writes a key under the version that WATCH has just read.',
    test: 'test/redis/frame-lane.sim.test.ts',
    file: EXECUTOR,
    find: 'keys.hasShownNewVersion ||',
    replace: '',
  },
  {
    name: 'frame-goes-on-after-a-long-step',
    why: 'The transactions behind one that must come alone run before it.',
    file: EXECUTOR,
    find: "if (status === 'alone') break;",
    replace: '',
  },
  {
    name: 'frame-runs-again',
    why: 'The transactions of a frame that has timed out are sent again.',
    test: 'test/redis/frame-lane.sim.test.ts',
    file: 'dist/src/redis/endpoint/frame-lane.js',
    find: 'source.onFrameFailed(outcome);',
    replace: ';',
  },
  {
    name: 'frame-needs-no-baton',
    why: 'A frame runs although the one before it in its connection has not run to its end.',
    test: 'test/redis/frame-lane.sim.long.test.ts',
    file: 'dist/src/collections/batons.js',
    find: 'this.#left.take(name) === true',
    replace: 'true',
  },
  {
    name: 'baton-outlives-its-round',
    why: 'A proposer keeps the baton of a frame whose round was lost.',
    workload: 'batons',
    file: 'dist/src/serial/collections/collection-machine.js',
    find: 'commands.batons.dropAll();',
    replace: ';',
  },
  {
    name: 'baton-of-a-forgotten-frame',
    why: 'A frame that has only read leaves a baton, and runs again at a retry, after the next frame.',
    workload: 'batons',
    file: EXECUTOR,
    find: 'if (keys.mark === 0) keys.touch();',
    replace: '',
  },
  {
    name: 'frames-end-in-any-order',
    why: 'A connection gets the replies of a frame for the transactions of the one before it.',
    test: 'test/redis/frame-lane.sim.test.ts',
    file: 'dist/src/redis/endpoint/frame-lane.js',
    find: 'this.#ordered.push(frame);',
    replace: ';',
  },
];

/** Planted in frames, journals, checkpoints and open keys (docs/design/journal.md). */
export const JOURNAL_MUTANTS: readonly Mutant[] = PLANTED.map((mutant) => ({ workload: 'atomic', ...mutant }));
