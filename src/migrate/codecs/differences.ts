import { EXPIRES_AT_MS_MAX, textBytes } from '@memdb/protocol';
import type { ConsumerGroup } from '../../rdb/values.js';
import { showValue } from '../../terminal/value-text.js';
import type { CollectionPart, Element } from '../collection-part.js';

/** A time to live is copied with the delay of its way, and read with that of another. */
export const EXPIRY_TOLERANCE_MS = 2000;

const shown = (word: string): string => showValue(textBytes(word), 40);
export const sides = (inSource: unknown, inMemDb: unknown): string => `${inSource} in the source, ${inMemDb} in MemDB`;

export function expiryDifference(
  subject: string,
  source: number | undefined,
  stored: number | undefined,
): string | undefined {
  const distanceMs = Math.abs(Math.min(Number(source), EXPIRES_AT_MS_MAX) - Number(stored));
  if (source === stored || distanceMs <= EXPIRY_TOLERANCE_MS) return undefined;
  const [one, other] = [source, stored].map((ms) => (ms === undefined ? 'none' : (new Date(ms).toJSON() ?? ms)));
  return `${subject} is ${sides(one, other)}`;
}

export function sequenceDifference({ elements }: CollectionPart, stored: CollectionPart): string | undefined {
  if (elements.length !== stored.elements.length)
    return `its length is ${sides(elements.length, stored.elements.length)}`;
  const isSame = (one: Element, other: Element): boolean =>
    one.length === other.length && one.every((word, at) => word === other[at]);
  const index = elements.findIndex((element, at) => !isSame(element, stored.elements[at]));
  return index === -1 ? undefined : `its element at index ${index} differs`;
}

export function membersDifference(
  { elements }: CollectionPart,
  stored: CollectionPart,
  noun: string,
  meaningOf: (value: string) => unknown = String,
): string | undefined {
  // A scan of Redis may return a member twice.
  const [members, others] = [elements, stored.elements].map(
    (some) => new Map(some.map((element) => [element[0], element])),
  );
  for (const [name, [, value, ms]] of members) {
    const other = others.get(name);
    if (other === undefined) return `its ${noun} ${shown(name)} is only in the source`;
    if (value !== other[1] && meaningOf(value) !== meaningOf(other[1]))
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
export function streamDifference(source: CollectionPart, stored: CollectionPart): string | undefined {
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
