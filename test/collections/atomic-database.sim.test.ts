import test from 'ava';
import { simulateAtomicClocks } from '../harness/simulator/run/simulate-atomic-clocks.js';
import { simulateRoundlessReads } from '../harness/simulator/run/simulate-roundless-reads.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import type { Words } from '../redis/support/raw-redis.js';

test('wrong clocks neither bring back an expired key of an atomic database, nor expire one early', async (t) => {
  t.deepEqual((await simulateAtomicClocks({ seed: 1 })).broken, []);
});

test('when the proposer of an atomic database dies, the operations that it had go to one successor', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  for (const node of ['n1', 'n2', 'n3']) await stage.call(node, ['SELECT', '16'], ['INCR', 'count']);
  stage.world.pause('n1');
  const replies = ['n2', 'n3'].map((node) => stage.send(node, [['INCR', 'count']]));
  await stage.until(() => replies.flat().length === 2);
  t.deepEqual(replies.flat().sort(), [':4\r\n', ':5\r\n']);
  t.is(['n2', 'n3'].filter((node) => stage.cluster.ports(node).telemetry.metric('serial_rounds_total')).length, 1);
});

test('a read without a round waits for no disk, and shows neither a lost write nor the keys of an outbid proposer', async (t) => {
  t.deepEqual((await simulateRoundlessReads({ seed: 1 })).broken, []);
});

/** The milliseconds that commands take which reach a node that is not the proposer 5 ms apart, while syncs take `syncMs`. */
async function timesBesideSlowDisks(syncMs: number, commands: readonly Words[]): Promise<number[]> {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world, cluster } = stage;
  await stage.call('n1', ['SELECT', '16'], ['MSET', 'read', 'v', 'written', 'v']);
  for (const at of commands.keys()) await stage.call(`n2 ${at}`, ['SELECT', '16'], ['GET', 'read']);
  for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: syncMs, syncMsMax: syncMs });
  const sent: { beganMs: number; replies: unknown[] }[] = [];
  const times: number[] = [];
  await stage.until(() => {
    const at = sent.length;
    if (at < commands.length && world.nowMs >= (sent.at(-1)?.beganMs ?? 0) + 5)
      sent.push({ beganMs: world.nowMs, replies: stage.send(`n2 ${at}`, [commands[at]]) });
    for (const [index, { beganMs, replies }] of sent.entries())
      if (replies.length !== 0) times[index] ??= world.nowMs - beganMs;
    return Object.keys(times).length === commands.length;
  });
  return times;
}

test('writes that arrive one by one during a slow sync all share the next round', async (t) => {
  const times = await timesBesideSlowDisks(200, new Array(12).fill(['SET', 'written', 'w']));
  t.true(Math.max(...times) < 2.2 * 200, `${times}`);
});

test('beside a round in flight, only the reads of its keys wait for the disk', async (t) => {
  const [, unchanged, absent, changed] = await timesBesideSlowDisks(200, [
    ['SET', 'written', 'w'],
    ['GET', 'read'],
    ['EXISTS', 'absent'],
    ['GET', 'written'],
  ]);
  t.true(unchanged < 20 && absent < 20 && changed > 150, `${[unchanged, absent, changed]}`);
});

test("a write at the proposer does not wait for the check of another connection's read", async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world, cluster } = stage;
  for (const connection of ['n1', 'n1 reader']) await stage.call(connection, ['SELECT', '16'], ['SET', 'read', 'v']);
  for (const node of ['n2', 'n3']) world.pause(node);
  const read = stage.send('n1 reader', [['GET', 'read']]);
  await world.play(world.nowMs + 10);
  const lsn = cluster.node('n1').store?.lastLsn;
  const written = stage.send('n1', [['SET', 'written', 'w']]);
  await world.play(world.nowMs + 10);
  t.deepEqual(read, []);
  t.not(cluster.node('n1').store?.lastLsn, lsn, 'the write has been proposed');
  for (const node of ['n2', 'n3']) world.resume(node);
  await stage.until(() => read.length + written.length === 2);
  t.deepEqual([read, written], [['$1\r\nv\r\n'], ['+OK\r\n']]);
});
