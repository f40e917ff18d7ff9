import type { Mutant } from './mutants.js';

const CLIENT = 'dist/src/redis/blocking/blocked-client.js';
const CLIENTS = 'dist/src/redis/blocking/blocked-clients.js';

const OF_WAITERS: readonly Mutant[] = [
  {
    name: 'waiter-is-not-announced',
    why: 'The waiters nearest to the proposer get every element.',
    file: CLIENT,
    find: 'broker.listen(this.#topic, DEAF);',
    replace: '',
  },
  {
    name: 'line-moves-unnoticed',
    why: 'A waiter goes on leaving an element to one at another node that has been served.',
    file: CLIENTS,
    find: 'reserved.get(line)?.onLineMoved()',
    replace: '{}',
  },
  {
    name: 'frozen-waiter-keeps-its-turn',
    why: 'An element stays reserved for a waiter whose node does nothing.',
    file: 'dist/src/redis/blocking/waited-key.js',
    find: 'peers.passOver(first);',
    replace: ';',
  },
  {
    name: 'consumers-race',
    why: 'The consumers nearest to the proposer get every entry of their group.',
    file: 'dist/src/redis/blocking/waited-group.js',
    find: '|| this.context.peers.countAhead(this.line, client.ticket, 1) !== 0',
    replace: '',
  },
  {
    name: 'hang-up-is-not-read',
    why: 'A node stops reading behind a blocking pop, and pops for a client that has gone.',
    file: 'dist/src/redis/endpoint/redis-session.js',
    find: 'const { isAsleep, isQueueing, queuedBytes } = this.#runner;',
    replace: 'const isAsleep = false, { isQueueing, queuedBytes } = this.#runner;',
  },
  {
    name: 'empty-keys-are-tried',
    why: 'Each pop on many keys takes a round for each of them.',
    test: 'test/redis/blocking/blocked-client.sim.test.ts',
    file: CLIENT,
    find: "tries === 'unless-empty' && key.isEmpty",
    replace: 'false',
  },
  {
    name: 'pop-overtakes-a-notification',
    why: 'A pop on many keys passes over one whose push is acknowledged.',
    file: CLIENTS,
    find: 'broker.whenCaughtUp(',
    replace: 'broker.whenKnown(',
  },
];

/** Planted bugs in what makes clients at different nodes equal. */
export const TURN_MUTANTS: readonly Mutant[] = [
  ...OF_WAITERS.map((mutant) => ({ ...mutant, workload: 'turns' })),
  {
    name: 'monitor-sees-only-its-node',
    why: 'A node without a monitor of its own reports no commands.',
    workload: 'questions',
    file: 'dist/src/redis/admin/monitors.js',
    find: 'this.mayBeOn ||= topic === TopicKind.monitor;',
    replace: '',
  },
];
