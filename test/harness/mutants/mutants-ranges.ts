import type { Mutant } from './mutants.js';

const MERGE = 'dist/src/keys/ranges/merge-listings.js';
const REPLICA = 'dist/src/keys/ranges/range-replica.js';
const NAMES = 'dist/src/storage/index/ordered-names.js';

/** Planted in ranges. */
export const RANGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'range-believes-one-replica',
    why: 'A range shows a version that only a minority has listed.',
    workload: 'ordered',
    file: MERGE,
    find: 'areAll : hasMajority(set, agreeing))',
    replace: 'areAll : agreeing !== 0)',
  },
  {
    name: 'range-passes-the-horizon',
    why: 'A merge goes on beyond the end of the shortest listing, and misses the keys that only that replica and others have.',
    workload: 'ordered',
    file: MERGE,
    find: 'listing.reach < horizon !== isReverse',
    replace: 'listing === listings[0].listing',
  },
  {
    name: 'range-shows-expired-values',
    why: 'A value on which the replicas agree is shown after its expiry.',
    test: 'test/keys/ranges/ranges.sim.test.ts',
    file: MERGE,
    find: '!entry.hasValue || (expiresAtMs !== 0 && expiresAtMs <= wallMs)',
    replace: '!entry.hasValue',
    also: [
      {
        file: 'dist/src/keys/ranges/listing.js',
        find: 'facts.carriesValue && isLive &&',
        replace: 'facts.carriesValue && hasValue &&',
      },
    ],
  },
  {
    name: 'range-skips-folder-of-dead-name',
    why: 'A folder is left out because its first name proves dead, although a replica has skipped the others.',
    test: 'test/keys/ranges/ranges.sim.test.ts',
    file: 'dist/src/keys/ranges/range-page.js',
    find: 'else if (row.hasSkipped)',
    replace: 'else if (false)',
  },
  {
    name: 'range-from-a-minority',
    why: 'A page is merged as soon as one node has listed.',
    workload: 'ordered-fixed-outside',
    file: 'dist/src/keys/ranges/ranges.js',
    find: 'cover.setWithoutQuorum(asks, isListed) === undefined',
    replace: 'asks.some(isListed)',
  },
  {
    name: 'range-from-an-unfinished-tree',
    why: 'A replica lists from a tree that is still being filled.',
    test: 'test/keys/ranges/ranges.sim.test.ts',
    file: REPLICA,
    find: 'tree?.isComplete !== true',
    replace: 'tree === undefined',
  },
  {
    name: 'hint-unlists-a-live-name',
    why: 'A late hint takes a name out of the tree that has been written again.',
    workload: 'ordered-fixed-outside',
    file: REPLICA,
    find: '!isDead || compareStamps(found.counter, found.node, counter, node) > 0',
    replace: 'false',
  },
  {
    name: 'write-does-not-relist',
    why: 'A name that was unlisted stays so when its key is written again.',
    workload: 'ordered-fixed-outside',
    file: NAMES,
    find: 'goneMs !== NEVER_EXPIRES && goneMs <= this.#unlistedUpToMs',
    replace: 'false',
  },
  {
    name: 'purge-leaves-the-name',
    why: 'A tree keeps the names of records that are purged or have moved away.',
    workload: 'ordered-fixed-outside',
    file: 'dist/src/storage/index/key-directory.js',
    find: 'this.listener?.onErased(',
    replace: 'undefined?.onErased(',
  },
  {
    name: 'full-application-has-no-index',
    why: 'An index needs room within the limit of its application.',
    workload: 'recipes',
    file: 'dist/src/serial/collections/index-room.js',
    find: 'return this.#roomBytes;',
    replace: 'return ownerOf() ? this.#applications.bytesLeftTo(ownerOf()) : this.#roomBytes;',
  },
  {
    name: 'repair-trusts-lost-deletions',
    why: 'Keys that are opened anew inherit a tree without the names that a lost round had deleted.',
    workload: 'kept-indexes',
    file: 'dist/src/collections/buckets/order-repair.js',
    find: 'changes?.deletions ?? []',
    replace: '[]',
  },
  {
    name: 'repair-skips-appended-pages',
    why: 'An inherited tree lacks the names that a checkpoint has appended to a bucket that it knew.',
    workload: 'kept-indexes',
    file: 'dist/src/collections/buckets/order-repair.js',
    find: 'first.length / PAGE_NAME_BYTES : 0',
    replace: 'first.length : 0',
  },
  {
    name: 'atomic-tree-misses-new-keys',
    why: 'The tree of an atomic database hears only of the keys that go.',
    workload: 'transactions-fixed-outside',
    file: 'dist/src/collections/database-keys.js',
    find: 'if (to.exists !== from.exists) keys.order',
    replace: 'if (!to.exists) keys.order',
  },
];
