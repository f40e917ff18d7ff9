import type { Client } from '@memdb/client';
import test from 'ava';
import { setSum } from '../../../src/migrate/target/set-counter.js';

/** A cluster with one counter, and a serial add in flight from an earlier run. The next serial add decides that one first. */
function clusterWith(held: { value: bigint; serial: bigint }, inFlight: bigint) {
  const sum = { ...held };
  let underWay = inFlight;
  const counter = () => ({
    parts: async () => [{ value: sum.value }],
    add: async (amount: bigint, { consistency }: { consistency: string }) => {
      const serial = consistency === 'serial' ? underWay + amount : undefined;
      sum.value += serial ?? amount;
      sum.serial += serial ?? 0n;
      if (serial !== undefined) underWay = 0n;
    },
  });
  return { sum, options: { client: { counter } as unknown as Client, timeoutMs: 1000 } };
}

test('a sum is reached from any other, and an add of an interrupted run does not count twice', async (t) => {
  for (const value of [0n, 7n, -7n, 100n])
    for (const inFlight of [0n, 42n])
      for (const serial of [undefined, 5n, 42n]) {
        const held = { value, serial: value === 7n ? 3n : 0n };
        const { sum, options } = clusterWith(held, inFlight);
        await setSum(options, Buffer.from('hits'), 0, held, { value: 42n, serial });
        t.deepEqual(sum, { value: 42n, serial: serial ?? held.serial + 42n - value });
      }
});
