import { countKeys, keysOfNode } from '@memdb/clustermanager/parts/cluster/key-counts.js';
import type { NodeStatus } from '@memdb/clustermanager/parts/cluster/node-report.js';
import test from 'ava';

const JOBS = { database: 16, keys: 500, bytes: 9000, replicas: [1, 2, 3], isRestoring: false, version: 7 };

/** One of four nodes, each with three quarters of 400 keys in database 0. Three have one key in database 3, and `JOBS`. */
function statusOf(node: number): NodeStatus {
  const has = node <= 3 ? 1 : 0;
  const databases = [400, 0, 0, has].map((keys) => ({ keys }));
  const status = { storage: { keys: 300 + 2 * has }, keyspace: { databases }, atomicDatabases: has ? [JOBS] : [] };
  return status as unknown as NodeStatus;
}

test('the keys of a cluster and of a node include those in atomic databases, and each database with keys is listed', (t) => {
  for (const live of [
    [1, 2, 3, 4],
    [2, 3, 4],
  ]) {
    const { keys, databases } = countKeys(
      live.map((node) => ({ status: statusOf(node), share: 0.25 })),
      3,
    );
    t.is(keys, 901);
    t.deepEqual(databases, [
      { database: 0, keys: 400 },
      { database: 3, keys: 1 },
      { database: 16, keys: 500 },
    ]);
  }
  t.deepEqual([1, 4].map(statusOf).map(keysOfNode), [801, 300]);
  t.deepEqual(countKeys([], 3), { keys: 0, databases: [], atomicDatabases: [] });
});
