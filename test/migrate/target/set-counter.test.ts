import type { Client } from '@memdb/client';
import test from 'ava';
import { setCounter } from '../../../src/migrate/target/set-counter.js';

/** A cluster with one counter and an add in flight from an earlier run. The next add decides that one first. */
function clusterWith(value: bigint, inFlight: bigint) {
  const cluster = { value, underWay: inFlight };
  const counter = () => ({
    parts: async () => [{ value: cluster.value }],
    add: async (amount: bigint) => {
      cluster.value += cluster.underWay + amount;
      cluster.underWay = 0n;
      return cluster.value;
    },
  });
  return { cluster, client: { counter } as unknown as Client };
}

const name = Buffer.from('hits');

test('setting a counter does not count an addition from an interrupted earlier attempt twice', async (t) => {
  const { client, cluster } = clusterWith(0n, 42n);
  t.is(await setCounter(client, name, 42n, false, 1000), 'same');
  t.is(cluster.value, 42n);
});

test('setCounter reaches the target from any value, or keeps an existing value if asked to', async (t) => {
  for (const held of [0n, 7n, -7n, 100n]) {
    const { client, cluster } = clusterWith(held, 3n);
    t.is(await setCounter(client, name, 42n, false, 1000), 'written');
    t.is(cluster.value, 42n);
  }
  const { client, cluster } = clusterWith(0n, 42n);
  t.is(await setCounter(client, name, 50n, true, 1000), 'kept');
  t.is(cluster.value, 42n);
});
