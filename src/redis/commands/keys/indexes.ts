import {
  ABOVE_ALL_NAMES,
  appendRangeRow,
  beginRangePage,
  boundAbovePrefix,
  briefCopy,
  finishRangePage,
  fitsRangePage,
  INDEX_LIMITS,
  OutgoingBuffer,
  positionAfter,
  type RangeRequest,
  RowKind,
  restOfInterval,
  SpaceCommand,
} from '@memdb/protocol';
import { writeText } from '../../../collections/byte-writer.js';
import { type IndexDefinition, parseDefinition } from '../../../collections/spaces/index-definition.js';
import { encodeField, NULL_FIELD } from '../../../collections/spaces/index-fields.js';
import { isScalar } from '../../../collections/spaces/json-members.js';
import type { Space } from '../../../collections/spaces/space.js';
import { type Duplicate, type Index, rowNameOf } from '../../../collections/spaces/space-indexes.js';
import { pagePartsOf, type SpacePart, summaryOf } from '../../../collections/spaces/space-part.js';
import type { Arguments } from '../core/arguments.js';
import { type Command, commandsOf, NO_KEYS } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { OK, RedisError, type Reply } from '../core/reply.js';
import { rangeRequestOf } from './range.js';
import { markedSpaceOf, spaceOf } from './space.js';

/** The commands on the indexes of a space (PROTOCOL.md, "Indexes"). */

const { read, write } = commandsOf('internal');
/** The keys that a write indexes beside its own, and those of one step of a build. */
const [KEYS_PER_WRITE, KEYS_PER_BUILD] = [32, 1000];
const ENTRIES_PER_SEARCH = 10_000;
const OUT = new OutgoingBuffer();

const textOf = (bytes: string): string => Buffer.from(bytes, 'latin1').toString();

export function duplicateError({ definition, name, rival }: Duplicate): RedisError {
  const index = JSON.parse(textOf(definition.text)) as unknown;
  return new RedisError(`DUPLICATE ${JSON.stringify({ key: textOf(name), existingKey: textOf(rival), index })}`);
}

const buildingError = ({ text }: IndexDefinition): RedisError => new RedisError(`BUILDING ${textOf(text)}`);

function definitionOf(word: string): IndexDefinition {
  const definition = parseDefinition(word);
  if (typeof definition === 'string') throw new RedisError(`ERR ${definition}`);
  return definition;
}

function buildStep(space: Space, definition: IndexDefinition, most: number): boolean {
  const { indexes } = space.keys;
  if (indexes?.all.length === INDEX_LIMITS.indexes && indexes.find(definition) === undefined)
    throw new RedisError(
      `ERR a space may have ${INDEX_LIMITS.indexes} indexes; remove old ones with prepare({ prune: true })`,
    );
  return space.buildIndex(definition, most);
}

/** `memdb.define definition…`, before writes that must not run unless its unique indexes are complete. */
function define(keys: KeySpace, words: Arguments): Reply {
  const space = markedSpaceOf(keys);
  for (const definition of words.map(definitionOf)) {
    const isComplete = space.keys.indexes?.find(definition)?.next === '';
    if (!isComplete && !buildStep(space, definition, KEYS_PER_WRITE) && definition.isUnique)
      throw buildingError(definition);
  }
  return OK;
}

/** `memdb.build definition`: 1 once the index is complete. A space without keys stores nothing. */
function build(keys: KeySpace, [word]: Arguments): Reply {
  const space = markedSpaceOf(keys);
  const definition = definitionOf(word);
  return Number(space.size === 0 || buildStep(space, definition, KEYS_PER_BUILD));
}

/** `memdb.prune prefix definition…`: removes the table's other indexes, and returns their number. */
function prune(keys: KeySpace, [prefix, ...words]: Arguments): Reply {
  const space = spaceOf(keys);
  const kept = words.map((word) => definitionOf(word).text);
  const all = space.keys.indexes?.all ?? [];
  const gone = all.filter(({ definition }) => definition.prefix === prefix && !kept.includes(definition.text));
  for (const index of gone) space.removeIndex(index);
  return gone.length;
}

/** `memdb.indexes`: for each its definition, entries and bytes, and how many keys of its table the build has seen and has left. */
function list(keys: KeySpace): Reply {
  const space = spaceOf(keys);
  const { indexes, tree } = space.keys;
  space.settle();
  if (indexes === undefined) return [];
  return indexes.all.map((index) => {
    const { definition, next } = index;
    const [first, end] = indexes.ranksOf(index);
    const [low, high] = space.keys.ranksOf(definition.table);
    const place = next === '' ? high : space.keys.rankOf(next);
    return [definition.text, end - first, tree.bytesBelow(end) - tree.bytesBelow(first), place - low, high - place];
  });
}

/** Undefined for a table without keys, which needs no index. */
function completeIndexOf(space: Space, definition: IndexDefinition): Index | undefined {
  space.settle();
  const index = space.keys.indexes?.find(definition);
  if (index?.next === '') return index;
  const [first, end] = space.keys.ranksOf(definition.table);
  if (first === end) return undefined;
  throw buildingError(definition);
}

/** `memdb.duplicates definition position`: the next position or nil, and the pairs of rows that had the same fields before the index. */
function duplicates(keys: KeySpace, [word, position]: Arguments): Reply {
  const space = spaceOf(keys);
  const index = completeIndexOf(space, definitionOf(word));
  const found = index?.definition.isUnique && space.keys.indexes?.duplicatesFrom(index, position, ENTRIES_PER_SEARCH);
  return found ? [found.next ?? null, found.pairs.flat()] : [null, []];
}

function fieldOf(json: string): string {
  if (isScalar(json)) return encodeField(json);
  throw new RedisError('ERR the value of a field in a query is a JSON string, number, boolean or null');
}

/** `definition start end value…`: the values fix the first fields. A bound, unless empty, is of the next, and admits only its own type. */
function partOf([word, start, end, ...values]: Arguments): SpacePart & { readonly definition: IndexDefinition } {
  const definition = definitionOf(word);
  const [low, high] = [start, end].map((bound) => bound && fieldOf(bound));
  const type = (low || high).slice(0, 1);
  if (values.length + type.length > definition.paths.length)
    throw new RedisError('ERR the query has more values and bounds than its index has fields');
  if (type === NULL_FIELD || (high !== '' && high[0] !== type))
    throw new RedisError('ERR the bounds of a query are of one type, and not null');
  const equal = values.map(fieldOf).join('');
  return { definition, from: equal + (low || type), to: high ? equal + high : boundAbovePrefix(equal + type) };
}

/** `memdb.count definition start end value…` */
function count(keys: KeySpace, words: Arguments): Reply {
  const space = spaceOf(keys);
  const part = partOf(words);
  const index = completeIndexOf(space, part.definition);
  space.lastPage = { rows: 0, read: part, rest: undefined };
  return (index && summaryOf(space.keys, space.nowMs, part)?.[0]) ?? 0;
}

/** `memdb.lookup request definition start end value…`: the page of a range, whose names are positions in the index. Hot path. */
function lookup(keys: KeySpace, [word, ...words]: Arguments): Reply {
  const space = spaceOf(keys);
  const request = rangeRequestOf(word);
  const part = partOf(words);
  const asked = { ...part, ...restOfInterval(part, request.position, request.isReverse), hasRows: request.wantsValues };
  const index = completeIndexOf(space, part.definition);
  const { pages } = space;
  return pages.work.withoutLimit(() => pages.searchingNeighbours(() => pageOf(space, index, asked, request)));
}

function pageOf(space: Space, index: Index | undefined, asked: SpacePart, request: RangeRequest): Uint8Array {
  const { isReverse, limit, wantsValues } = request;
  const { indexes, tree } = space.keys;
  const [first, end] = (index && indexes?.ranksOf(index, asked)) ?? [0, 0];
  const entries: string[] = [];
  // Reading a row may remove it, so the entries are collected first.
  tree.eachKey(first, end, (key) => entries.push(key) < limit, isReverse);
  let [rows, bytes, taken, next] = [0, 0, 0, isReverse ? ABOVE_ALL_NAMES : ''];
  const mayHaveExpired = space.keys.dueMs <= space.nowMs;
  beginRangePage(OUT);
  for (; index !== undefined && taken < entries.length; taken++) {
    const position = entries[taken].slice(index.start.length);
    const name = rowNameOf(index, position);
    const row = mayHaveExpired ? space.get(name) : space.keys.peek(name);
    const value = wantsValues && row !== undefined ? row.text : '';
    if (!fitsRangePage(bytes, position.length + value.length)) break;
    next = positionAfter(position, false, isReverse);
    if (row?.exists !== true) continue;
    const at = appendRangeRow(OUT, RowKind.string, position.length, value.length);
    writeText(OUT.bytes, at, position);
    writeText(OUT.bytes, at + position.length, value);
    bytes += position.length + value.length;
    rows++;
  }
  const rest = taken < end - first ? next : undefined;
  finishRangePage(OUT, rows, rest, false);
  space.lastPage = pagePartsOf(asked, request, { rows, next: rest, afterLastRow: next });
  return briefCopy(OUT.bytes, 0, OUT.end);
}

export const INDEX_COMMANDS: readonly Command[] = [
  write(SpaceCommand.define, -2, define, { keys: NO_KEYS }),
  write(SpaceCommand.build, 2, build, { keys: NO_KEYS }),
  write(SpaceCommand.prune, -2, prune, { keys: NO_KEYS }),
  read(SpaceCommand.indexes, 1, list, { keys: NO_KEYS }),
  read(SpaceCommand.duplicates, 3, duplicates, { keys: NO_KEYS }),
  read(SpaceCommand.count, -4, count, { keys: NO_KEYS }),
  read(SpaceCommand.lookup, -5, lookup, { keys: NO_KEYS }),
];
