import { countFolders } from '@memdb/clustermanager/parts/cluster/folder-counts.js';
import { byteText, textBytes } from '@memdb/protocol';
import test from 'ava';

const SIZES = { 'a:': 3, 'b:': 996, 'c:': 5, 'd:': 1000, 'e:': 1001, 'f:': 0, 'g:': 1 };
const NAMES = Object.entries(SIZES).flatMap(([folder, size]) => [
  folder.slice(0, 1),
  ...Array.from({ length: size }, (_, at) => `${folder}${10_000 + at}`),
]);

/** Counts the folders in reverse order, on a clock on which each range takes `rangeMs`. */
async function count(rangeMs: number) {
  let ranges = 0;
  async function* rangeBytes({ start, end, limit }: { start: Uint8Array; end: Uint8Array; limit: number }) {
    ranges++;
    for (const name of NAMES.filter((one) => one >= byteText(start) && one < byteText(end)).slice(0, limit))
      yield { key: textBytes(name), collection: /^c:1000[01]/.test(name) ? 'space' : undefined };
  }
  const world = { monotonicMs: () => ranges * rangeMs };
  const counts = await countFolders({ rangeBytes } as never, new Uint8Array(0), Object.keys(SIZES).reverse(), world);
  return { counts: Object.fromEntries(counts), ranges };
}

test('the folders of a level are counted exactly up to a thousand keys, several by one range', async (t) => {
  const exact = Object.fromEntries(Object.entries(SIZES).map(([folder, keys]) => [folder, { keys }]));
  t.deepEqual(await count(0), {
    counts: { ...exact, 'c:': { keys: 5, spaces: 2 }, 'e:': { keys: 1000, hasMoreKeys: true } },
    ranges: 5,
  });
});

test('folders for which no time is left get no count', async (t) => {
  t.deepEqual(await count(1000), { counts: { 'a:': { keys: 3 }, 'b:': { keys: 996 } }, ranges: 1 });
});
