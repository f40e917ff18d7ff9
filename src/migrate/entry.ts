import { bytesOfBase64, byteText, type CounterParts, parseDurationMs, parseExpiresAtMs } from '@memdb/protocol';
import { bytesOfElement, type CollectionPart, type PartType } from './collection-part.js';
import { PART_FIELD_NAMES, partFromFields } from './files/collection-json.js';
import { addressIn, DATABASE_ADVICE, type KeyAddress, parseDatabaseNumber, placeOf } from './key-address.js';
import { libraryName } from './libraries.js';
import { bytesOfExtra, type Extra } from './space-extras.js';

export interface StringEntry extends KeyAddress {
  readonly kind: 'key';
  readonly value: Uint8Array;
  /** Expiry time in Unix milliseconds; undefined for a value that does not expire. */
  readonly expiresAtMs: number | undefined;
  /** The source gave a time to live, so `expiresAtMs` was counted from the clock of this process. */
  readonly isRelative?: true;
}

/** A key with a string, or a part of a key with a collection. */
export type KeyEntry = StringEntry | CollectionPart;

/** What a space has beside its keys. Its `key` is its name. That of the last part counts, since any line of a file may have the expiry. */
export interface SpaceHead extends KeyAddress {
  /** Expiry time in Unix milliseconds; undefined for a space that does not expire. */
  readonly expiresAtMs: number | undefined;
  /** The source gave a time to live, so `expiresAtMs` was counted from the clock of this process. */
  readonly isRelative?: true;
}

/** Some keys and extras of a space; none only if the space has none. A space travels as consecutive parts, as a collection does. */
export interface SpacePart extends SpaceHead {
  readonly kind: 'space';
  /** The parts of a collection follow each other, also from one part of the space into the next. Each has its expiry. */
  readonly entries: readonly KeyEntry[];
  /** The jobs of one key come in their order. Only the last part has indexes. */
  readonly extras: readonly Extra[];
  /** Counted from 1. */
  readonly number: number;
  readonly hasMore: boolean;
  /** In the last part: how many keys of the source are left out, since they have expired. */
  readonly expiredKeys?: number;
  /** In the last part: how many keys of the space the cluster has as they are. */
  readonly unchangedKeys?: number;
}

/** Whether the entry is a string, or the first part of a collection or space. */
export function beginsKey(entry: StoreEntry): boolean {
  return entry.kind === 'key' || entry.number === 1;
}

export function hasExpired({ expiresAtMs }: StoreEntry, nowMs: number): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= nowMs;
}

/** A part of what one key holds. */
export type Part = CollectionPart | SpacePart;

export function typeOfPart(part: Part): PartType | 'space' {
  return part.kind === 'space' ? 'space' : part.type;
}

export function follows(part: Part, before: Part): boolean {
  const isSameKey = part.database === before.database && Buffer.compare(part.key, before.key) === 0;
  return isSameKey && part.number === before.number + 1 && typeOfPart(part) === typeOfPart(before);
}

/** What a key of a store can hold: also a part of a space. */
export type StoreEntry = KeyEntry | SpacePart;

export function typeOfEntry(entry: StoreEntry): string {
  return entry.kind === 'key' ? 'string' : typeOfPart(entry);
}

/** One item to import or export. The code of a library of functions has one character for each byte. */
export type Entry = StoreEntry | CounterEntry | { readonly kind: 'library'; readonly code: string };

/**
 * One item read from an import source, with its location for messages: an entry, the reason why it is invalid or cannot
 * be read, or a key of a type that MemDB lacks. The rejection of a space has the number of its `keys`.
 */
export type EntryOrRejection = { readonly place: string } & (
  | { readonly entry: Entry; readonly beginsFurtherExport?: true }
  | { readonly reason: string; readonly address?: KeyAddress; readonly hasChanged?: true; readonly keys?: number }
  | { readonly otherType: string; readonly address: KeyAddress }
);

export function describeKey(name: Uint8Array): string {
  return `key ${JSON.stringify(Buffer.from(name.buffer, name.byteOffset, name.length).toString())}`;
}

export function describeLibrary(code: string): string {
  return `library ${JSON.stringify(libraryName(code))}`;
}

/** The bytes of its key, and of its value, elements, or keys and extras. */
export function bytesOfEntry(entry: StoreEntry): number {
  if (entry.kind === 'key') return entry.key.length + entry.value.length;
  if (entry.kind === 'space')
    return [...entry.entries.map(bytesOfEntry), ...entry.extras.map(bytesOfExtra)].reduce(
      (sum, bytes) => sum + bytes,
      entry.key.length,
    );
  return entry.elements.reduce((sum, element) => sum + bytesOfElement(element), entry.key.length);
}

export interface WholeCounter {
  readonly name: Uint8Array;
  readonly sums: CounterParts;
}

export function counterOfEntry({ name, value, expiresAtMs = 0 }: CounterEntry): WholeCounter {
  return { name, sums: new Map([[expiresAtMs, value]]) };
}

/** The sum of a counter's adds that have one expiry, or none. */
export interface CounterEntry {
  readonly kind: 'counter';
  readonly name: Uint8Array;
  readonly value: bigint;
  /** Set for a line of a file that is marked so. */
  readonly isOfMainStore?: true;
  readonly expiresAtMs?: number;
}

/** The field names of strings and counters, in JSON Lines and in a CSV header, as `normalizeFieldName` normalizes them. */
const FIELD_NAMES: readonly string[] = [
  'key',
  'keybase64',
  'database',
  'store',
  'counter',
  'counterbase64',
  'value',
  'valuebase64',
  'expiresat',
  'ttl',
  'ttlms',
];

/** Normalizes a field name, so that "Expires at" and "expires_at" both mean `expiresAt`. */
export function normalizeFieldName(text: string): string {
  return text.toLowerCase().replaceAll(/[\s_-]/g, '');
}

export function isEntryField(name: string): boolean {
  return FIELD_NAMES.includes(name);
}

/** Advice for an unknown or missing field name. */
export const FIELDS_ADVICE =
  'import takes key (or keyBase64, counter) and value (or valueBase64), and ttl (such as 10m) or expiresAt (such as 2027-01-31T12:00:00Z)';

/** Makes a key, a counter or a library from fields with normalized names. Returns an error message if they are invalid. */
export function entryFromFields(
  fields: ReadonlyMap<string, string>,
  nowMs: number,
): Exclude<Entry, SpacePart> | string {
  if (fields.has('library') || fields.has('librarybase64')) {
    const code = fields.size === 1 ? bytesOfField(fields, 'library') : undefined;
    return code === undefined
      ? 'a library is a line of its own, with only its code'
      : { kind: 'library', code: byteText(code) };
  }
  // Exports of release 0.8.0 say how much serial adds have made of a value.
  const further = isCounter(fields) ? [...PART_FIELD_NAMES, 'serial'] : PART_FIELD_NAMES;
  const unknown = [...fields.keys()].find((name) => !isEntryField(name) && !further.includes(name));
  if (unknown !== undefined) return `there is no field "${unknown}": ${FIELDS_ADVICE}`;
  const named = ['key', 'keybase64', 'counter', 'counterbase64'].filter((name) => fields.has(name));
  if (named.length !== 1) return `it needs one of key, keyBase64 and counter: ${FIELDS_ADVICE}`;
  const [field] = named;
  const name = bytesOfField(fields, field.replace('base64', ''));
  if (name === undefined) return `${field} is not base64`;
  const database = parseDatabaseNumber(fields.get('database')?.trim() || '0');
  if (database === undefined) return `its database is not ${DATABASE_ADVICE}`;
  if (database !== 0 && field.startsWith('counter')) return 'a counter belongs to no database';
  const store = fields.get('store')?.trim().toLowerCase() || undefined;
  if (store !== undefined && store !== 'main' && store !== 'redis') return 'its store is neither main nor redis';
  if (store === 'redis' && field.startsWith('counter')) return 'a counter belongs to the main store';
  // Database 0 of a Redis store is atomic, so it can have names that the cluster's database 0 cannot.
  const isLiteral = fields.has('database') && store !== 'main' && !field.startsWith('counter');
  if (name.length === 0 && database === 0 && !isLiteral) return `its ${field} is empty`;
  const isAtomicName = isLiteral && database === 0 && (name.length === 0 || placeOf({ key: name }).database !== 0);
  const mark = store === 'main' && { isOfMainStore: true as const };
  const address: KeyAddress = { ...addressIn(database, name), ...(isAtomicName && { database }), ...mark };
  if (store === 'main' && placeOf(address).database !== 0) return 'the main store has no databases';
  if (PART_FIELD_NAMES.some((one) => fields.has(one))) {
    if (field.startsWith('counter') || fields.has('value') || fields.has('valuebase64'))
      return 'type, elements, part and more belong to a collection, which has a key and no value';
    const [part, expiry] = [partFromFields(fields), expiryFromFields(fields, nowMs)];
    if (typeof part === 'string') return part;
    return typeof expiry === 'string' ? expiry : { kind: 'collection', ...address, ...part, ...expiry };
  }
  if (fields.has('value') === fields.has('valuebase64')) return 'it needs either value or valueBase64';
  if (field.startsWith('counter')) {
    if (fields.has('ttl') || fields.has('ttlms'))
      return 'a counter takes expiresAt and no ttl, with which a repeated import would count twice';
    const expiresAtMs = expiryOf(fields, nowMs);
    if (typeof expiresAtMs === 'string') return expiresAtMs;
    const value = int64Of(fields.get('value'));
    if (value === undefined) return 'the value of a counter is a whole number of 64 bits, such as 42';
    return { kind: 'counter', name, value, ...mark, ...(expiresAtMs && { expiresAtMs }) };
  }
  const value = bytesOfField(fields, 'value');
  if (value === undefined) return 'valueBase64 is not base64';
  const expiry = expiryFromFields(fields, nowMs);
  return typeof expiry === 'string' ? expiry : { kind: 'key', ...address, value, ...expiry };
}

export function isCounter(fields: ReadonlyMap<string, string>): boolean {
  return fields.has('counter') || fields.has('counterbase64');
}

function int64Of(text = ''): bigint | undefined {
  // Spreadsheets write 42.0 or 42.00, but 42.000 may mean thousands.
  const [, digits] = /^([+-]?\d{1,64})(?:\.00?)?$/.exec(text.trim()) ?? [];
  const value = digits === undefined ? undefined : BigInt(digits);
  return value !== undefined && BigInt.asIntN(64, value) === value ? value : undefined;
}

function expiryFromFields(
  fields: ReadonlyMap<string, string>,
  nowMs: number,
): Pick<KeyEntry, 'expiresAtMs' | 'isRelative'> | string {
  const expiresAtMs = expiryOf(fields, nowMs);
  if (typeof expiresAtMs === 'string') return expiresAtMs;
  const isRelative = expiresAtMs !== undefined && !fields.get('expiresat')?.trim();
  return { expiresAtMs, ...(isRelative && { isRelative }) };
}

export function bytesOfField(fields: ReadonlyMap<string, string>, name: string): Uint8Array | undefined {
  const text = fields.get(name);
  return text === undefined ? bytesOfBase64(fields.get(`${name}base64`) ?? '') : Buffer.from(text);
}

/** Parses the expiry fields of an entry. Returns Unix milliseconds, undefined for no expiry, or an error message. */
function expiryOf(fields: ReadonlyMap<string, string>, nowMs: number): number | string | undefined {
  const given = ['expiresat', 'ttl', 'ttlms'].filter((name) => (fields.get(name)?.trim() ?? '') !== '');
  if (given.length > 1) return `it has both ${given.join(' and ')}: keep one`;
  const text = fields.get(given[0] ?? '')?.trim() ?? '';
  if (text === '') return undefined;
  if (given[0] === 'expiresat') {
    const expiresAtMs = parseExpiresAtMs(text);
    return typeof expiresAtMs === 'string' ? `expiresAt "${text}" ${expiresAtMs}` : expiresAtMs;
  }
  const isInMs = given[0] === 'ttlms';
  const ms = parseDurationMs(isInMs ? `${text}ms` : text);
  if (ms !== undefined && ms >= 1 && (!isInMs || /^[\d.]+$/.test(text))) return nowMs + ms;
  return isInMs
    ? `ttlMs "${text}" is no whole number from 1 up`
    : `ttl "${text}" is no time from 1ms up with its unit, such as 90s or 10m`;
}
