import { withoutCachedCount } from '../../redis/commands/hyperloglog/sketch.js';
import { showValue } from '../../terminal/value-text.js';
import { expiryDifference, sides } from '../codecs/differences.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import type { KeyEntry } from '../entry.js';

const typeOf = (entry: KeyEntry): string => (entry.kind === 'key' ? 'string' : entry.type);

/** Says how a whole key of MemDB differs from that of a source; undefined if it does not. */
export function differenceOf(source: KeyEntry | undefined, stored: KeyEntry | undefined): string | undefined {
  if (source === undefined) return stored === undefined ? undefined : 'only in MemDB';
  if (stored === undefined) return 'only in the source';
  return contentDifference(source, stored) ?? expiryDifference('its expiry', source.expiresAtMs, stored.expiresAtMs);
}

/** Whether two keys without a difference also have the same consumers and counts of deliveries. */
export function hasSameDeliveries(source: KeyEntry, stored: KeyEntry | undefined): boolean {
  const [one, other] = [source, stored].map((entry) =>
    ((entry?.kind === 'collection' && entry.groups) || [])
      .map(({ name, consumers, pending }) =>
        JSON.stringify([name, [...consumers].sort(), pending.map(({ id, deliveries }) => [id, deliveries])]),
      )
      .sort(),
  );
  return one.join() === other.join();
}

function contentDifference(source: KeyEntry, stored: KeyEntry): string | undefined {
  if (source.kind === 'key' && stored.kind === 'key') {
    const isSame = Buffer.compare(withoutCachedCount(source.value), withoutCachedCount(stored.value)) === 0;
    return isSame ? undefined : `its value is ${sides(showValue(source.value, 40), showValue(stored.value, 40))}`;
  }
  if (source.kind === 'key' || stored.kind === 'key' || source.type !== stored.type)
    return `its type is ${sides(typeOf(source), typeOf(stored))}`;
  return TYPE_CODECS[source.type].difference(source, stored);
}
