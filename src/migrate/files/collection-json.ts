import { bytesOfBase64, byteText, isWellFormed, parseExpiresAtMs, textBytes, textOfUtf8 } from '@memdb/protocol';
import type { StreamState } from '../../rdb/values.js';
import { RedisError } from '../../redis/commands/core/reply.js';
import { scoreOf } from '../../redis/commands/sorted-sets/scores.js';
import { idText, keyOfId, parseStreamId } from '../../redis/commands/streams/stream-ids.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { type CollectionPart, type Element, isPartType, type PartType } from '../collection-part.js';
import { GROUPS_ADVICE, groupsFromJson, groupsToJson, namesInGroups } from './groups-json.js';

/** A part of a collection as members of a JSON object (docs/cli.md#import-and-export). */

type PartContent = Pick<CollectionPart, 'type' | 'elements' | 'number' | 'hasMore' | keyof StreamState>;

/** The names of those members, normalized. */
const STREAM_FIELD_NAMES: readonly string[] = ['lastid', 'entriesadded', 'maxdeletedid', 'groups'];
export const PART_FIELD_NAMES: readonly string[] = [
  'type',
  'elements',
  'elementsbase64',
  'part',
  'more',
  ...STREAM_FIELD_NAMES,
];

const SHAPES: Readonly<Record<PartType, string>> = {
  hash: 'a pair of strings, such as ["field","value"], and perhaps the time at which it expires',
  set: 'a string',
  zset: 'a string and a score, such as ["member",1.5] or ["member","inf"]',
  list: 'a string',
  stream: 'an id and pairs of strings, such as ["1700000000000-0","field","value"]',
};

export function partToJson(part: PartContent): JsonObject {
  const { type, elements, number, hasMore, lastId, entriesAdded, maxDeletedId, groups = [] } = part;
  const isWordText = (word: string): boolean => textOfUtf8(textBytes(word)) !== undefined;
  const isText = elements.every((element) => element.every(isWordText)) && namesInGroups(groups).every(isWordText);
  const encode = (word: string): string => Buffer.from(word, 'latin1').toString(isText ? 'utf8' : 'base64');
  const encoded = elements.map(([first, ...rest]) => {
    if (type === 'stream') return [first, ...rest.map(encode)];
    if (rest.length === 0) return encode(first);
    const expiry = rest.slice(1).map((ms) => new Date(Number(ms)).toISOString());
    return [encode(first), type === 'zset' ? rest[0] : encode(rest[0]), ...expiry];
  });
  return {
    type,
    ...((hasMore || number > 1) && { part: number, more: hasMore }),
    [isText ? 'elements' : 'elementsBase64']: encoded,
    ...(lastId !== undefined && !hasMore && { lastId }),
    ...(groups.length > 0 && { entriesAdded, maxDeletedId, groups: groupsToJson(groups, encode) }),
  };
}

/** Reads the fields, which have the source text of whatever is no string. Returns an error message if they are invalid. */
export function partFromFields(fields: ReadonlyMap<string, string>): PartContent | string {
  const type = fields.get('type') ?? '';
  if (!isPartType(type)) return 'a collection needs a type: hash, set, zset, list or stream';
  const [part = '1', more = 'false'] = [fields.get('part'), fields.get('more')];
  if (!/^[1-9]\d{0,14}$/.test(part)) return 'part is a whole number from 1 up';
  if (more !== 'true' && more !== 'false') return 'more is true or false';
  const isBase64 = fields.has('elementsbase64');
  if (isBase64 === fields.has('elements')) return 'it needs either elements or elementsBase64';
  const items = listOf(fields.get(isBase64 ? 'elementsbase64' : 'elements') ?? '');
  const mayBeEmpty = type === 'stream' && part === '1' && more === 'false';
  if (items === undefined || (items.length === 0 && !mayBeEmpty))
    return 'its elements must be a list of at least one element';
  const elements: Element[] = [];
  for (const item of items) {
    const element = elementOf(type, item, isBase64);
    if (element === undefined)
      return `its element ${elements.length + 1} is not ${SHAPES[type]}${isBase64 ? ', with each string in base64' : ''}`;
    elements.push(element);
  }
  const content = { type, elements, number: Number(part), hasMore: more === 'true' };
  const lastId = fields.get('lastid');
  if (type !== 'stream')
    return STREAM_FIELD_NAMES.some((name) => fields.has(name)) ? 'only a stream has a lastId and groups' : content;
  const [added, maxDeletedId] = [fields.get('entriesadded'), fields.get('maxdeletedid')];
  const isId = (text: unknown): text is string => streamIdOf(text) !== undefined;
  if (added !== undefined && !(/^\d{1,15}$/.test(added) && Number(added) >= elements.length))
    return 'entriesAdded is a whole number, from the number of entries up';
  if (maxDeletedId !== undefined && (streamIdOf(maxDeletedId) ?? 2n ** 128n) > (streamIdOf(lastId) ?? -1n))
    return 'maxDeletedId must be an id up to lastId';
  const groups = groupsFromJson(listOf(fields.get('groups') ?? '[]'), {
    nameOf: (text) => wordOf(text, isBase64),
    isId,
  });
  if (groups === undefined) return GROUPS_ADVICE;
  if (groups.length > 0 && content.hasMore) return 'groups belong to the last part';
  const entriesAdded = added === undefined ? undefined : Number(added);
  return streamIdsProblem(elements, lastId) ?? { ...content, lastId, entriesAdded, maxDeletedId, groups };
}

/** Checks what XADD and XSETID would refuse only after the key was replaced. */
function streamIdsProblem(entries: readonly Element[], lastId: string | undefined): string | undefined {
  let highest = 0n;
  for (const [text] of entries) {
    const id = streamIdOf(text) ?? 0n;
    if (id <= highest) return `the ids of a stream must rise, and ${text} is not above ${idText(keyOfId(highest))}`;
    highest = id;
  }
  const isValid = lastId === undefined || (streamIdOf(lastId) ?? -1n) >= highest;
  return isValid ? undefined : `its lastId must be an id from ${idText(keyOfId(highest))} up`;
}

function streamIdOf(text: unknown): bigint | undefined {
  try {
    return typeof text === 'string' ? parseStreamId(text, 0n) : undefined;
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
}

/** Undefined for anything but a JSON list. */
function listOf(source: string): readonly unknown[] | undefined {
  try {
    const list: unknown = JSON.parse(source);
    return Array.isArray(list) ? list : undefined;
  } catch {
    return undefined;
  }
}

function streamEntryOf(item: unknown, isBase64: boolean): Element | undefined {
  if (!Array.isArray(item) || item.length < 3 || item.length % 2 === 0) return undefined;
  const [id, ...fields] = item;
  const words = fields.map((word) => wordOf(word, isBase64));
  return streamIdOf(id) !== undefined && words.every((word) => word !== undefined) ? [id, ...words] : undefined;
}

function elementOf(type: PartType, item: unknown, isBase64: boolean): Element | undefined {
  if (type === 'stream') return streamEntryOf(item, isBase64);
  if (type === 'hash' && Array.isArray(item) && item.length === 3) {
    const [field, expiresAtMs] = [elementOf(type, item.slice(0, 2), isBase64), parseExpiresAtMs(`${item[2]}`)];
    return field !== undefined && typeof expiresAtMs === 'number' ? [...field, `${expiresAtMs}`] : undefined;
  }
  const isPair = type === 'hash' || type === 'zset';
  if (isPair && !(Array.isArray(item) && item.length === 2)) return undefined;
  const words = (isPair ? (item as unknown[]) : [item]).map((word, at) =>
    type === 'zset' && at === 1 ? scoreWordOf(word) : wordOf(word, isBase64),
  );
  return words.every((word) => word !== undefined) ? words : undefined;
}

function wordOf(text: unknown, isBase64: boolean): string | undefined {
  if (typeof text !== 'string' || !isWellFormed(text)) return undefined;
  const bytes = isBase64 ? bytesOfBase64(text) : Buffer.from(text);
  return bytes && byteText(bytes);
}

function scoreWordOf(score: unknown): string | undefined {
  if (typeof score !== 'string') return Number.isFinite(score) ? `${score}` : undefined;
  try {
    return Number.isNaN(scoreOf(score)) ? undefined : score;
  } catch (error) {
    if (error instanceof RedisError) return undefined;
    throw error;
  }
}
