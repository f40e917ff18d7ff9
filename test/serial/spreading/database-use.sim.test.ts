import test from 'ava';
import type { DatabaseUse } from '../../../src/serial/spreading/database-use.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

test('a proposer counts each command of pipelines and transactions, and a database is busy only while they come', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const use = cluster.node('n1').replication?.serial.coordinator.databaseUse as DatabaseUse;
  await stage.call('n1', ['SELECT', '16'], ['SET', 'a', '1']);
  await stage.call('n2', ['SELECT', '16']);
  await world.play(world.nowMs + 3000);
  t.is(use.busySince(16), 0);
  for (let count = 0; count < 20; count++) {
    stage.send('n1', [['INCR', 'a'], ['GET', 'a'], ['MULTI'], ['INCR', 'b'], ['INCR', 'c'], ['EXEC']]);
    stage.send('n2', [['GET', 'a']]);
    await world.play(world.nowMs + 250);
  }
  t.true(Math.abs(use.commandsPerSecond(16) - 20) < 2, `${use.commandsPerSecond(16)}`);
  t.not(use.busySince(16), 0);
  t.is(use.busySince(17), 0);
  await world.play(world.nowMs + 7000);
  t.deepEqual([use.commandsPerSecond(16), use.busySince(16)], [0, 0]);
});
