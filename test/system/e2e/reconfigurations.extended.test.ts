import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';

const KEYS = 60;

test.serial('the CLI adds a node, lets it leave, and removes a dead one', async (t) => {
  const directory = temporaryDirectory(t);
  const here = { directory };
  const dev = await startDev(t, directory);
  const json = async (...words: string[]): Promise<Record<string, unknown>> => {
    const { code, stdout, stderr } = await runMemDb(t, [...words, '--json'], here);
    t.is(code, 0, `${words.join(' ')}: ${stdout.toString()} ${stderr}`);
    return JSON.parse(stdout.toString());
  };
  const allThere = async (): Promise<void> => {
    const { count } = await json('keys', '--timeout', '10s');
    t.is(count, KEYS);
  };
  const db = await dev.connect();
  for (let key = 0; key < KEYS; key++) await db.set(`k${key}`, 'v');
  await db.close();

  const preview = await json('change', 'preview', 'join');
  t.is(preview.copies, 192);
  t.true(Number(preview.bytes) > 0);

  const added = startMemDb(t, ['dev', 'add'], here);
  await added.printed(/node4 has joined/);
  t.is(dev.cluster().nodes[3]?.number, 4);
  const log = readFileSync(join(dev.cluster().nodes[3]?.dataDir ?? '', 'memdb.log'), 'utf8');
  const counts = log.split('\n').filter((line) => /it holds \d+ of its/.test(line));
  const loggedAtMs = counts.map((line) => Date.parse(JSON.parse(line).time));
  t.true(loggedAtMs.length > 0);
  t.true(
    // A busy node may log one line late and the next on time.
    loggedAtMs.length <= 2 + ((loggedAtMs.at(-1) ?? 0) - (loggedAtMs[0] ?? 0)) / 2000,
    'progress is told now and then, and not for each partition',
  );
  const nodes = (await json('nodes')).nodes as { number: number; partitions: number; reachable: boolean }[];
  t.deepEqual(
    nodes.map(({ number, partitions, reachable }) => ({ number, partitions, reachable })),
    [1, 2, 3, 4].map((number) => ({ number, partitions: 192, reachable: true })),
  );
  const status = await json('status');
  t.is(status.health, 'healthy');
  t.is(status.pending, null);
  const ring = (await json('ring')).owners as number[][];
  t.is(ring.length, 256);
  t.true(ring.every((row) => new Set(row).size === 3));
  await allThere();

  t.is((await runMemDb(t, ['leave', '4'], here)).code, 2, 'nobody can be asked');
  t.deepEqual(await json('leave', '4', '--yes'), { change: 'leave', epoch: (await json('status')).epoch, done: true });
  const { code } = await added.ended;
  t.is(code, 0);
  t.is(dev.cluster().nodes[3]?.pid, null);
  const clear = (node: string) => json('server', '--clear-if-left', '--data', join(directory, '.memdb', node));
  t.like(await clear('node4'), { cleared: true });
  await allThere();

  process.kill(dev.cluster().nodes[2]?.pid ?? 0, 'SIGKILL');
  await dev.program.printed(/node3 died/);
  t.is((await json('remove', '3', '--yes', '--timeout', '10s')).done, true);
  t.like(await json('status'), { health: 'degraded', copiesLost: 1 });
  await allThere();
  const again = await runMemDb(t, ['dev', 'start', '3'], here);
  t.is(again.code, 1);
  t.regex(again.stderr, /was removed from the cluster/);
  t.like(await clear('node3'), { cleared: false }, 'it still has data');

  t.is((await json('setting', 'limits.request_timeout', '3s')).done, true);
  t.is((await json('setting', 'limits.request_timeout')).value, '3s');
  t.is((await runMemDb(t, ['setting', 'limits.request_timeot', '3s'], here)).code, 2);
  t.is(await stopDev(dev), 0);
});
