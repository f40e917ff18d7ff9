import type { Mutant } from './mutants.js';

const QUESTIONS = 'dist/src/messages/peer-questions.js';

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
    file: 'dist/src/redis/endpoint/client-ids.js',
    find: '(generation - 1 + this.#extraBlocks) * BLOCK',
    replace: '0',
  },
];
