import {
  bytesOfBase64,
  byteText,
  CollectionType,
  type CollectionTypeName,
  isWellFormed,
  textBytes,
  textOfUtf8,
} from '@memdb/protocol';
import { scoreOf } from '../../redis/commands/collections/scores.js';
import { RedisError } from '../../redis/commands/reply.js';
import type { JsonObject } from '../../terminal/json-value.js';
import type { CollectionPart, Element } from './collection-part.js';

/** A part of a collection as members of a JSON object (docs/cli.md#import-and-export). */

type PartContent = Pick<CollectionPart, 'type' | 'elements' | 'number' | 'hasMore'>;

/** The names of those members, normalized. */
export const PART_FIELD_NAMES: readonly string[] = ['type', 'elements', 'elementsbase64', 'part', 'more'];

const SHAPES: Readonly<Partial<Record<CollectionTypeName, string>>> = {
  hash: 'a pair of strings, such as ["field","value"]',
  set: 'a string',
  zset: 'a string and a score, such as ["member",1.5] or ["member","inf"]',
  list: 'a string',
};

export function partToJson({ type, elements, number, hasMore }: PartContent): JsonObject {
  const isText = elements.every((element) => element.every((word) => textOfUtf8(textBytes(word)) !== undefined));
  const encode = (word: string): string => Buffer.from(word, 'latin1').toString(isText ? 'utf8' : 'base64');
  const encoded = elements.map(([first, second]) =>
    second === undefined ? encode(first) : [encode(first), type === 'zset' ? second : encode(second)],
  );
  return {
    type,
    ...((hasMore || number > 1) && { part: number, more: hasMore }),
    [isText ? 'elements' : 'elementsBase64']: encoded,
  };
}

/** Reads the fields, which have the source text of whatever is no string. Returns an error message if they are invalid. */
export function partFromFields(fields: ReadonlyMap<string, string>): PartContent | string {
  const type = fields.get('type') as CollectionTypeName;
  if (!Object.hasOwn(CollectionType, type)) return 'a collection needs a type: hash, set, zset or list';
  const [part = '1', more = 'false'] = [fields.get('part'), fields.get('more')];
  if (!/^[1-9]\d{0,14}$/.test(part)) return 'part is a whole number from 1 up';
  if (more !== 'true' && more !== 'false') return 'more is true or false';
  const isBase64 = fields.has('elementsbase64');
  if (isBase64 === fields.has('elements')) return 'it needs either elements or elementsBase64';
  const items = listOf(fields.get(isBase64 ? 'elementsbase64' : 'elements') ?? '');
  if (items.length === 0) return 'its elements must be a list of at least one element';
  const elements: Element[] = [];
  for (const item of items) {
    const element = elementOf(type, item, isBase64);
    if (element === undefined)
      return `its element ${elements.length + 1} is not ${SHAPES[type]}${isBase64 ? ', with each string in base64' : ''}`;
    elements.push(element);
  }
  return { type, elements, number: Number(part), hasMore: more === 'true' };
}

/** Empty for anything but a JSON list. */
function listOf(source: string): readonly unknown[] {
  try {
    const list: unknown = JSON.parse(source);
    return Array.isArray(list) ? list : [];
  } catch {
    return [];
  }
}

function elementOf(type: CollectionTypeName, item: unknown, isBase64: boolean): Element | undefined {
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
