import { join } from 'node:path';
import test from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';

const KEYS = 4;

// The steps of docs/reference/runbooks.md#no-node-starts-any-more.
test.serial(
  'after two of three nodes are lost for good, the remaining data is salvaged and restored into a new cluster',
  async (t) => {
    const directory = temporaryDirectory(t);
    const here = { directory };
    const dev = await startDev(t, directory);
    for (let key = 0; key < KEYS; key++) t.is((await runMemDb(t, ['set', `k${key}`, `v${key}`], here)).code, 0);
    t.is((await runMemDb(t, ['delete', 'k0'], here)).code, 0);
    t.is((await runMemDb(t, ['counter', 'add', 'hits', '7', '--consistency', 'all'], here)).code, 0);
    for (const { pid } of dev.cluster().nodes.slice(1)) process.kill(pid ?? 0, 'SIGKILL');
    await dev.program.printed(/node2 died/);
    await dev.program.printed(/node3 died/);

    const lostMajority = /without a majority of its nodes .* bring 1 of them back.* memdb salvage/;
    const waiting = startMemDb(t, ['replicate', '2', '--yes'], here);
    await waiting.printed(lostMajority);
    waiting.signal('SIGINT');
    await waiting.ended;
    const removal = await runMemDb(t, ['remove', '2', '--yes'], here);
    t.is(removal.code, 1);
    t.regex(removal.stderr, lostMajority);
    const status = await runMemDb(t, ['status'], here);
    t.regex(status.stdout.toString(), /^health +unavailable/);
    t.regex(status.stdout.toString(), /^waiting +replicate 2 .*memdb change abort/m);
    t.regex(status.stdout.toString(), /bring 1 of them back/);
    t.is((await runMemDb(t, ['change', 'abort', '--yes'], here)).stdout.toString(), 'forgotten: replicate 2\n');
    t.notRegex((await runMemDb(t, ['status'], here)).stdout.toString(), /waiting/);

    const left = join(directory, '.memdb', 'node1');
    const running = await runMemDb(t, ['salvage', '--from', left, '--to', 'left'], here);
    t.is(running.code, 1);
    t.regex(running.stderr, /a node runs on .*node1: stop it first/);
    await stopDev(dev);

    const saved = await runMemDb(t, ['salvage', '--from', left, '--to', 'left'], here);
    t.is(saved.code, 0, saved.stderr);
    const text = saved.stdout.toString();
    t.regex(text, /of node 1 saved\nWhat only node 2 \(.*\), node 3 \(.*\) had is missing:\n/);
    t.regex(
      text,
      /256 of 256 partitions are there, without a majority of their replicas: the last writes may be missing/,
    );
    t.regex(text, /memdb restore --from left/);
    t.is((await runMemDb(t, ['salvage', '--from', left, '--to', 'left'], here)).code, 1, 'a backup is not replaced');

    const other = temporaryDirectory(t);
    const there = { directory: other };
    const fresh = await startDev(t, other);
    const restored = await runMemDb(t, ['restore', '--from', join(directory, 'left')], there);
    t.is(restored.code, 0, restored.stderr);
    t.regex(restored.stderr, /the last writes may be missing/);
    t.regex(restored.stdout.toString(), new RegExp(`^${KEYS - 1} keys and 1 counter restored`));
    for (const key of [1, KEYS - 1]) {
      t.is((await runMemDb(t, ['get', `k${key}`], there)).stdout.toString(), `v${key}`);
    }
    t.is((await runMemDb(t, ['get', 'k0'], there)).code, 3);
    t.is((await runMemDb(t, ['counter', 'get', 'hits'], there)).stdout.toString(), '7\n');
    t.is(await stopDev(fresh), 0);
  },
);
