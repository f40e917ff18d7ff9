import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

test('a node begins only 2 MiB of a burst of writes, and the rest when those are answered', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const connections: string[] = [];
  for (let at = 0; at < 40; at++) {
    connections.push(stage.connect('n1'));
    await stage.call(connections[at], ['SET', 'warm', '']);
  }
  const disks = cluster.names.map((name) => world.disk(name).behaviour);
  for (const disk of disks) disk.isHung = true;
  const value = 'v'.repeat(128 * 1024);
  const replies = connections.map((connection, at) => stage.send(connection, [['SET', `k${at}`, value]]));
  await world.play(world.nowMs + 200);
  t.is(cluster.node('n1').replication?.pending, 16);
  for (const disk of disks) disk.isHung = false;
  await stage.until(() => replies.every(({ length }) => length === 1));
  t.deepEqual([...new Set(replies.flat())], ['+OK\r\n']);
});
