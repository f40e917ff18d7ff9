import test from 'ava';
import { simulateAtomicClocks } from '../harness/simulator/scenarios/atomic-clocks.js';
import { simulateRoundlessReads } from '../harness/simulator/scenarios/roundless-reads.js';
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

test('a long script logs what it writes, and leaves the journal of the others alone', async (t) => {
  const stage = new RedisStage({ nodes: 1, hasUsualFuel: true });
  const metric = (name: string): number => stage.cluster.ports('n1').telemetry.metric(name) ?? 0;
  const pairs = (from: number) => Array.from({ length: 100 }, (_, at) => [`key:${from + at}`, 'v'.repeat(100)]).flat();
  await stage.call('n1', ['SELECT', '16']);
  for (let from = 0; from < 2000; from += 100) await stage.call('n1', ['MSET', ...pairs(from)]);
  const [logged, replays] = [metric('log_written_bytes_total'), metric('journal_replays_total')];
  const script = "local n = 0 for i = 1, 3e6 do n = n + i % 7 end return redis.call('INCR', 'x')";
  t.deepEqual(await stage.call('n1', ['EVAL', script, '0'], ['EXISTS', 'key:1999']), [':1\r\n', ':1\r\n']);
  t.true(logged > 0);
  t.true(metric('log_written_bytes_total') - logged < 5000, `${metric('log_written_bytes_total') - logged}`);
  t.is(metric('journal_replays_total'), replays);
});
