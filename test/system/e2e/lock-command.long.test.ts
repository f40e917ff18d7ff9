import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import test from 'ava';
import { startMemDb } from './memdb-process.js';
import { startNode } from './node-with-cli.js';

/**
 * A shell with children in its own group, in another group without its environment, and in another session. They ignore
 * SIGTERM, and keep standard output open. So the end of the output shows that all were killed.
 */
const STUBBORN = [
  'sh',
  '-c',
  `for way in env 'env -i timeout 900' setsid; do
     $way sh -c 'trap "" TERM; echo "runs $0"; exec sleep 900' $MEMDB_LOCK_TOKEN &
   done; wait`,
];
const ALL_RUN = /(?:runs (\d+)\n){3}/;
/** A script whose worker, in another group, goes on after SIGTERM until the file `finish` exists. */
const SLOW_TO_STOP = [
  'sh',
  '-c',
  `timeout 900 sh -c 'trap "echo stops" TERM; echo runs; until [ -f finish ]; do sleep 0.1; done'; echo wrong`,
];
/** A module that pauses `memdb` as soon as it has started the command, as a busy machine may. */
const PAUSE_AT_SPAWN = `
  const { prototype } = require('node:child_process').ChildProcess;
  const { spawn } = prototype;
  prototype.spawn = function (options) {
    const result = spawn.call(this, options);
    if (options.envPairs.some((pair) => pair.startsWith('MEMDB_LOCK_TOKEN='))) {
      require('node:fs').writeSync(2, 'pauses');
      process.kill(process.pid, 'SIGSTOP');
    }
    return result;
  };`;

test('memdb lock runs a command under a lock, passes on its exit code and signals, and ends it with the lock', async (t) => {
  const { node, run } = await startNode(t);
  const options = { directory: node.directory, environment: { MEMDB_URL: node.url } };
  const start = (...words: string[]) => startMemDb(t, ['lock', '--timeout', '60s', ...words], options);
  const lock = (words: string[], input = '') => run(['lock', '--timeout', '60s', ...words], input);

  const passesThrough = async (): Promise<void> => {
    t.deepEqual(await lock(['a', '--', 'sh', '-c', 'cat; echo "$0"; exit 42', '--json'], 'in '), {
      code: 42,
      stdout: 'in --json\n',
      stderr: '',
    });
    const { stdout, stderr } = await lock(['a', '--try', '--json', '--', 'printenv', 'MEMDB_LOCK_TOKEN']);
    t.deepEqual(JSON.parse(stdout), { lock: 'a', token: Number(stderr), exitCode: 0 });
    t.like(await lock(['a', '--', 'no-such-command']), { code: 127 });
    t.like(await run(['contains', 'a']), { code: 3 });
  };
  const excludes = async (): Promise<void> => {
    const holder = start('b', '--', 'sh', '-c', 'echo runs; exec sleep 120');
    await holder.printed(/runs/);
    const waiter = start('b', '--', 'echo', 'next');
    for (const limit of [['--try'], ['--wait', '1s']])
      t.like(await lock(['b', ...limit, '--', 'echo', 'wrong']), { code: 3, stdout: '' });
    t.is(waiter.stdout, '');
    holder.signal('SIGINT');
    t.deepEqual([(await holder.ended).code, (await waiter.ended).code, waiter.stdout], [130, 0, 'next\n']);
  };
  const endsWhenLost = async (): Promise<void> => {
    const holder = start('c', '--lease', '3s', '--', ...STUBBORN);
    await holder.printed(ALL_RUN);
    await run(['delete', 'c']);
    t.is((await holder.ended).code, 1);
    t.regex(holder.stderr, /the command was ended.*The lock is lost/);
  };
  const endsWhenKilled = async (): Promise<void> => {
    const holder = start('d', '--lease', '2s', '--', ...STUBBORN);
    const [, token] = await holder.printed(ALL_RUN);
    holder.signal('SIGKILL');
    await holder.ended;
    t.true(Number((await lock(['d', '--', 'printenv', 'MEMDB_LOCK_TOKEN'])).stdout) > Number(token));
  };
  const awaitsWorkers = async (): Promise<void> => {
    const holder = start('e', '--lease', '5m', '--', ...SLOW_TO_STOP);
    await holder.printed(/runs/);
    holder.signal('SIGTERM');
    await holder.printed(/stops/);
    t.like(await lock(['e', '--try', '--', 'true']), { code: 3 });
    await writeFile(join(node.directory, 'finish'), '');
    t.is((await holder.ended).code, 143);
    t.like(await run(['contains', 'e']), { code: 3 });
  };
  const killsOrphans = async (): Promise<void> => {
    const holder = start('f', '--', ...STUBBORN);
    await holder.printed(ALL_RUN);
    holder.signal('SIGINT');
    t.is((await holder.ended).code, 130);
  };
  await Promise.all([killsOrphans(), awaitsWorkers(), passesThrough(), excludes(), endsWhenLost(), endsWhenKilled()]);
});

test('memdb lock leaves no process behind when it is killed just as the command starts', async (t) => {
  const { directory, url } = (await startNode(t)).node;
  await writeFile(join(directory, 'pause.cjs'), PAUSE_AT_SPAWN);
  const environment = { MEMDB_URL: url, NODE_OPTIONS: '--require ./pause.cjs' };
  const holder = startMemDb(t, ['lock', '--timeout', '60s', 'a', '--', ...STUBBORN], { directory, environment });
  await holder.printed(/pauses/);
  await holder.printed(ALL_RUN);
  holder.signal('SIGKILL');
  t.like(await holder.ended, { signal: 'SIGKILL' });
});
