import { byteText, JOB_ID_BYTES, JOB_LIMITS, JOB_STATES, parseExpiresAtMs, textBytes } from '@memdb/protocol';
import { parseDefinition } from '../../collections/spaces/index-definition.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { bytesField } from '../../terminal/value-text.js';
import { bytesOfField } from '../entry.js';
import { type Extra, hexOfId, type IndexExtra, type JobExtra } from '../space-extras.js';

/** The lines for the jobs, receipts and indexes of a space (docs/design/export-format.md#jobs-receipts-and-indexes). */

/** The normalized names of each kind's members. The first one tells the kind, and `*` marks those that may be base64. */
const MEMBERS = {
  job: 'job queue* absolute state jobkey* attempts firstdueat dueat failedat data* error*',
  receipt: 'receipt firstdueat result*',
  index: 'index prefix unique bytes',
} as const;

const textField = (name: string, text: string): JsonObject => bytesField(name, textBytes(text));
const timeText = (ms: number): string => new Date(ms).toISOString();

/** The name of a queue loses `keyPrefix`, as that of its space has. */
export function extraToJson(extra: Extra, keyPrefix: string): JsonObject {
  if (extra.kind === 'index') {
    const [prefix, unique, ...fields] = JSON.parse(Buffer.from(extra.definition, 'latin1').toString());
    return { index: fields, prefix, unique: unique === 1, bytes: extra.bytes };
  }
  const firstDueAt = timeText(extra.firstDueMs);
  if (extra.kind === 'receipt') return { receipt: hexOfId(extra.id), firstDueAt, ...textField('result', extra.result) };
  const { queue, id, state, key, attempts, timeMs, data, error } = extra;
  const isOwn = queue.startsWith(keyPrefix) && queue !== keyPrefix;
  return {
    ...textField('queue', isOwn ? queue.slice(keyPrefix.length) : queue),
    ...(!isOwn && { absolute: true }),
    ...{ job: hexOfId(id), state, ...(key !== '' && textField('jobKey', key)), attempts, firstDueAt },
    [state === 'failed' ? 'failedAt' : 'dueAt']: timeText(timeMs),
    ...textField('data', data),
    ...(error !== '' && textField('error', error)),
  };
}

export function withKeyPrefix(extra: Extra, keyPrefix: string): Extra {
  return extra.kind !== 'job' || extra.isAbsolute ? extra : { ...extra, queue: keyPrefix + extra.queue };
}

class InvalidLine extends Error {}

/** Reads the members of one line. Its methods take the names as an export spells them, and throw `InvalidLine`. */
class Members {
  readonly #fields: ReadonlyMap<string, string>;

  constructor(fields: ReadonlyMap<string, string>) {
    this.#fields = fields;
  }

  parsed<Value>(name: string, advice: string, parse: (text: string) => Value | undefined, absent?: Value): Value {
    const text = this.#fields.get(name.toLowerCase());
    const value = text === undefined ? absent : parse(text);
    if (value === undefined) throw new InvalidLine(`its ${name} must be ${advice}`);
    return value;
  }

  id(name: string): string {
    return this.parsed(name, `an id of ${2 * JOB_ID_BYTES} hexadecimal digits`, (text) =>
      text.length === 2 * JOB_ID_BYTES && /^[\da-f]+$/i.test(text) ? byteText(Buffer.from(text, 'hex')) : undefined,
    );
  }

  time(name: string, absent?: number): number {
    const parse = (text: string): number | undefined => [Number(parseExpiresAtMs(text))].find((ms) => ms > 0);
    return this.parsed(name, 'a time with its zone, such as 2027-01-31T12:00:00Z', parse, absent);
  }

  count(name: string): number {
    return this.parsed(name, 'a whole number', (text) => (/^\d{1,14}$/.test(text) ? Number(text) : undefined), 0);
  }

  flag(name: string): boolean {
    return this.parsed(name, 'true or false', (text) => [true, false].find((one) => `${one}` === text), false);
  }

  text(name: string, bytesMax: number, absent?: string): string {
    const field = name.toLowerCase();
    const given = [field, `${field}base64`].filter((one) => this.#fields.has(one)).length;
    if (given === 0 && absent !== undefined) return absent;
    if (given !== 1) throw new InvalidLine(`it needs either ${name} or ${name}Base64`);
    const bytes = bytesOfField(this.#fields, field);
    if (bytes === undefined) throw new InvalidLine(`${name}Base64 is not base64`);
    if (bytes.length > bytesMax)
      throw new InvalidLine(`its ${name} has ${bytes.length} bytes, and may have ${bytesMax}`);
    return byteText(bytes);
  }
}

/** Takes the fields without those of the space. Returns undefined for the line of a key, and a message if they are invalid. */
export function extraFromFields(fields: ReadonlyMap<string, string>): Extra | string | undefined {
  const kind = (['job', 'receipt', 'index'] as const).find((name) => fields.has(name));
  if (kind === undefined) return undefined;
  const known = MEMBERS[kind].replaceAll(/(\w+)\*/g, '$1 $1base64').split(' ');
  const unknown = [...fields.keys()].find((name) => !known.includes(name));
  if (unknown !== undefined) return `the line of ${kind === 'index' ? 'an' : 'a'} ${kind} has no field "${unknown}"`;
  const line = new Members(fields);
  try {
    if (kind !== 'receipt') return kind === 'job' ? jobOf(line) : indexOf(line);
    const result = line.text('result', JOB_LIMITS.dataBytes);
    return { kind, id: line.id(kind), firstDueMs: line.time('firstDueAt'), result };
  } catch (error) {
    if (error instanceof InvalidLine) return error.message;
    throw error;
  }
}

function jobOf(line: Members): JobExtra {
  const state = line.parsed('state', `one of ${JOB_STATES.join(', ')}`, (text) =>
    JOB_STATES.find((one) => one === text),
  );
  const [queue, firstDueMs] = [line.text('queue', JOB_LIMITS.queueNameBytes), line.time('firstDueAt')];
  if (queue === '') throw new InvalidLine('its queue is empty');
  return {
    ...{ kind: 'job', id: line.id('job'), queue, state, firstDueMs },
    ...(line.flag('absolute') && { isAbsolute: true }),
    key: line.text('jobKey', JOB_LIMITS.keyBytes, ''),
    attempts: line.count('attempts'),
    timeMs: line.time(state === 'failed' ? 'failedAt' : 'dueAt', firstDueMs),
    data: line.text('data', JOB_LIMITS.dataBytes),
    error: line.text('error', JOB_LIMITS.errorBytes, ''),
  };
}

function indexOf(line: Members): IndexExtra {
  const prefix = line.parsed('prefix', 'how the keys of its table begin', (text) => text || undefined);
  const fields = line.parsed('index', 'a list of fields', (text) => /^\[(.*)\]$/s.exec(text)?.[1]);
  const json = `[${JSON.stringify(prefix)},${Number(line.flag('unique'))},${fields}]`;
  const definition = parseDefinition(byteText(Buffer.from(json)));
  if (typeof definition === 'string') throw new InvalidLine(definition);
  return { kind: 'index', definition: definition.text, bytes: line.count('bytes') };
}
