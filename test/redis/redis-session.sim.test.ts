import test from 'ava';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { OK, PEEK, SWAP } from '../harness/simulator/checks/redis-model.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SimReconfiguration } from '../harness/simulator/world/sim-reconfiguration.js';

const NIL = '$-1\r\n';
const MiB = 2 ** 20;

test('forwarded reads and Paxos commands fail over from a frozen replica within a second', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const [plain, serial] = ['plain', 'serial'].map((prefix) => {
    return keyWithReplicas(cluster, (owners) => owners[0] === 'n4' && !owners.includes('n1'), prefix).key;
  });
  const shared = keyWithReplicas(cluster, (owners) => owners[0] === 'n4' && owners.includes('n1'), 'shared').key;
  await stage.call('n1', ['SET', plain, 'value'], ['INCR', serial], ['INCR', shared]);
  world.pause('n4');
  const frozenMs = world.nowMs;
  const replies = await stage.call('n1', ['GET', plain], ['INCR', serial], ['INCR', shared], ['INCR', serial]);
  t.deepEqual(replies, ['$5\r\nvalue\r\n', ':2\r\n', ':2\r\n', ':3\r\n']);
  t.true(world.nowMs - frozenMs < 1000, `${world.nowMs - frozenMs} ms`);
  world.resume('n4');
  await world.play(world.nowMs + 1000);
  t.deepEqual(await stage.call('n1', ['GET', serial], ['GET', shared]), ['$1\r\n3\r\n', '$1\r\n2\r\n']);
});

test('a lock does not expire early at a node that was partitioned', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const { key } = keyWithReplicas(cluster, ([first]) => first === 'n1');
  await world.play(world.nowMs + 2000);
  const endMs = world.nowMs + 5500;
  t.deepEqual(await stage.call('n2', ['SET', key, 'holder', 'NX', 'PX', '5500']), [OK]);
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  await world.play(world.nowMs + 3300);
  world.heal();
  while ((await stage.call('n1', ['SET', key, 'rival', 'NX']))[0] !== OK) await world.play(world.nowMs + 20);
  t.true(world.nowMs >= endMs && world.nowMs < endMs + 100, `${world.nowMs - endMs} ms after the end`);
  t.false(cluster.ports('n1').telemetry.lines.some(({ event }) => event === 'clock-wrong'));
});

test('a read sees the preceding write while its partition moves and the local disk is slow', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const change = new SimReconfiguration(cluster);
  change.begin('n1', [change.leaveOf('n4')], cluster.names);
  Object.assign(world.disk('n1').behaviour, { syncMsMin: 100, syncMsMax: 100 });
  for (let index = 0; index < 8; index++) {
    const { key } = keyWithReplicas(cluster, (owners) => owners[0] === 'n1' && owners.includes('n4'), `${index}`);
    t.deepEqual(await stage.call(`n${1 + (index % 4)}`, ['SET', key, 'v'], ['GET', key]), [OK, '$1\r\nv\r\n']);
  }
});

test('a GETDEL of an absent key stays before a pipelined INCR when Paxos retries in a new epoch', async (t) => {
  const stage = new RedisStage({ nodes: 4 });
  const { world, cluster } = stage;
  const change = new SimReconfiguration(cluster);
  const hashed = keyWithReplicas(cluster, ([first]) => first === 'n4');
  change.begin('n1', [change.leaveOf('n4')], cluster.names);
  change.awaitComplete(cluster.names);
  const replies = stage.send('n4', [
    ['GETDEL', hashed.key],
    ['INCR', hashed.key],
  ]);
  await stage.until(() => stage.valueAt('n1', hashed) === '1');
  // No answer reaches n4 before it has learnt that it is no longer a replica.
  for (const name of ['n1', 'n2', 'n3']) world.cut(name, 'n4', { oneWay: true });
  change.commit('n1', ['n1', 'n2', 'n3']);
  for (const name of ['n1', 'n2', 'n3']) world.reset(name, 'n4');
  world.heal();
  await stage.until(() => replies.length === 2);
  t.deepEqual([...replies, ...(await stage.call('n1', ['GET', hashed.key]))], [NIL, ':1\r\n', '$1\r\n1\r\n']);
});

test('a GETDEL whose reply is lost in a crash is not reapplied after the INCR pipelined behind it', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const hashed = keyWithReplicas(cluster, ([first]) => first === 'n3');
  // This makes n3 the key's proposer.
  await stage.call('n3', ['SET', hashed.key, 'v', 'NX'], ['DEL', hashed.key]);
  await world.play(world.nowMs + 50);
  const replies = stage.send('n1', [
    ['GETDEL', hashed.key],
    ['INCR', hashed.key],
  ]);
  await stage.until(() => stage.valueAt('n1', hashed) === '1');
  cluster.crash('n3');
  await stage.until(() => replies.length === 2);
  t.regex(replies[0] ?? '', /^-TRYAGAIN not applied/);
  t.is(replies[1], ':1\r\n');
  await world.play(world.nowMs + 100);
  t.deepEqual(await stage.call('n1', ['GET', hashed.key]), ['$1\r\n1\r\n']);
});

test('WATCH of an absent key notices a set and a delete, even after the tombstone was purged', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  t.deepEqual(await stage.call('n1', ['WATCH', 'key']), [OK]);
  await stage.call('n2', ['SET', 'key', 'v', 'NX'], ['DEL', 'key']);
  const isPurged = () => cluster.names.every((name) => cluster.node(name).store?.serial.keys === 0);
  t.true(world.runUntil(isPurged, world.nowMs + 60_000));
  t.deepEqual(await stage.call('n3', ['WATCH', 'key']), [OK]);
  t.is((await stage.call('n1', ['MULTI'], ['SET', 'key', 'late'], ['EXEC']))[2], '*-1\r\n');
  t.is((await stage.call('n3', ['MULTI'], ['SET', 'key', 'new'], ['EXEC']))[2], `*1\r\n${OK}`);
});

test('WATCH in an atomic database notices writes, even after the database was emptied and purged', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  await stage.call('n2', ['SELECT', '16'], ['SET', 'present', 'v']);
  await stage.call('n1', ['SELECT', '16'], ['WATCH', 'absent']);
  await stage.call('n3', ['SELECT', '16'], ['WATCH', 'present']);
  await stage.call('n2', ['SET', 'absent', 'v'], ['DEL', 'absent', 'present']);
  const isPurged = () => cluster.names.every((name) => cluster.node(name).store?.serial.keys === 0);
  t.true(world.runUntil(isPurged, world.nowMs + 300_000));
  await stage.call('n2', ['SET', 'present', 'v'], ['WATCH', 'absent']);
  for (const node of ['n1', 'n3']) t.is((await stage.call(node, ['MULTI'], ['INCR', 'n'], ['EXEC']))[2], '*-1\r\n');
  t.is((await stage.call('n2', ['MULTI'], ['INCR', 'n'], ['EXEC']))[2], '*1\r\n:1\r\n');
});

test('a script always sees the write of the previous script on its connection', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  for (let step = 0; step < 40; step++) {
    stage.send('n1', [['EVAL', SWAP, '1', `key-${step}`, 'v']]);
    await stage.world.play(stage.world.nowMs + step / 3);
    t.deepEqual(await stage.call('n1', ['EVAL', PEEK, '1', `key-${step}`]), ['$1\r\nv\r\n']);
  }
});

test('a script does not begin while an earlier read of its connection is unanswered', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  await stage.call('n1', ['SET', 'key', 'before']);
  for (const name of ['n2', 'n3']) world.pause(name);
  const replies = stage.send('n1', [
    ['GET', 'key'],
    ['EVAL', SWAP, '1', 'key', 'after'],
  ]);
  await world.play(world.nowMs + 20);
  t.is(cluster.node('n1').replication?.batchReads.pending, 1);
  for (const name of ['n2', 'n3']) world.resume(name);
  await stage.until(() => replies.length === 2);
  t.deepEqual(replies, ['$6\r\nbefore\r\n', '$6\r\nbefore\r\n']);
});

for (const nodes of [1, 3]) {
  test(`writes wait for eviction to free memory, on ${nodes} nodes`, async (t) => {
    const limits = { memoryBytesMax: 4 * MiB, eviction: 'lru', segmentBytes: MiB / 2, valueBytesMax: 65_536 } as const;
    const stage = new RedisStage({ nodes, replicationFactor: nodes, durability: 'none', ...limits });
    const value = 'x'.repeat(32_768);
    const replies = new Set<string | undefined>();
    for (let at = 0; at < 400; at += 20) {
      const commands = Array.from({ length: 20 }, (_, index) => ['SET', `key-${at + index}`, value]);
      for (const reply of await stage.call('n1', ...commands, ['SET', `lock-${at}`, 'held', 'NX'])) replies.add(reply);
    }
    t.deepEqual([...replies], [OK]);
  });
}

test('a write gets OOM at once when nothing can be evicted', async (t) => {
  const limits = { memoryBytesMax: 2 * MiB, eviction: 'lru', segmentBytes: MiB / 2, valueBytesMax: 65_536 } as const;
  const stage = new RedisStage({ nodes: 1, replicationFactor: 1, ...limits });
  for (let index = 0; ; index++) {
    const beganMs = stage.world.nowMs;
    const [reply] = await stage.call('n1', ['SET', `lock-${index}`, 'x'.repeat(32_768), 'NX']);
    if (reply === OK) continue;
    t.regex(reply ?? '', /^-OOM /);
    t.true(stage.world.nowMs - beganMs < 10);
    break;
  }
});
