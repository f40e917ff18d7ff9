import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

for (const [command, kind] of [
  ['GET', 'batchReads'],
  ['EXISTS', 'reads'],
] as const)
  test(`each replica is asked by the reads of one other (${command})`, async (t) => {
    const stage = new RedisStage({ nodes: 3, hasOneOrder: true });
    const { cluster, world } = stage;
    world.run(world.nowMs + 500);
    const asked: number[] = [];
    for (const name of cluster.names) {
      const reads = cluster.node(name).replication?.[kind] ?? t.fail();
      const onReply = reads.onReply.bind(reads);
      reads.onReply = (link, ...reply) => {
        asked.push(link.number);
        onReply(link, ...reply);
      };
    }
    for (const name of cluster.names) await stage.call(name, [command, 'key']);
    t.deepEqual(asked.sort(), [1, 2, 3]);
  });
