import type { Mutant } from './mutants.js';

const INTAKE = 'dist/src/storage/index/serial-intake.js';
const PAGES = 'dist/src/storage/index/pages.js';
const PULLS = 'dist/src/serial/collections/page-pulls.js';
const APPLY = 'dist/src/serial/apply.js';
const WAITED = 'dist/src/redis/blocking/waited-key.js';
const BLOCKED = 'dist/src/redis/blocking/blocked-clients.js';
const BROKER = 'dist/src/messages/broker.js';

const OF_PAGES_AND_REPLIES: readonly Mutant[] = [
  {
    name: 'first-part-counts-as-the-reply',
    why: 'A node passes a long reply on before all of its parts have arrived.',
    workload: 'redis-collections',
    file: 'dist/src/requests/long-replies.js',
    find: 'return this.arrivedBytes === this.rest.length;',
    replace: 'return true;',
  },
  {
    name: 'vote-without-pages',
    why: 'An acceptor that lacks pages of a proposal votes for it, and pulls them afterwards.',
    file: INTAKE,
    find: 'if (next !== undefined && this.requestPagesIfMissing(hash, key, next, true)) return false;',
    replace: 'if (next !== undefined && this.requestPagesIfMissing(hash, key, next, true)) return true;',
  },
  {
    name: 'proposer-does-not-pull',
    why: 'A proposer runs commands on a root that another acceptor has reported, and whose pages it lacks.',
    test: 'test/serial/collections/page-pulls.proposer.sim.test.ts',
    file: PULLS,
    find: 'if (hasRoot !== true || this.#options.store.pages.hasAllPagesOfRoot(value))',
    replace: 'if (true)',
  },
  {
    name: 'transfer-leaves-roots-out',
    why: 'A transfer counts as complete although it has left out the roots whose pages are absent.',
    file: 'dist/src/cluster/rebalance/partition-fill.js',
    find: '[...this.#filterMissingVersions(open), ...lacking.slice(wanted.length)]',
    replace: '[...(end > start ? [] : this.#filterMissingVersions(open)), ...lacking.slice(wanted.length)]',
    also: [
      {
        file: INTAKE,
        find: 'this.requestPagesIfMissing(hash, key, next, false)',
        replace: '(next.hasRoot && !this.#directory.pages.hasAllPagesOfRoot(next.value))',
      },
    ],
  },
  {
    name: 'shared-page-hands-over-its-references',
    why: 'A page gives its references to the one that replaces it, although another root still reaches it.',
    test: 'test/storage/pages.property.test.ts',
    file: PAGES,
    find: 'table.state !== REFERENCE_COUNT_UNIT + SUBTREE_COMPLETE_FLAG',
    replace: '(table.state & SUBTREE_COMPLETE_FLAG) === 0',
  },
  {
    name: 'next-root-trusts-an-inner-page',
    why: 'An acceptor does not look below a new page that takes the place of an old one.',
    test: 'test/storage/pages.property.test.ts',
    file: PAGES,
    find: 'this.#withBodies(table.location, location, this.hasAllPagesOfNextRoot)',
    replace: 'true',
  },
  {
    name: 'pull-skips-any-held-page',
    why: 'A pull does not look below a page that the node holds, although that may have come without its children.',
    file: PAGES,
    find: 'if ((table.state & SUBTREE_COMPLETE_FLAG) !== 0) return true;',
    replace:
      'if (absent !== undefined) table.state |= SUBTREE_COMPLETE_FLAG; if ((table.state & SUBTREE_COMPLETE_FLAG) !== 0) return true;',
  },
  {
    name: 'pull-ignores-later-promise',
    why: 'After a pull the root is stored, whatever the acceptor has promised or accepted meanwhile.',
    file: PULLS,
    find: 'store.serialIntake.storeRelayedState(Namespace.key, hash, key, state);',
    replace:
      'store.serial.appendState(Namespace.key, hash, key, state, store.serial.read(Namespace.key, hash, viewOf(key), 0, key.length));',
  },
  {
    name: 'pull-loses-its-pages',
    why: 'The pages of a running pull are freed before the pull is complete.',
    file: PAGES,
    find: 'free(most) {',
    replace: 'free(most) { for (const [hash, pinned] of this.#pinned) this.#unpinPages(hash, pinned, 0);',
  },
  {
    name: 'page-freed-though-reached-again',
    why: 'A page that has once lost its last reference is freed, although a root reaches it again.',
    file: PAGES,
    find: '|| table.state >= REFERENCE_COUNT_UNIT) continue;',
    replace: ') continue;',
  },
  {
    name: 'freeing-stops-at-the-top',
    why: 'A freed page keeps its references, so the pages below it stay.',
    file: PAGES,
    find: 'if (state === SUBTREE_COMPLETE_FLAG)',
    replace: 'if (false)',
  },
  {
    name: 'pages-without-root-stay',
    why: 'The pages of a proposal that was lost or refused are never freed.',
    file: PAGES,
    find: 'if (++pinned.sweeps > PAGE_PIN_TIMEOUT_SWEEPS)',
    replace: 'if (false)',
  },
  {
    name: 'restart-keeps-dead-pages',
    why: 'A restart indexes the pages that were freed before, and keeps them.',
    file: 'dist/src/storage/index/count-roots.js',
    find: 'pages.freeUnreachablePages();',
    replace: '',
  },
  {
    name: 'reply-goes-with-the-last-element',
    why: 'A deleted key keeps no root, so the retry of the pop that emptied it has no reply.',
    test: 'test/serial/collections/collection-draft.retries.sim.test.ts',
    file: 'dist/src/serial/collections/collection-draft.js',
    find: 'head.hasRoot = collection !== undefined || replies.length !== 0;',
    replace: 'head.hasRoot = collection !== undefined;',
  },
  {
    name: 'retry-gets-another-reply',
    why: 'The remembered replies keep their places when old operations are forgotten.',
    file: 'dist/src/serial/remembered-operations.js',
    find: 'replies[to + at] = replies[from + at];',
    replace: ';',
  },
  {
    name: 'empty-pop-is-not-remembered',
    why: 'A retried pop that finds nothing is forgotten, so its late first attempt takes an element.',
    file: APPLY,
    find: ': keepFailure(draft, operation, context);',
    replace: ': -1;',
  },
  {
    name: 'batch-keeps-removed-entries',
    why: 'A batch of edits in a thread leaves the entries that it was to remove.',
    workload: 'redis-collections',
    file: 'dist/src/collections/tree-batch.js',
    find: 'if (side >= 0)',
    replace: 'if (side > 0 || (side === 0 && !edits.isRemoval(index)))',
  },
  {
    name: 'slow-script-overwrites',
    why: 'The result of a slow script is stored although its key has changed meanwhile.',
    file: 'dist/src/serial/collections/commands.js',
    find: '&& (isStopped || draft.hasContent(long.content))',
    replace: '',
  },
];

const OF_WAITS_AND_MESSAGES: readonly Mutant[] = [
  {
    name: 'wake-up-is-not-handed-on',
    why: 'A waiter that leaves elements behind wakes no other waiter of its node.',
    workload: 'wake-ups',
    file: WAITED,
    find: 'this.wake(left);',
    replace: '',
  },
  {
    name: 'push-before-the-interest-is-missed',
    why: "A waiter does not try again once the other nodes know of its node's interest.",
    test: 'test/redis/blocking/blocked-clients.slow-links.sim.test.ts',
    file: BLOCKED,
    find: 'broker.whenKnown(() => key.onGap());',
    replace: '',
  },
  {
    name: 'wait-is-not-renewed',
    why: 'A waiter sleeps on although a wake-up may have been lost with a link.',
    workload: 'wake-ups',
    file: WAITED,
    find: 'this.onMessage(undefined);',
    replace: '',
  },
  {
    name: 'timeout-drops-a-pop',
    why: 'A waiter whose timeout has passed gets nil, although its pop in flight took an element.',
    file: 'dist/src/redis/blocking/blocked-client.js',
    find: 'this.#ending = ending;',
    replace: "this.#ending = ending; this.isLate = ending === 'timeout';",
    also: [
      {
        file: 'dist/src/redis/dispatch/blocking.js',
        find: 'waiter.onPopped(taken.key, taken.left);',
        replace: 'waiter.onPopped(taken.key, taken.left); if (waiter.isLate) return NULL_ARRAY;',
      },
    ],
  },
  {
    name: 'claim-is-not-checked',
    why: 'Two renames take one key at once, and both delete it.',
    file: 'dist/src/serial/collections/claims.js',
    find: "verb !== 'take' && held !== token",
    replace: 'false',
    also: [{ file: APPLY, find: 'stamper.machine.holdsBack(operation)', replace: 'false' }],
  },
  {
    name: 'gap-is-not-reported',
    why: 'A subscriber stays connected although messages were lost with a link.',
    workload: 'wake-ups',
    file: BROKER,
    find: 'isOfChannels || topic.startsWith(TopicKind.ready)',
    replace: 'topic.startsWith(TopicKind.ready)',
  },
  {
    name: 'new-link-hides-a-gap',
    why: 'A subscriber stays connected although a node has published before its link came up.',
    workload: 'wake-ups',
    file: BROKER,
    find: 'this.#reportPossibleMessageLoss((isOnlyThisRun ? inThisRun : inAnyRun) !== 0);',
    replace: 'this.#reportPossibleMessageLoss(false);',
  },
  {
    name: 'subscription-confirmed-early',
    why: 'A subscription is confirmed before the other nodes know of it.',
    test: 'test/redis/subscriptions.sim.test.ts',
    file: BROKER,
    find: 'this.#waiting.filter(({ change }) => change <= known);',
    replace: 'this.#waiting.slice();',
  },
];

/** Planted in the rules for pages, remembered replies, blocking pops and messages (docs/design/collections.md). */
export const COLLECTION_MUTANTS: readonly Mutant[] = [
  ...OF_PAGES_AND_REPLIES.map((mutant) => ({ workload: 'collections', ...mutant })),
  ...OF_WAITS_AND_MESSAGES.map((mutant) => ({ workload: 'redis-collections', ...mutant })),
];
