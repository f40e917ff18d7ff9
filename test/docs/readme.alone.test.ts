import { execFile, spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { startDev } from '../system/e2e/dev-process.js';
import { repository, temporaryDirectory } from '../system/e2e/memdb-process.js';

const README = readFileSync(join(repository, 'README.md'), 'utf8');
const FIRST_SCREEN_LINES = 25;

test('the first screen of the README says what MemDB is, and then gives the commands that start and test it', (t) => {
  const screen = README.split('\n').slice(0, FIRST_SCREEN_LINES).join('\n');
  const commands = [...screen.matchAll(/^```sh\n(.*?)\n```/gms)].map(([, command]) => command);
  t.regex(screen, /^# MemDB\n\nMemDB is /);
  t.deepEqual(commands, ['npm ci && npm start', 'npm ci && npm test']);
  t.is(JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')).scripts.start, 'node bin/memdb.js dev');
});

test('the example commands in the README run unchanged, and print the output that the README shows', async (t) => {
  const directory = temporaryDirectory(t);
  symlinkSync(join(repository, 'node_modules'), join(directory, 'node_modules'));
  await startDev(t, directory);
  const tour = README.slice(README.indexOf('## A tour'));
  const steps = [...tour.matchAll(/^```sh\n(.*?)^```\n\n```text\n(.*?)^```/gms)];
  t.is(steps.length, tour.split('```sh').length - 1);
  // Should the link to the command be missing, npx must not look for a package of its name.
  const env = { ...process.env, npm_config_offline: 'true', npm_config_yes: 'false' };
  for (const [, commands, shown] of steps) {
    if (commands.startsWith('redis-cli') && spawnSync('redis-cli', ['--version']).status !== 0) {
      t.log('skipped: no redis-cli');
      continue;
    }
    const { stdout } = await promisify(execFile)('bash', ['-ec', commands], { cwd: directory, env });
    t.is(stdout.trim().split('\n').at(-1), shown.trim(), commands);
  }
});
