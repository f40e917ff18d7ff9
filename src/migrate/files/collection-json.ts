import { bytesOfBase64, byteText, ELEMENTS_TYPES, TYPE_DESCRIPTORS, textBytes, textOfUtf8 } from '@memdb/protocol';
import type { StreamState } from '../../rdb/values.js';
import { idText, keyOfId } from '../../redis/commands/streams/stream-ids.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { streamIdOf, TYPE_CODECS } from '../codecs/type-codecs.js';
import { type CollectionPart, type Element, isPartType } from '../collection-part.js';
import { GROUPS_ADVICE, groupsFromJson, groupsToJson, namesInGroups } from './groups-json.js';

/** A part of a collection as members of a JSON object (docs/design/export-format.md). */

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

export function partToJson(part: PartContent): JsonObject {
  const { type, elements, number, hasMore, lastId, entriesAdded, maxDeletedId, groups = [] } = part;
  const isWordText = (word: string): boolean => textOfUtf8(textBytes(word)) !== undefined;
  const isText = elements.every((element) => element.every(isWordText)) && namesInGroups(groups).every(isWordText);
  const encode = (word: string): string => Buffer.from(word, 'latin1').toString(isText ? 'utf8' : 'base64');
  const encoded = elements.map((element) => TYPE_CODECS[type].toJson(element, encode));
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
  if (!isPartType(type))
    return `a collection needs a type: ${ELEMENTS_TYPES.slice(0, -1).join(', ')} or ${ELEMENTS_TYPES.at(-1)}`;
  const [part = '1', more = 'false'] = [fields.get('part'), fields.get('more')];
  if (!/^[1-9]\d{0,14}$/.test(part)) return 'part is a whole number from 1 up';
  if (more !== 'true' && more !== 'false') return 'more is true or false';
  const isBase64 = fields.has('elementsbase64');
  if (isBase64 === fields.has('elements')) return 'it needs either elements or elementsBase64';
  const items = listOf(fields.get(isBase64 ? 'elementsbase64' : 'elements') ?? '');
  const mayBeEmpty = TYPE_DESCRIPTORS[type].mayBeEmpty && part === '1' && more === 'false';
  if (items === undefined || (items.length === 0 && !mayBeEmpty))
    return 'its elements must be a list of at least one element';
  const elements: Element[] = [];
  for (const item of items) {
    const element = TYPE_CODECS[type].fromJson(item, (text) => wordOf(text, isBase64));
    if (!element.every((word) => word !== undefined))
      return `its element ${elements.length + 1} is not ${TYPE_CODECS[type].shape}${isBase64 ? ', with each string in base64' : ''}`;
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

/** Undefined for anything but a JSON list. */
function listOf(source: string): readonly unknown[] | undefined {
  try {
    const list: unknown = JSON.parse(source);
    return Array.isArray(list) ? list : undefined;
  } catch {
    return undefined;
  }
}

function wordOf(text: unknown, isBase64: boolean): string | undefined {
  if (typeof text !== 'string' || !text.isWellFormed()) return undefined;
  const bytes = isBase64 ? bytesOfBase64(text) : Buffer.from(text);
  return bytes && byteText(bytes);
}
