import { inParallel } from '@memdb/client/tools';
import { byteText, type CounterParts, textBytes } from '@memdb/protocol';
import { showValue } from '../../terminal/value-text.js';
import { sides } from '../codecs/differences.js';
import type { EntryOrRejection } from '../entry.js';
import { addressOfId, idOf, type KeyAddress } from '../key-address.js';
import { KeyMap } from '../key-map.js';
import { type Contents, ExtraCounts } from '../space-extras.js';
import { COUNTERS_IN_FLIGHT } from '../target/counter-writer.js';
import { surplusKeys } from '../target/held-locks.js';
import { pagesOfDatabase } from '../target/scan-database.js';
import { readCounter } from '../target/set-counter.js';
import { hasEnded } from '../target/space-formats.js';
import { besideStored, keyEntryOf, readWholeKeys } from '../target/whole-keys.js';
import {
  addressOfLine,
  type CompareOptions,
  compareLibrary,
  type Difference,
  differencesOfLine,
} from './compare-keys.js';

type FileOptions = Omit<CompareOptions, 'source'>;

const EQUAL: readonly Difference[] = [];

/**
 * Compares the cluster with what an import of these lines would store. A file does not change, so it looks at each key
 * once. Returns the number of keys, with those in spaces, and of extras.
 */
export async function compareFile(options: FileOptions, lines: AsyncIterable<EntryOrRejection>): Promise<Contents> {
  const { client, selection, timeoutMs, onDifference } = options;
  // Of several lines for one key the last counts, so differences are reported at the end.
  const differences = new KeyMap<readonly Difference[]>();
  const spaceSizes = new KeyMap<number>();
  const extras = new KeyMap<ExtraCounts>();
  let keys = 0;
  const counters = new Map<string, CounterParts>();
  for await (const [line, stored] of besideStored(options, lines)) {
    const address = addressOfLine(line);
    const entry = keyEntryOf(line);
    if (entry !== undefined && hasEnded(entry, options)) continue;
    if (address !== undefined) {
      const isSkipped = 'otherType' in line && options.skipsOtherTypes;
      // The name is copied, so that a difference does not keep a large buffer of the source alive.
      const id = idOf(address);
      const found = isSkipped ? EQUAL : differencesOfLine(addressOfId(id), line, stored);
      const size = entry?.kind === 'space' ? entry.entries.length : 1;
      const before = differences.get(id) === undefined ? 0 : (spaceSizes.get(id) ?? 1);
      if (size !== 1 || before !== 0) spaceSizes.set(id, size);
      differences.set(id, found.length === 0 ? EQUAL : found);
      keys += size - before;
      if (entry?.kind === 'space' && entry.extras.length > 0) extras.set(id, ExtraCounts.of(entry.extras));
      else extras.delete(id);
      options.onProgress(keys);
    } else if ('reason' in line) onDifference(line.place, line.reason, false);
    else if ('entry' in line && line.entry.kind === 'library') await compareLibrary(options, line.entry.code);
    else if ('entry' in line && line.entry.kind === 'counter') {
      const { name, value, expiresAtMs = 0 } = line.entry;
      counters.set(byteText(name), (counters.get(byteText(name)) ?? new Map()).set(expiresAtMs, value));
    }
  }
  for (const [, found] of differences) for (const [subject, text] of found) onDifference(subject, text, false);
  const isInSource = (address: KeyAddress): boolean => differences.get(idOf(address)) !== undefined;
  for await (const address of surplusKeys(options, selection, selection.targets, isInSource)) {
    const { key: space, size } = address;
    if (size === undefined) onDifference(address, 'only in MemDB', false);
    else if (size.jobs + size.receipts + size.indexes > 0) {
      for await (const [, stored] of readWholeKeys(options, [address]))
        for (const [subject, text] of differencesOfLine(address, undefined, stored)) onDifference(subject, text, false);
    } else if (size.keys === 0) onDifference({ space }, 'only in MemDB', false);
    else
      for await (const names of pagesOfDatabase(client, { database: 0, space }, '', timeoutMs))
        for (const key of names) onDifference({ space, key }, 'only in MemDB', false);
  }
  await compareCounters(options, counters);
  const counts = new ExtraCounts();
  for (const [, ofSpace] of extras) counts.add(ofSpace);
  return { keys, jobs: counts.jobs, receipts: counts.receipts, indexes: counts.indexes };
}

async function compareCounters(
  { client, selection, timeoutMs, nowMs, onDifference }: FileOptions,
  saved: ReadonlyMap<string, CounterParts>,
): Promise<void> {
  const names = new Set(saved.keys());
  if (selection.hasAllDatabases && selection.targets.includes(0))
    for await (const name of client.countersBytes({ timeoutMs, prefix: selection.prefix })) names.add(byteText(name));
  await inParallel([...names], COUNTERS_IN_FLIGHT, async (name) => {
    const stored = await readCounter({ client, timeoutMs }, textBytes(name));
    const difference = differenceOfSums(saved.get(name) ?? new Map(), stored, nowMs());
    if (difference !== undefined) onDifference(`counter ${showValue(textBytes(name))}`, difference, false);
  });
}

function differenceOfSums(source: CounterParts, stored: CounterParts, nowMs: number): string | undefined {
  const pairs = [...new Set([...source.keys(), ...stored.keys()])]
    .filter((expiresAtMs) => expiresAtMs === 0 || expiresAtMs > nowMs)
    .map((expiresAtMs) => [source, stored].map((sums) => sums.get(expiresAtMs) ?? 0n));
  if (pairs.every(([one, other]) => one === other)) return undefined;
  const values = [0, 1].map((side) => `${pairs.reduce((sum, pair) => sum + pair[side], 0n)}`);
  return values[0] === values[1] ? 'its adds expire at other times' : `its value is ${sides(values[0], values[1])}`;
}
