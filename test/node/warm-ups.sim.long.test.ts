import test from 'ava';
import { readinessProblem } from '../../src/node/readiness.js';
import { SteadyClient } from '../harness/simulator/actors/steady-client.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const BYTES = 12_000_000;
const FILL = [
  ['SELECT', '16'],
  ...Array.from({ length: BYTES / 50_000 }, (_, at) => ['SET', `${at}`, 'v'.repeat(50_000)]),
];
const OPTIONS = { hasUsualFuel: true, segmentBytes: 8 * 2 ** 20 };

test('a new replica copies an atomic database at transfer.rate before its vote is needed', async (t) => {
  const stage = new RedisStage({ ...OPTIONS, nodes: 2, replicationFactor: 1 });
  const { world, cluster } = stage;
  await stage.call('n1', ...FILL);
  cluster.node('n1').reconfigurer?.submit({ kind: 'set', name: 'transfer.rate', value: '4MiB' }, false);
  await world.play(world.nowMs + 2000);
  const beganMs = world.nowMs;
  const client = new SteadyClient(
    world,
    world.createPorts('writer', true),
    { host: 'n1', database: 16, pauseMs: 20 },
    () => [['INCR', 'count']],
  );
  cluster.node('n1').reconfigurer?.submit({ kind: 'replicate', replicationFactor: 2 }, false);
  await stage.until(() => cluster.replicationFactor === 2);
  t.true(world.nowMs - beganMs > 2000);
  t.true(client.longestPauseMs(beganMs, world.nowMs) < 300);
  t.true(cluster.names.some((name) => (cluster.node(name).transfers?.progress().bytesTaken ?? 0) > BYTES));
});

test('a restarted node is ready only with the pages that a dead proposer has written', async (t) => {
  const stage = new RedisStage({ ...OPTIONS, nodes: 3 });
  const { world, cluster } = stage;
  cluster.shutDown('n3');
  await stage.call('n1', ...FILL);
  await world.play(world.nowMs + 2000);
  cluster.crash('n1');
  world.network.link('n2', 'n3').bytesPerMs = 3000;
  cluster.start(['n3']);
  await stage.until(() => readinessProblem(cluster.node('n3')) === undefined);
  t.true((cluster.node('n3').store?.pages.recordBytes ?? 0) > BYTES);
});
