import { byteText, textBytes } from '@memdb/protocol';
import { withoutCachedCount } from '../../redis/commands/hyperloglog/sketch.js';
import { showValue } from '../../terminal/value-text.js';
import { expiryDifference, sides } from '../codecs/differences.js';
import { TYPE_CODECS } from '../codecs/type-codecs.js';
import { type KeyEntry, type StoreEntry, typeOfEntry } from '../entry.js';
import { describeExtra, type Extra, idOfExtra } from '../space-extras.js';

/** Says how a whole key of MemDB differs from that of a source; undefined if it does not. */
export function differenceOf(source: StoreEntry | undefined, stored: StoreEntry | undefined): string | undefined {
  const outer = outerDifference(source, stored);
  if (outer !== undefined || source?.kind !== 'space') return outer;
  const [first] = differencesInSpace(source, stored);
  return first ? `its key ${showValue(first.key, 40)}: ${first.difference}` : differencesOfExtras(source, stored)[0];
}

/** Like `differenceOf`, without the keys and extras of a space. */
export function outerDifference(source: StoreEntry | undefined, stored: StoreEntry | undefined): string | undefined {
  if (source === undefined) return stored === undefined ? undefined : 'only in MemDB';
  if (stored === undefined) return 'only in the source';
  return contentDifference(source, stored) ?? expiryDifference('its expiry', source.expiresAtMs, stored.expiresAtMs);
}

/** Whether the cluster has a key as the source does, also with the same consumers and counts of deliveries. */
export function isUnchanged(source: KeyEntry, stored: StoreEntry | undefined): boolean {
  if (differenceOf(source, stored) !== undefined) return false;
  const [one, other] = [source, stored].map((entry) =>
    ((entry?.kind === 'collection' && entry.groups) || [])
      .map(({ name, consumers, pending }) =>
        JSON.stringify([name, [...consumers].sort(), pending.map(({ id, deliveries }) => [id, deliveries])]),
      )
      .sort(),
  );
  return one.join() === other.join();
}

/** The keys of a whole space; none for any other value. */
export function keysByName(entry: StoreEntry | undefined): Map<string, KeyEntry> {
  return new Map(entry?.kind === 'space' ? entry.entries.map((inner) => [byteText(inner.key), inner]) : []);
}

/** Each key that differs, in two whole values of which at least one is a space. */
export function differencesInSpace(
  source: StoreEntry | undefined,
  stored: StoreEntry | undefined,
): { readonly key: Uint8Array; readonly difference: string }[] {
  const [keys, others] = [keysByName(source), keysByName(stored)];
  return [...new Map([...keys, ...others])].flatMap(([name, { key }]) => {
    const difference = differenceOf(keys.get(name), others.get(name));
    return difference === undefined ? [] : { key, difference };
  });
}

/** The extras of a whole space; none for any other value. */
export function extrasById(entry: StoreEntry | undefined): Map<string, Extra> {
  return new Map(entry?.kind === 'space' ? entry.extras.map((extra) => [idOfExtra(extra), extra]) : []);
}

/** Like `differencesInSpace`, for the extras. Each text names one. */
export function differencesOfExtras(source: StoreEntry | undefined, stored: StoreEntry | undefined): string[] {
  const [extras, others] = [extrasById(source), extrasById(stored)];
  return [...new Map([...others, ...extras])].flatMap(([id, extra]) => {
    const other = others.get(id);
    const difference = !extras.has(id) ? 'only in MemDB' : other ? extraDifference(extra, other) : 'only in the source';
    return difference === undefined ? [] : `${describeExtra(extra)}: ${difference}`;
  });
}

/** An import holds jobs, so it makes no difference whether one waits, runs or is held, nor when it is due. */
function extraDifference(source: Extra, stored: Extra): string | undefined {
  const [one, other] = [source, stored].map((extra): Record<string, string> => {
    if (extra.kind === 'index') return {};
    const firstDue = { 'first due time': new Date(extra.firstDueMs).toISOString() };
    if (extra.kind === 'receipt') return { ...firstDue, result: extra.result };
    const { queue, key, data, attempts, error } = extra;
    const state = extra.state === 'failed' ? 'failed' : 'unfinished';
    return { queue, key, data, ...firstDue, state, 'number of attempts': `${attempts}`, error };
  });
  const name = Object.keys(one).find((fact) => one[fact] !== other[fact]);
  return name && `its ${name} is ${sides(showValue(textBytes(one[name]), 40), showValue(textBytes(other[name]), 40))}`;
}

function contentDifference(source: StoreEntry, stored: StoreEntry): string | undefined {
  if (source.kind === 'space' && stored.kind === 'space') return undefined;
  if (source.kind === 'key' && stored.kind === 'key') {
    const isSame = Buffer.compare(withoutCachedCount(source.value), withoutCachedCount(stored.value)) === 0;
    return isSame ? undefined : `its value is ${sides(showValue(source.value, 40), showValue(stored.value, 40))}`;
  }
  if (source.kind !== 'collection' || stored.kind !== 'collection' || source.type !== stored.type)
    return `its type is ${sides(typeOfEntry(source), typeOfEntry(stored))}`;
  return TYPE_CODECS[source.type].difference(source, stored);
}
