import test from 'ava';
import { startDev } from './dev-process.js';
import { typePage } from './manual-page.js';
import { temporaryDirectory } from './memdb-process.js';

test('every command of the page about HTTP does what it says there', async (t) => {
  const directory = temporaryDirectory(t);
  await startDev(t, directory, { words: ['--nodes', '1'] });
  await typePage(t, 'http.md', directory);
});
