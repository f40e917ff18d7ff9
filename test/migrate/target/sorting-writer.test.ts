import test from 'ava';
import type { KeyEntry, StringEntry } from '../../../src/migrate/entry.js';
import { CollectionError } from '../../../src/migrate/target/key-commands.js';
import { SortingWriter } from '../../../src/migrate/target/sorting-writer.js';
import type { WriteOptions } from '../../../src/migrate/target/write-options.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';

/** A writer to a store that refuses the key "bad". */
function writerToList() {
  const [stored, refused]: [KeyEntry[], string[]] = [[], []];
  const write = async (items: readonly KeyEntry[]) =>
    items.map((item) => (`${item.key}` === 'bad' ? new CollectionError('no') : void stored.push(item)));
  const options = { keepsExisting: false, onRefused: (place: string) => void refused.push(place) };
  const store = { batchItems: 16, batchesInFlight: 2, exist: async () => [], write };
  return {
    writer: new SortingWriter(store, { ...options, nowMs: () => 0 } as unknown as WriteOptions),
    stored,
    refused,
  };
}

const stringOf = (key: string, value = ''): StringEntry => ({
  kind: 'key',
  key: Buffer.from(key, 'latin1'),
  database: 16,
  value: Buffer.from(value),
  expiresAtMs: undefined,
});

test('strings in random order reach an atomic database in a few sorted runs', async (t) => {
  const { writer, stored, refused } = writerToList();
  for (let at = 0; at < 10_000; at++)
    await writer.add(stringOf(at === 5000 ? 'bad' : `${(at * 7919) % 10_000}`), `línea ${at}`);
  await writer.flush();
  const descents = stored.filter(({ key }, at) => at > 64 && Buffer.compare(key, stored[at - 1].key) < 0);
  t.deepEqual([stored.length, descents.length, refused], [9999, 4, ['línea 5000']]);
});

test('sorted runs leave each key with its last value and expiry, also among long values', async (t) => {
  const random = new SimRandom(1);
  const { writer, stored } = writerToList();
  const byKey = (all: readonly KeyEntry[]) =>
    Object.fromEntries(all.map((entry) => [Buffer.from(entry.key).toString('hex'), entry]));
  const given: StringEntry[] = [];
  for (let at = 0; at < 6000; at++) {
    const entry = {
      ...stringOf(`\xff\0${random.below(500)}`, `${at}`.repeat(random.chance(0.004) ? 3000 : random.below(90))),
      ...random.pick([{}, { expiresAtMs: at }, { expiresAtMs: 2 ** 45 + 0.5, isRelative: true as const }]),
    };
    given.push(entry);
    await writer.add(entry, '');
    if (entry.value.length < 3000 && at % 1000 !== 999) continue;
    await writer.settle(entry.key);
    t.deepEqual(
      stored.findLast(({ key }) => Buffer.compare(key, entry.key) === 0),
      entry,
    );
  }
  await writer.flush();
  t.deepEqual(byKey(stored), byKey(given));
});
