import test from 'ava';
import { startMemDb } from './memdb-process.js';
import { startNode } from './node-with-cli.js';

/** A shell whose child keeps standard output open, and ignores SIGTERM. So its end shows that the whole group was killed. */
const STUBBORN = ['sh', '-c', 'trap "" TERM; sleep 120 & echo "runs $MEMDB_LOCK_TOKEN"; wait'];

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
    await holder.printed(/runs/);
    await run(['delete', 'c']);
    t.is((await holder.ended).code, 1);
    t.regex(holder.stderr, /the command was ended.*The lock is lost/);
  };
  const endsWhenKilled = async (): Promise<void> => {
    const holder = start('d', '--lease', '2s', '--', ...STUBBORN);
    const [, token] = await holder.printed(/runs (\d+)/);
    holder.signal('SIGKILL');
    await holder.ended;
    t.true(Number((await lock(['d', '--', 'printenv', 'MEMDB_LOCK_TOKEN'])).stdout) > Number(token));
  };
  await Promise.all([passesThrough(), excludes(), endsWhenLost(), endsWhenKilled()]);
});
