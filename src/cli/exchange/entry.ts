import { TTL_MS_MAX } from '@memdb/protocol';
import { parseDurationMs } from '../../config/units.js';

/** One key or counter to import or export. */
export type Entry =
  | {
      readonly kind: 'key';
      readonly key: Uint8Array;
      readonly value: Uint8Array;
      /** Unix milliseconds; undefined for a value that does not expire. */
      readonly expiresAtMs: number | undefined;
    }
  | { readonly kind: 'counter'; readonly name: Uint8Array; readonly value: bigint };

/** An entry, or the reason why it is unusable, with its place in the source for messages. */
export type Imported = { readonly place: string } & ({ readonly entry: Entry } | { readonly reason: string });

/** The field names allowed in JSON Lines and in a CSV header, as `fieldName` normalizes them. */
const NAMES: readonly string[] = [
  'key',
  'keybase64',
  'counter',
  'counterbase64',
  'value',
  'valuebase64',
  'expiresat',
  'ttl',
  'ttlms',
];

/** Normalizes a field name, so that "Expires at" and "expires_at" both mean `expiresAt`. */
export function fieldName(text: string): string {
  return text.toLowerCase().replaceAll(/[\s_-]/g, '');
}

export function isFieldName(name: string): boolean {
  return NAMES.includes(name);
}

/** Advice for an unknown or missing field name. */
export const FIELDS_ADVICE =
  'import takes key (or keyBase64, counter) and value (or valueBase64), and ttl (such as 10m) or expiresAt (such as 2027-01-31T12:00:00Z)';

/** Makes an entry from fields with normalized names. Returns an error message if they are invalid. */
export function entryOf(fields: ReadonlyMap<string, string>, nowMs: number): Entry | string {
  const broken = [...fields].find(([, text]) => /\p{Surrogate}/u.test(text))?.[0];
  if (broken !== undefined) return `its ${broken} has half a character, which is no text: write the bytes as base64`;
  const unknown = [...fields.keys()].find((name) => !isFieldName(name));
  if (unknown !== undefined) return `there is no field "${unknown}": ${FIELDS_ADVICE}`;
  const named = ['key', 'keybase64', 'counter', 'counterbase64'].filter((name) => fields.has(name));
  if (named.length !== 1) return `it needs one of key, keyBase64 and counter: ${FIELDS_ADVICE}`;
  const [field] = named;
  const name = bytesOf(fields, field.replace('base64', ''));
  if (name === undefined) return `${field} is not base64`;
  if (name.length === 0) return `its ${field} is empty`;
  if (fields.has('value') === fields.has('valuebase64')) return 'it needs either value or valueBase64';
  if (field.startsWith('counter')) {
    if (['expiresat', 'ttl', 'ttlms'].some((field) => fields.has(field))) return 'a counter does not expire';
    const value = fields.get('value')?.trim() ?? '';
    if (!/^[+-]?\d+$/.test(value)) return 'the value of a counter is a whole number, such as 42';
    return { kind: 'counter', name, value: BigInt(value.replace('+', '')) };
  }
  const value = bytesOf(fields, 'value');
  if (value === undefined) return 'valueBase64 is not base64';
  const expiresAtMs = expiryOf(fields, nowMs);
  return typeof expiresAtMs === 'string' ? expiresAtMs : { kind: 'key', key: name, value, expiresAtMs };
}

function bytesOf(fields: ReadonlyMap<string, string>, name: string): Uint8Array | undefined {
  const text = fields.get(name);
  if (text !== undefined) return Buffer.from(text);
  const base64 = fields.get(`${name}base64`)?.trim() ?? '';
  const isWhole = /^[\w+/-]*={0,2}$/.test(base64) && base64.replaceAll('=', '').length % 4 !== 1;
  return isWhole ? Buffer.from(base64, 'base64') : undefined;
}

/** Unix milliseconds, undefined for a value that does not expire, or an error message. */
function expiryOf(fields: ReadonlyMap<string, string>, nowMs: number): number | string | undefined {
  const given = ['expiresat', 'ttl', 'ttlms'].filter((name) => (fields.get(name)?.trim() ?? '') !== '');
  if (given.length > 1) return `it has both ${given.join(' and ')}: keep one`;
  const text = fields.get(given[0] ?? '')?.trim() ?? '';
  if (text === '') return undefined;
  if (given[0] === 'expiresat') {
    // A time without a zone would mean another moment on each machine.
    const isTime = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?\s?(Z|[+-]\d\d:?\d\d)$/i.test(text);
    const ms = isTime ? Date.parse(text.replace(/ (?=\d)/, 'T').replaceAll(' ', '')) : Number.NaN;
    return Number.isNaN(ms) ? `expiresAt "${text}" is no time with its zone, such as 2027-01-31T12:00:00Z` : ms;
  }
  const ms = given[0] === 'ttlms' ? wholeNumber(text) : parseDurationMs(text);
  if (ms === undefined || ms < 1 || ms > TTL_MS_MAX) {
    return `${given[0] === 'ttl' ? 'ttl' : 'ttlMs'} "${text}" is no time from 1ms to 3650d; ttl has a unit, such as 90s or 10m`;
  }
  return nowMs + ms;
}

function wholeNumber(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
