import test from 'ava';
import type { Store } from '../../../src/storage/store.js';
import { pass, proposerOf, withClient } from '../../client/support/client-stage.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';
import type { Words } from '../../redis/support/raw-redis.js';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const storeOf = (stage: RedisStage, node: string): Store => stage.cluster.node(node).store as Store;

test('the expired keys of an idle atomic database are removed, also after its proposer has died', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const sets = numbers(200).map((at): Words => ['SET', `key:${at}`, 'v'.repeat(1000), 'PX', '2000']);
  await stage.call('n1', ['SELECT', '16'], ['SET', 'kept', '1'], ...sets);
  stage.cluster.crash('n1');

  await stage.world.play(stage.world.nowMs + 8000);

  const [{ keys, bytes }] = stage.cluster.node('n2').atomicDatabases;
  t.true(keys === 1 && bytes < 1000, `${keys} keys in ${bytes} bytes`);
});

test('a busy hash logs a page and a root for each write, and gets its checkpoint when it rests', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const set = (at: number): Words => ['HSET', 'hash', `field:${at * 37}`, 'new'];
  await stage.call('n1', ['HSET', 'hash', ...numbers(4000).flatMap((at) => [`field:${at}`, 'v'.repeat(30)])]);
  for (const at of numbers(3)) await stage.call('n1', set(at));
  const before = storeOf(stage, 'n1').lastLsn;

  for (const at of numbers(100)) await stage.call('n1', set(at));
  const busy = storeOf(stage, 'n1').lastLsn;
  await stage.world.play(stage.world.nowMs + 3000);

  t.true(busy - before < 260, `${busy - before} records`);
  t.true(storeOf(stage, 'n1').lastLsn - busy > 50);
  t.is(storeOf(stage, 'n1').openKeyBytes, 0);
  stage.cluster.crash('n1');
  t.deepEqual(await stage.call('n2', ['HGET', 'hash', 'field:3663'], ['HLEN', 'hash']), ['$3\r\nnew\r\n', ':4000\r\n']);
});

test('the expired keys of an idle space are removed by a proposer that has restarted, and has had a bad link', (t) =>
  withClient({}, async (db, cluster) => {
    const { world } = cluster;
    await db.space('acme').set('brief', 'v', { ttlMs: 8000 });
    const expiresMs = world.nowMs + 8000;
    const proposer = await proposerOf(db, cluster, 'acme');
    const others = cluster.names.filter((name) => name !== proposer);
    await pass(cluster, 100);
    cluster.crash(proposer);
    cluster.start([proposer]);
    await pass(cluster, 2000);
    for (const other of others) world.cut(proposer, other);
    await pass(cluster, 4000);
    world.heal();
    const { census } = cluster.node(others[0]).store as Store;
    const expiring = () => [...census.expiringCollections.due(Number.MAX_SAFE_INTEGER, 10)];
    t.deepEqual(expiring(), ['acme']);

    await pass(cluster, expiresMs + 2000 - world.nowMs);

    t.deepEqual(expiring(), []);
  }));
