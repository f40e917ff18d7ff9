import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import test from 'ava';

const MODULE = JSON.stringify(import.meta.resolve('../../src/terminal/process-io.js'));
const ECHO = [
  '--input-type=module',
  '--eval',
  `const io = (await import(${MODULE})).processIo(); io.writeOutput(JSON.stringify(await io.readLine()));`,
];

test('the answer to a question is one line of the input, and empty at its end', (t) => {
  const answerTo = (input: string) => spawnSync(process.execPath, ECHO, { input, encoding: 'utf8' }).stdout;
  t.deepEqual(['yes\r\nno\n', ''].map(answerTo), ['"yes"', '""']);
});

test('a command whose reader has gone ends without a word', async (t) => {
  const child = spawn(process.execPath, ECHO);
  await once(child.stdout.destroy(), 'close');
  child.stdin.end('yes\n');
  t.deepEqual(await Promise.all([text(child.stderr), once(child, 'exit')]), ['', [1, null]]);
});
