import test from 'ava';
import { pass, withClient } from '../client/support/client-stage.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';

test('a node that wakes from a long pause keeps its Redis connections while it restores its links', (t) =>
  withClient({ redis: true }, async (_, cluster) => {
    const { world, names } = cluster;
    const connection = new RedisConnection(world.createPorts('app'), names[0]);
    await connection.settled;
    world.pause(names[0]);
    await pass(cluster, 10_000);
    for (const other of names.slice(1)) world.cut(names[0], other);
    for (const other of names.slice(1)) world.reset(names[0], other);
    world.resume(names[0]);
    await pass(cluster, 500);
    world.heal();
    await pass(cluster, 5000);
    t.false(connection.isClosed);
  }));
