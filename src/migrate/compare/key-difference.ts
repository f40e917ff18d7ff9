import { EXPIRES_AT_MS_MAX, textBytes } from '@memdb/protocol';
import type { ConsumerGroup } from '../../rdb/values.js';
import { withoutCachedCount } from '../../redis/commands/hyperloglog/sketch.js';
import { scoreOf } from '../../redis/commands/sorted-sets/scores.js';
import { showValue } from '../../terminal/value-text.js';
import type { CollectionPart, Element } from '../collection-part.js';
import type { KeyEntry } from '../entry.js';

/** A time to live is copied with the delay of its way, and read with that of another. */
export const EXPIRY_TOLERANCE_MS = 2000;

const shown = (word: string): string => showValue(textBytes(word), 40);
const typeOf = (entry: KeyEntry): string => (entry.kind === 'key' ? 'string' : entry.type);
const sides = (inSource: unknown, inMemDb: unknown): string => `${inSource} in the source, ${inMemDb} in MemDB`;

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
  if (source.type === 'stream') return sequenceDifference(source, stored) ?? streamDifference(source, stored);
  return source.type === 'list' ? sequenceDifference(source, stored) : membersDifference(source, stored);
}

function expiryDifference(subject: string, source: number | undefined, stored: number | undefined): string | undefined {
  const distanceMs = Math.abs(Math.min(Number(source), EXPIRES_AT_MS_MAX) - Number(stored));
  if (source === stored || distanceMs <= EXPIRY_TOLERANCE_MS) return undefined;
  const [one, other] = [source, stored].map((ms) => (ms === undefined ? 'none' : (new Date(ms).toJSON() ?? ms)));
  return `${subject} is ${sides(one, other)}`;
}

function sequenceDifference({ elements }: CollectionPart, stored: CollectionPart): string | undefined {
  if (elements.length !== stored.elements.length)
    return `its length is ${sides(elements.length, stored.elements.length)}`;
  const isSame = (one: Element, other: Element): boolean =>
    one.length === other.length && one.every((word, at) => word === other[at]);
  const index = elements.findIndex((element, at) => !isSame(element, stored.elements[at]));
  return index === -1 ? undefined : `its element at index ${index} differs`;
}

function membersDifference({ type, elements }: CollectionPart, stored: CollectionPart): string | undefined {
  const noun = type === 'hash' ? 'field' : 'member';
  // A scan of Redis may return a member twice.
  const [members, others] = [elements, stored.elements].map(
    (some) => new Map(some.map((element) => [element[0], element])),
  );
  for (const [name, [, value, ms]] of members) {
    const other = others.get(name);
    if (other === undefined) return `its ${noun} ${shown(name)} is only in the source`;
    if (value !== other[1] && (type !== 'zset' || scoreOf(value) !== scoreOf(other[1])))
      return `its ${noun} ${shown(name)} has ${sides(shown(value), shown(other[1]))}`;
    if (ms === other[2]) continue;
    const [one, another] = [ms, other[2]].map((text) => (text === undefined ? undefined : Number(text)));
    const expiry = expiryDifference(`the expiry of its field ${shown(name)}`, one, another);
    if (expiry !== undefined) return expiry;
  }
  for (const name of others.keys()) if (!members.has(name)) return `its ${noun} ${shown(name)} is only in MemDB`;
  return undefined;
}

/** Redis does not tell its replicas of idle consumers, nor of each delivery, so only who owns an entry is compared. */
function streamDifference(source: CollectionPart, stored: CollectionPart): string | undefined {
  const [lastId, storedId] = [source, stored].map((one) => one.lastId ?? one.elements.at(-1)?.[0] ?? '0-0');
  if (lastId !== storedId) return `its last id is ${sides(lastId, storedId)}`;
  const [groups, others] = [source, stored].map((one) => new Map(one.groups?.map((group) => [group.name, group])));
  const ids = new Set(groups.size === 0 ? [] : source.elements.map(([id]) => id));
  const ownersOf = ({ pending }: ConsumerGroup): string =>
    JSON.stringify(pending.flatMap(({ id, consumer = '' }) => (ids.has(id) ? [id, consumer] : [])));
  for (const name of new Set([...groups.keys(), ...others.keys()])) {
    const [group, other] = [groups.get(name), others.get(name)];
    const subject = `its consumer group ${shown(name)}`;
    if (group === undefined || other === undefined) return `${subject} is only in ${group ? 'the source' : 'MemDB'}`;
    if (group.lastId !== other.lastId) return `${subject} has read up to ${sides(group.lastId, other.lastId)}`;
    if (ownersOf(group) !== ownersOf(other)) return `${subject} has other pending entries`;
  }
  return undefined;
}
