import test from 'ava';
import { seedsToTry } from './catching-seeds.js';
import { mutantsIn } from './changed-mutants.js';

test('a change selects the mutants of its files, in the node and in the client', (t) => {
  t.true(mutantsIn(['src/replicas/quorum-reads.ts']).some(({ name }) => name === 'write-back-skipped'));
  t.not(mutantsIn(['clients/typescript/src/databases/transaction.ts']).length, 0);
  t.deepEqual(mutantsIn(['README.md']), []);
});

test('a hunt tries the recorded seed first, and no seed twice', (t) => {
  t.deepEqual(seedsToTry(3, 4), [3, 1, 2, 4]);
  t.deepEqual(seedsToTry(undefined, 2), [1, 2]);
});
