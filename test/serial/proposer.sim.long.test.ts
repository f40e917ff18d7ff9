import test from 'ava';
import { OK } from '../harness/simulator/checks/redis-model.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const NIL = '$-1\r\n';
const MiB = 2 ** 20;
const CACHE = { nodes: 3, partitions: 4, durability: 'none', segmentBytes: MiB / 4, valueBytesMax: 65_536 } as const;

function sumOf({ cluster }: RedisStage, metric: string): number {
  return cluster.names.reduce((sum, name) => sum + (cluster.ports(name).telemetry.metric(metric) ?? 0), 0);
}

function heldBy(stage: RedisStage): number {
  return ['keys', 'tombstones', 'serial_keys'].reduce((sum, metric) => sum + sumOf(stage, metric), 0);
}

const many = (count: number, command: (at: number) => string[]) =>
  Array.from({ length: count }, (_, at) => command(at));
const wait = ({ world }: RedisStage, ms: number) => world.play(world.nowMs + ms);

test('the first write of a key takes one Paxos round at any node, and so does each later write', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  for (const name of stage.cluster.names) await stage.call(name, ['SET', `lease of ${name}`, '']);
  await wait(stage, 500);
  for (const name of stage.cluster.names) {
    for (const count of [1, 2, 3]) {
      const before = sumOf(stage, 'serial_rounds_total');
      t.deepEqual(await stage.call(name, ['INCR', `key of ${name}`]), [`:${count}\r\n`]);
      t.is(sumOf(stage, 'serial_rounds_total') - before, 1);
    }
  }
});

test('short-lived keys, Paxos-managed or not, are garbage-collected even while their partition stays busy', async (t) => {
  for (const option of [['NX'], []]) {
    const stage = new RedisStage({ nodes: 3, partitions: 1 });
    for (let step = 0; step < 240; step++) {
      stage.send(`n${1 + (step % 3)}`, [['SET', `key-${step}`, 'v', 'PX', '1000', ...option]]);
      await wait(stage, 50);
    }
    t.true(sumOf(stage, 'audit_purged_total') > 3 * 140);
    await wait(stage, 6000);
    t.is(heldBy(stage), 0);
  }
});

test('the "lru" policy evicts no Paxos keys, and its out-of-memory error names the policy that does', async (t) => {
  const stage = new RedisStage({ ...CACHE, entriesMax: 20, eviction: 'lru' });
  const replies = [];
  for (const command of many(600, (at) => ['SET', `lock-${at}`, 'held', 'NX']))
    replies.push(...(await stage.call('n1', command)));
  t.regex(replies.at(-1) ?? '', /^-OOM .*"allkeys-lru"/);
  const taken = replies.filter((reply) => reply === OK).length;
  await wait(stage, 3000);
  t.deepEqual(await stage.call('n2', ...many(taken, (at) => ['EXISTS', `lock-${at}`])), Array(taken).fill(':1\r\n'));
});

test('"allkeys-lru" evicts the serial keys that were used least, on all replicas', async (t) => {
  const stage = new RedisStage({ ...CACHE, entriesMax: 40, eviction: 'allkeys-lru' });
  for (let at = 0; at < 200; at++) {
    t.deepEqual(await stage.call(`n${1 + (at % 3)}`, ['SET', `lock-${at}`, 'held', 'NX']), [OK]);
    await wait(stage, 10);
  }
  await wait(stage, 1000);
  t.deepEqual(await stage.call('n1', ['GET', 'lock-0'], ['GET', 'lock-199']), [NIL, '$4\r\nheld\r\n']);
  const counts = stage.cluster.names.map((name) => stage.cluster.node(name).store?.keys ?? 0);
  t.true(
    counts.every((count) => count === counts[0] && count > 20 && count <= 40),
    `${counts}`,
  );
});

test('expired values are freed before any live key is evicted', async (t) => {
  const stage = new RedisStage({ ...CACHE, memoryBytesMax: 4 * MiB, eviction: 'lru' });
  await stage.call('n1', ...many(20, (at) => ['SET', `page-${at}`, 'x'.repeat(20_000)]));
  const replies = new Set();
  for (let at = 0; at < 400; at++) {
    const option = at % 2 === 0 ? ['NX'] : [];
    replies.add((await stage.call('n2', ['SET', `brief-${at}`, 'x'.repeat(30_000), 'PX', '100', ...option]))[0]);
    await wait(stage, 20);
  }
  t.deepEqual([...replies], [OK]);
  t.is(sumOf(stage, 'evictions_total'), 0);
  t.deepEqual(await stage.call('n3', ...many(20, (at) => ['EXISTS', `page-${at}`])), Array(20).fill(':1\r\n'));
});
