/** Part of `.ci/release`: `mark` prepares `dist/src`, and `list` prints the functions that nothing has entered since. */
import { markFolder, unenteredIn } from './entered-functions.js';

const RECORDS = 'dist/entered';

if (process.argv[2] === 'mark') markFolder('dist/src', RECORDS);
else if (process.argv[2] === 'list') {
  const unentered = unenteredIn(RECORDS);
  console.log(`No test has entered these ${unentered.length} functions.\nlines`);
  for (const { lines, file, line, name } of unentered)
    console.log(`${String(lines).padStart(5)} ${file}:${line} ${name}`);
} else {
  console.error('usage: main.js mark | list');
  process.exitCode = 2;
}
