import type { Mutant } from './mutants.js';

const EVENTS = 'dist/src/redis/events';

/** Planted in the events of atomic databases, tracking and eviction (docs/design/messages.md#events). */
export const EVENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'missed-round-closes-nobody',
    why: 'A subscriber stays connected although the events of a round are lost.',
    test: 'test/redis/subscriptions.sim.test.ts',
    file: `${EVENTS}/atomic-feed.js`,
    find: "this.#report('missed')",
    replace: 'undefined',
  },
  {
    name: 'events-before-the-decision',
    why: 'The events of a proposal that was given up count as decided.',
    test: 'test/redis/subscriptions.sim.test.ts',
    file: 'dist/src/serial/collections/collection-machine.js',
    find: 'encodeRoundEvents(effects.events, isDecided)',
    replace: 'encodeRoundEvents(effects.events, true)',
  },
  {
    name: 'invalidation-overtakes-reply',
    why: 'An invalidation is sent before the reply with the old value.',
    workload: 'tracking',
    file: `${EVENTS}/held-invalidations.js`,
    find: 'begun > replies.begun - unanswered',
    replace: 'false',
  },
  {
    name: 'cached-value-never-expires',
    why: 'A tracking client is not told when a plain value expires.',
    test: 'test/redis/subscriptions.sim.test.ts',
    file: `${EVENTS}/read-tracker.js`,
    find: 'feed.reportAt(expiresAtMs, key);',
    replace: ';',
  },
  {
    name: 'lasting-keys-are-evicted',
    why: 'Under volatile-lru a proposer evicts keys without an expiry too.',
    workload: 'atomic-eviction',
    file: 'dist/src/collections/key-evictor.js',
    find: "this.#cursor, this.policy === 'volatile-lru'",
    replace: 'this.#cursor, false',
  },
];
