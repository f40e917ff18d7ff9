import { byteText } from '@memdb/protocol';
import { withoutCachedCount } from '../../redis/commands/hyperloglog/sketch.js';
import { showValue } from '../../terminal/value-text.js';
import { expiryDifference, sides } from '../codecs/differences.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import type { SpacePart } from '../entry.js';
import { type KeyEntry, type StoreEntry, typeOfEntry } from '../entry.js';

/** Says how a whole key of MemDB differs from that of a source; undefined if it does not. */
export function differenceOf(source: StoreEntry | undefined, stored: StoreEntry | undefined): string | undefined {
  if (source === undefined) return stored === undefined ? undefined : 'only in MemDB';
  if (stored === undefined) return 'only in the source';
  return contentDifference(source, stored) ?? expiryDifference('its expiry', source.expiresAtMs, stored.expiresAtMs);
}

/** Whether two keys without a difference also have the same consumers and counts of deliveries. */
export function hasSameDeliveries(source: StoreEntry, stored: StoreEntry | undefined): boolean {
  if (source.kind === 'space' && stored?.kind === 'space') {
    const others = keysByName(stored);
    return source.entries.every((entry) => hasSameDeliveries(entry, others.get(byteText(entry.key))));
  }
  const [one, other] = [source, stored].map((entry) =>
    ((entry?.kind === 'collection' && entry.groups) || [])
      .map(({ name, consumers, pending }) =>
        JSON.stringify([name, [...consumers].sort(), pending.map(({ id, deliveries }) => [id, deliveries])]),
      )
      .sort(),
  );
  return one.join() === other.join();
}

const keysByName = ({ entries }: SpacePart): Map<string, KeyEntry> =>
  new Map(entries.map((entry) => [byteText(entry.key), entry]));

/** Names the first key that differs. */
function spaceDifference(source: SpacePart, stored: SpacePart): string | undefined {
  const [keys, others] = [keysByName(source), keysByName(stored)];
  const differences = [...new Map([...keys, ...others])].flatMap(([name, { key }]) => {
    const difference = differenceOf(keys.get(name), others.get(name));
    return difference === undefined ? [] : { key, difference };
  });
  if (differences.length === 0) return undefined;
  const [{ key, difference }] = differences;
  const further = differences.length === 1 ? '' : ` (${differences.length} keys of the space differ)`;
  return `its key ${showValue(key, 40)}: ${difference}${further}`;
}

function contentDifference(source: StoreEntry, stored: StoreEntry): string | undefined {
  if (source.kind === 'space' && stored.kind === 'space') return spaceDifference(source, stored);
  if (source.kind === 'key' && stored.kind === 'key') {
    const isSame = Buffer.compare(withoutCachedCount(source.value), withoutCachedCount(stored.value)) === 0;
    return isSame ? undefined : `its value is ${sides(showValue(source.value, 40), showValue(stored.value, 40))}`;
  }
  if (source.kind !== 'collection' || stored.kind !== 'collection' || source.type !== stored.type)
    return `its type is ${sides(typeOfEntry(source), typeOfEntry(stored))}`;
  return TYPE_CODECS[source.type].difference(source, stored);
}
