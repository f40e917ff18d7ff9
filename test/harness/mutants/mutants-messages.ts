import type { Mutant } from './mutants.js';

const QUESTIONS = 'dist/src/messages/peer-questions.js';
const BROKER = 'dist/src/messages/broker.js';

export const MESSAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'question-awaits-late-peer',
    why: 'Every CLIENT LIST waits for a node that has already let one time out.',
    workload: 'questions',
    file: QUESTIONS,
    find: 'links.filter((link) => !this.#late.has(link))',
    replace: 'links',
  },
  {
    name: 'question-ends-with-first-answer',
    why: 'CLIENT LIST replies before all nodes have answered.',
    workload: 'questions',
    file: QUESTIONS,
    find: 'missing.delete(link);',
    replace: 'missing.clear();',
  },
  {
    name: 'client-ids-begin-anew',
    why: 'A restarted node gives the client ids of its last run again.',
    workload: 'questions',
    file: 'dist/src/redis/admin/client-ids.js',
    find: '(generation - 1 + this.#extraBlocks) * BLOCK',
    replace: '0',
  },
  {
    name: 'unseen-run-is-forgiven',
    why: 'After an orderly stop, any later run of a node counts as the next one.',
    test: 'test/messages/broker.sim.long.test.ts',
    file: BROKER,
    find: 'this.#isFinished(publisher.uuid, publisher.generation - 1)',
    replace: 'true',
  },
  {
    name: 'messages-before-link-are-forgiven',
    why: 'What a restarted node published before its link came up closes no subscriber.',
    test: 'test/messages/broker.stops.sim.test.ts',
    file: BROKER,
    find: 'isOnlyThisRun ? inThisRun : inAnyRun',
    replace: 'isOnlyThisRun ? 0 : inAnyRun',
  },
  {
    name: 'gossiped-stop-is-forgiven',
    why: 'A stop that is known only from gossip counts as if its last messages had arrived.',
    test: 'test/messages/broker.stops.sim.test.ts',
    file: BROKER,
    find: 'this.#reportPossibleMessageLoss(true); this.#finishedRuns.set(uuid, generation);',
    replace: 'this.#finishedRuns.set(uuid, generation);',
  },
  {
    name: 'publishes-after-its-end',
    why: 'A node that has handed over its data goes on publishing.',
    workload: 'restarts',
    file: BROKER,
    find: 'if (this.#end !== undefined) return ENDED_ERROR;',
    replace: '',
  },
  {
    name: 'publishes-before-it-knows-subscribers',
    why: 'A node that has just started holds no messages.',
    workload: 'restarts',
    file: BROKER,
    find: 'uuids().every(',
    replace: '[].every(',
  },
];
