import test from 'ava';
import { keyWithReplicas, rootKeyOf } from '../../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a reader of an atomic database wakes when a round decides the entry that a crashed proposer had not sent', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const pass = (ms: number): Promise<void> => world.play(world.nowMs + ms);
  const others = ['n1', 'n3'];
  const { bytes } = keyWithReplicas(
    cluster,
    ([first]) => first === 'n2',
    (index) => rootKeyOf(16 + index),
  );
  const select = ['SELECT', `${bytes[3]}`];
  await stage.call('n2', select, ['XADD', 'log', '1-1', 'field', 'seen']);
  await stage.call('n2', ['XADD', 'log', '1-2', 'field', 'seen']);
  await stage.call('n1', select);
  const read = stage.send('n1', [['XREAD', 'BLOCK', '0', 'STREAMS', 'log', '1-2']]);
  await pass(100);

  for (const other of others) world.cut('n2', other, { oneWay: true });
  stage.send('n2', [['XADD', 'log', '1-3', 'field', 'unsent']]);
  await pass(100);
  cluster.crash('n2', { powerLoss: false });
  for (const other of others) world.reset('n2', other);
  world.heal();
  await pass(100);

  // The other replicas answer the reader first, and the streams of the restarted node do not bring them the entry yet.
  for (const other of others) world.network.link('n2', other).detour(10);
  cluster.start(['n2']);
  world.runUntil(() => cluster.node('n2').replication !== undefined, world.nowMs + 10_000);
  const streams = cluster.node('n2').replication?.streams.filter((stream) => stream !== undefined) ?? [];
  for (const stream of streams) stream.flush = () => {};
  await stage.until(() => cluster.names.every((name) => cluster.node(name).notReadyReason() === undefined));
  await pass(100);
  t.deepEqual(read, []);
  // This write changes nothing, but takes a round, whose majority includes the restarted node.
  world.network.link('n1', 'n3').detour(50);
  world.network.link('n3', 'n1').detour(50);
  const replies = stage.send('n2', [select, ['XDEL', 'log', '9-9']]);
  await pass(300);
  for (const stream of streams) Reflect.deleteProperty(stream, 'flush');
  world.heal();
  await stage.until(() => replies.length === 2);
  t.is(replies[1], ':0\r\n');
  await pass(500);
  t.regex(`${read}`, /\nunsent\r/);
});
