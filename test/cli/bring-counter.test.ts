import type { Client } from '@memdb/client';
import test from 'ava';
import { bringCounter } from '../../src/cli/exchange/bring-counter.js';

/** A cluster with one counter, to which an add of an earlier run is under way: the next add has it decided first. */
function clusterWith(value: bigint, inFlight: bigint) {
  const cluster = { value, underWay: inFlight };
  const counter = () => ({
    get: async () => cluster.value,
    add: async (amount: bigint) => {
      cluster.value += cluster.underWay + amount;
      cluster.underWay = 0n;
      return cluster.value;
    },
  });
  return { cluster, client: { counter } as unknown as Client };
}

const name = Buffer.from('hits');

test('an add of a run that was cut does not count twice', async (t) => {
  const { client, cluster } = clusterWith(0n, 42n);
  t.is(await bringCounter(client, name, 42n, false, 1000), 'same');
  t.is(cluster.value, 42n);
});

test('a counter is brought to its value from any other, or kept', async (t) => {
  for (const held of [0n, 7n, -7n, 100n]) {
    const { client, cluster } = clusterWith(held, 3n);
    t.is(await bringCounter(client, name, 42n, false, 1000), 'written');
    t.is(cluster.value, 42n);
  }
  const { client, cluster } = clusterWith(0n, 42n);
  t.is(await bringCounter(client, name, 50n, true, 1000), 'kept');
  t.is(cluster.value, 42n);
});
