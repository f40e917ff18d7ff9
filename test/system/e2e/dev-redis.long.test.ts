import { once } from 'node:events';
import { createServer } from 'node:net';
import test from 'ava';
import { Cluster, Redis } from 'ioredis';
import { startDev, stopDev } from './dev-process.js';
import { freePorts } from './free-ports.js';
import { runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';

async function isServed(url: string): Promise<boolean> {
  const redis = new Redis(url, { lazyConnect: true, retryStrategy: () => null });
  redis.on('error', () => {});
  try {
    await redis.connect();
    return (await redis.set('key', 'value')) === 'OK';
  } catch {
    return false;
  } finally {
    redis.disconnect();
  }
}

test('memdb dev prints the Redis URL, and runs a node without Redis while its Redis port is taken', async (t) => {
  const directory = temporaryDirectory(t);
  const port = await freePorts(t, 4);
  const other = createServer((socket) => socket.destroy()).listen(port + 201, '127.0.0.1');
  t.teardown(() => other.close());
  await once(other, 'listening');
  const dev = await startDev(t, directory, { port });
  await dev.program.printed(new RegExp(`clients of Redis cannot connect to node2: port ${port + 201} is in use\n`));
  const { redisUrl } = dev.cluster();
  const url = redisUrl ?? '';
  t.false(dev.program.stdout.includes(`\n  redis-cli -u ${url}\n`));
  t.true(dev.program.stdout.includes(`\n  redis-cli -u ${url}/16\n`));
  t.is((await runMemDb(t, ['redis-url'], { directory })).stdout.toString(), `${url}/16\n`);
  t.is((await runMemDb(t, ['redis-url', '--atomic'], { directory })).stdout.toString(), `${url}/16\n`);
  await runMemDb(t, ['set', 'outside', 'applications'], { directory });
  t.regex((await runMemDb(t, ['redis-url'], { directory })).stderr, /hold keys outside applications.*--database 0/);
  t.true(url.endsWith(`@127.0.0.1:${port + 200}`));
  const sentinels = (...nodes: number[]) => nodes.map((node) => `127.0.0.1:${port + 299 + node}`);
  t.deepEqual(dev.cluster().sentinel, { name: 'dev', addresses: sentinels(1, 3) });
  const access = JSON.parse(
    (await runMemDb(t, ['redis-url', '--sentinel', '--atomic', '--json'], { directory })).stdout.toString(),
  );
  const viaSentinel = new Redis(access);
  t.is(await viaSentinel.set('key', 'value'), 'OK');
  viaSentinel.disconnect();
  const clusterUrl = `${(await runMemDb(t, ['redis-url', '--cluster'], { directory })).stdout}`.trim();
  t.is(clusterUrl, url.replace(/\d+$/, `${port + 450}`));
  t.true(dev.program.stdout.includes(`\n  redis-cli -c -u ${clusterUrl}\n`));
  const { nodes, password } = JSON.parse(
    `${(await runMemDb(t, ['redis-url', '--cluster', '--json'], { directory })).stdout}`,
  );
  const ofCluster = new Cluster(nodes, { redisOptions: { password } });
  t.deepEqual([nodes.length, await ofCluster.set('key', 'value')], [2, 'OK']);
  ofCluster.disconnect();
  const urlOf = (node: number): string => url.replace(/\d+$/, String(port + 199 + node));
  t.deepEqual(await Promise.all([1, 2, 3].map((node) => isServed(urlOf(node)))), [true, false, true]);

  process.kill(dev.cluster().nodes[1]?.pid ?? 0, 'SIGKILL');
  await dev.program.printed(/node2 died/);
  other.close();
  await once(other, 'close');
  const again = startMemDb(t, ['dev', 'start', '2'], { directory });
  await again.printed(/node2 serves again/);
  // A restarted node advances the clocks of the others beyond their leases.
  t.deepEqual(await Promise.all([1, 2, 3].map((node) => isServed(urlOf(node)))), [true, true, true]);
  const added = startMemDb(t, ['dev', 'add'], { directory });
  await added.printed(/node4 has joined/);
  t.true(await isServed(urlOf(4)));
  t.is(dev.cluster().sentinel?.addresses.at(-1), sentinels(4)[0]);
  t.is(dev.cluster().redisCluster?.at(-1), `127.0.0.1:${port + 453}`);
  t.is(await stopDev(dev), 0);
});
