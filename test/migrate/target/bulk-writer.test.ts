import { setImmediate } from 'node:timers/promises';
import { type Client, MemDbError } from '@memdb/client';
import test from 'ava';
import type { CollectionPart } from '../../../src/migrate/collection-part.js';
import { partsOf } from '../../../src/migrate/collection-part.js';
import { PlainStore } from '../../../src/migrate/target/batch-stores.js';
import { BulkWriter } from '../../../src/migrate/target/bulk-writer.js';
import { ReplyLost } from '../../../src/migrate/target/settled-relay.js';
import type { WriteOptions } from '../../../src/migrate/target/write-options.js';

class SmallBatches extends PlainStore {
  override readonly batchItems: number = 256;
  override readonly batchesInFlight: number = 8;
}

type Line = readonly [key: string, value: string];

/** Writes the lines to a cluster that refuses the value "large", and that carries out later requests sooner. */
async function write(lines: readonly Line[], keepsExisting = false) {
  const stored = new Map<string, string>();
  const refused: string[] = [];
  let requests = 0;
  const client = {
    contains: async (key: Uint8Array) => stored.has(`${Buffer.from(key)}`),
    setMany: async (pairs: readonly (readonly [Uint8Array, Uint8Array])[]) => {
      for (let turns = 10 - ++requests; turns > 0; turns--) await setImmediate();
      return [...pairs]
        .reverse()
        .map(([key, value]) => {
          if (`${Buffer.from(value)}` === 'large') return { error: new MemDbError('value-too-large', 'too large') };
          stored.set(`${Buffer.from(key)}`, `${Buffer.from(value)}`);
          return {};
        })
        .reverse();
    },
  } as unknown as Client;
  const options: WriteOptions = {
    client,
    keepsExisting,
    timeoutMs: 1,
    nowMs: () => 0,
    onRefused: (place) => refused.push(place),
  };
  const writer = new BulkWriter(new SmallBatches(options), options);
  for (const [index, [key, value]] of lines.entries()) {
    await writer.add(
      { kind: 'key', key: Buffer.from(key), value: Buffer.from(value), expiresAtMs: undefined },
      `line ${index + 1}`,
    );
  }
  await writer.flush();
  return { stored: Object.fromEntries(stored), refused, requests, written: writer.written, kept: writer.kept };
}

/** Each key three times in a row, so that some keys span two batches. */
const thrice = Array.from({ length: 1024 }, (_, index): Line => [`k${Math.floor(index / 3)}`, `${index}`]);

test('the bulk writer stores the last of several values for a key, without extra requests', async (t) => {
  const { stored, requests, written } = await write(thrice);
  t.deepEqual(stored, Object.fromEntries(thrice));
  t.deepEqual({ requests, written }, { requests: 4, written: 1024 });
});

test('with keepsExisting, the first value of a key wins', async (t) => {
  const { stored, written, kept } = await write(thrice, true);
  t.deepEqual(stored, Object.fromEntries(thrice.filter((_, index) => index % 3 === 0)));
  t.deepEqual({ written, kept }, { written: 342, kept: 682 });
});

test('if the cluster refuses one of several values for a key, the bulk writer stores another', async (t) => {
  const lines = ['1', '2', 'large'].map((value): Line => ['k', value]);
  const { stored, refused, written } = await write(lines);
  t.deepEqual({ value: stored.k, refused, written }, { value: '2', refused: ['line 3'], written: 2 });
});

test('the bulk writer repeats a batch whose reply was lost, and keeps few elements in flight while they take long', async (t) => {
  let [nowMs, inFlight, most, batches] = [0, 0, 0, 0];
  const write = async (items: readonly CollectionPart[]) => {
    inFlight += 500 * items.length;
    most = Math.max(most, inFlight);
    await setImmediate();
    inFlight -= 500 * items.length;
    nowMs += 2000;
    if (++batches === 3) throw new ReplyLost();
    return [];
  };
  const options = { client: {} as Client, keepsExisting: false, timeoutMs: 10_000, nowMs: () => nowMs };
  const writer = new BulkWriter({ batchItems: 512, batchesInFlight: 8, exist: async () => [], write }, options);
  for (let at = 0; at < 200; at++)
    for (const part of partsOf(
      { key: Buffer.from(`${at}`), type: 'set', expiresAtMs: undefined },
      Array(500).fill(['m']),
    ))
      await writer.add(part, '');
  await writer.flush();
  t.deepEqual([writer.written, most], [200, 5000]);
});
