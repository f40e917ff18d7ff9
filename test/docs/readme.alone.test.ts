import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { startDev } from '../system/e2e/dev-process.js';
import { repository, temporaryDirectory } from '../system/e2e/memdb-process.js';

const README = readFileSync(join(repository, 'README.md'), 'utf8');
const FIRST_SCREEN_LINES = 25;
const END_OF_STEP = '-- end of a step --';

test('the first screen of the README says what MemDB is, and then gives the commands that start and test it', (t) => {
  const screen = README.split('\n').slice(0, FIRST_SCREEN_LINES).join('\n');
  const commands = [...screen.matchAll(/^```sh\n(.*?)\n```/gms)].map(([, command]) => command);
  t.regex(screen, /^# MemDB\n\nMemDB is /);
  t.deepEqual(commands, ['npm ci && npm start', 'npm ci && npm test']);
  t.is(JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).scripts.start, 'node bin/memdb.js dev');
});

test('the tour of the README runs as it is written, and prints what the README shows', async (t) => {
  const directory = temporaryDirectory(t);
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  await startDev(t, directory);
  const [tour] = README.slice(README.indexOf('## A tour')).split('\n## ');
  const steps = [...tour.matchAll(/^```sh\n(.*?)^```\n\n```text\n(.*?)^```/gms)];
  t.true(steps.length > 0);
  t.is(steps.length, tour.split('```sh').length - 1);
  // One shell runs all steps, since later ones use the variables of earlier ones.
  const script = steps.map(([, commands]) => commands).join(`echo '${END_OF_STEP}'\n`);
  // Should the link to the command be missing, npx must not look for a package of its name.
  const env = { ...process.env, npm_config_offline: 'true', npm_config_yes: 'false', FORCE_COLOR: '0' };
  const { stdout } = await promisify(execFile)('bash', ['-ec', script], { cwd: directory, env });
  t.deepEqual(
    stdout.split(END_OF_STEP).map((printed) => printed.trim()),
    steps.map(([, , shown]) => shown.trim()),
  );
});
