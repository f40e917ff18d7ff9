import test from 'ava';
import { lacksPrograms } from '../../harness/support/optional-programs.js';
import { startDev } from './dev-process.js';
import { runPageCommands } from './manual-page.js';
import { temporaryDirectory } from './memdb-process.js';

test('every command in the HTTP manual works as documented', async (t) => {
  if (lacksPrograms(t, 'curl')) return;
  const directory = temporaryDirectory(t);
  await startDev(t, directory, { words: ['--nodes', '1'] });
  await runPageCommands(t, ['http.md'], directory);
});
