import test from 'ava';
import { running } from '../cli/simulated-cli.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';

test('a node leaves although its values take nearly half of a segment each', async (t) => {
  const sizes = { segmentBytes: 2 ** 18, valueBytesMax: 120 * 1024, partitions: 4 };
  const { cluster, session, memdb } = running({ nodes: 2, replicationFactor: 1, ...sizes }, false);
  const keys = Array.from({ length: 24 }, (_, at) => `large-${at}`);
  const value = 'x'.repeat(sizes.valueBytesMax);
  for (const key of keys) t.is(session.set('n1', key, value).error, undefined);
  t.is((await memdb('leave', `n2:${SIM_PORT}`, '--yes')).code, 0);
  t.deepEqual(cluster.members, ['n1']);
  t.true(keys.every((key) => session.get('n1', key).value === value));
});
