import type { Client } from '@memdb/client';
import test from 'ava';
import { setSum } from '../../../src/migrate/target/set-counter.js';

test('a sum is reached from any other, and an add of an interrupted run does not count twice', async (t) => {
  for (const held of [0n, 7n, -7n, 100n])
    for (const inFlight of [0n, 42n]) {
      let [value, underWay] = [held, inFlight];
      // The next add decides the one in flight first.
      const add = async (amount: bigint) => {
        value += underWay + amount;
        underWay = 0n;
      };
      const client = { counter: () => ({ parts: async () => [{ value }], add }) } as unknown as Client;
      await setSum({ client, timeoutMs: 1000 }, Buffer.from('hits'), 0, held, 42n);
      t.is(value, 42n);
    }
});
