import { readFileSync } from 'node:fs';
import test from 'ava';
import { LIFE_OF_A_WRITE, requestFilesTable } from '../support/request-files.js';

test('the page about the life of a write names the files that run for it', async (t) => {
  const table = await requestFilesTable();
  const advice = `node dist/test/micro/request-files.js --write puts this into the page:\n${table}`;
  t.true(readFileSync(LIFE_OF_A_WRITE, 'utf8').includes(`\n${table}\n`), advice);
});
