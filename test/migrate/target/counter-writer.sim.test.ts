import test from 'ava';
import { CounterWriter } from '../../../src/migrate/target/counter-writer.js';
import { withClient } from '../../client/support/client-stage.js';

test('a repeated copy changes no counter that has its sum, and keeps one that has moved on', (t) =>
  withClient({}, async (client) => {
    const copy = async (keepsExisting: boolean) => {
      const onRefused = (_: string, reason: string) => t.fail(reason);
      const writer = new CounterWriter({ client, timeoutMs: 1000, keepsExisting, isWhole: true, onRefused });
      await writer.add({ name: Buffer.from('hits'), sums: new Map([[0, 42n]]) }, 'line 1');
      await writer.flush();
      return { ...writer.counts, value: await client.counter('hits').get() };
    };
    t.deepEqual(await copy(false), { written: 1, same: 0, differing: 0, value: 42n });
    t.deepEqual(await copy(false), { written: 0, same: 1, differing: 0, value: 42n });
    await client.counter('hits').add(1n);
    t.deepEqual(await copy(true), { written: 0, same: 0, differing: 1, value: 43n });
  }));
