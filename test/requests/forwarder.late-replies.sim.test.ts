import {
  clientOperationId,
  databaseKeyPrefix,
  encodeCommands,
  keyHash,
  Namespace,
  Opcode,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import test from 'ava';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** So many operations on one key are forwarded at once. A Redis command behind them waits in its slot. */
const WINDOW_OF_KEY = 384;

test('the late reply to a request that was given up does not answer the one that waits in its slot', (t) => {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes: 4, redis: true });
  cluster.start();
  cluster.awaitReady();
  const key = databaseKeyPrefix(16);
  const hash = keyHash(key, viewOf(key), 0, key.length, cluster.topology?.hashSeed ?? 0);
  const door = cluster.names.find((name) => !cluster.node(name).replication?.sets.ofHash(hash).coordinates) as string;
  const redis = new RedisConnection(world.createPorts('redis'), door, [['SELECT', '16']]);
  const native = new SimSession(cluster).to(door);
  const replies: (string | undefined)[] = [];
  redis.send([['SET', 'n', '7']], (_, reply) => replies.push(reply));
  world.run(world.nowMs + 500);

  for (const name of cluster.names) if (name !== door) world.network.link(name, door).detour(45);
  const codes: (string | undefined)[] = [];
  const value = encodeCommands([['set', 'other', 'v'].map(textBytes)], 2);
  for (let count = 0; count <= WINDOW_OF_KEY; count++) {
    const id = clientOperationId(++native.counter, 1, 2);
    const request = { namespace: Namespace.key, key, ttlMs: 0, id, isRepeated: false, expected: undefined, value };
    native.serial(Opcode.execute, request, ({ error }) => codes.push(error?.code), count === 0 ? 1 : 2000);
  }
  world.runUntil(() => codes.length !== 0, world.nowMs + 1000);
  t.deepEqual(codes, ['timeout']);
  redis.send([['INCR', 'n']], (_, reply) => replies.push(reply));
  world.run(world.nowMs + 2000);
  t.deepEqual(replies, ['+OK\r\n', ':8\r\n']);
  t.deepEqual([...cluster.fatal], []);
});
