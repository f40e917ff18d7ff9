import { ELEMENTS_TYPES } from '@memdb/protocol';
import { RdbType, VERSION_VALKEY_9 } from './format.js';
import type { Input, Reading } from './input.js';
import { readIntset, readListpack, readZiplist, readZipmap } from './packed.js';
import { isStreamType, readStream } from './read-stream.js';
import { damaged, type Element, type ElementsType, RdbError, type RdbValue } from './values.js';

/** A collection is passed on in pieces of about this size, so that it need not fit into memory. */
const PIECE_ELEMENTS = 1000;
const PIECE_BYTES: number = 512 * 1024;
const PLAIN_NODE = 1;
const PACKED_NODE = 2;
const MODULE_NAME_LETTERS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';

type ReadElements = (input: Input, name: ElementsType, type: number, isValkey: boolean) => Reading<RdbValue>;

/** An encoding that lies in one string, whose items are `width` words for each element. */
const packed = (
  read: (bytes: Buffer) => string[],
  width: number,
  elementOf = (words: Element): Element => words,
): ReadElements =>
  function* (input, type) {
    yield { type, elements: grouped(read(yield* input.step(() => input.string())), width).map(elementOf) };
  };
const listed =
  (readItem: (input: Input) => Element[]): ReadElements =>
  (input, type) =>
    counted(input, type, () => readItem(input));
const withScore = ([member, score]: Element): Element => scored(member, score);
const packedWithExpiries = packed(readListpack, 3, ([name, value, ms]) => field(name, value, Number(ms)));

/** The reader of each encoding of each type. */
const ENCODINGS: Readonly<Record<ElementsType, Readonly<Record<number, ReadElements>>>> = {
  hash: {
    [RdbType.hash]: listed((input) => [[input.text(), input.text()]]),
    [RdbType.hashZipmap]: packed(readZipmap, 2),
    [RdbType.hashZiplist]: packed(readZiplist, 2),
    [RdbType.hashListpack]: packed(readListpack, 2),
    [RdbType.hashListpackWithExpiries]: packedWithExpiries,
    [RdbType.hashWithExpiries]: (input, name, _type, isValkey) =>
      isValkey
        ? counted(input, name, () => [field(input.text(), input.text(), input.time())])
        : fieldsAfterExpiries(input, 1),
    *[RdbType.hashWithLeastExpiry](input) {
      yield* fieldsAfterExpiries(input, yield* input.step(() => input.time()));
    },
    *[RdbType.hashListpackWithLeastExpiry](input, ...rest) {
      yield* input.step(() => input.time());
      yield* packedWithExpiries(input, ...rest);
    },
  },
  set: {
    [RdbType.set]: listed((input) => [[input.text()]]),
    [RdbType.setIntset]: packed(readIntset, 1),
    [RdbType.setListpack]: packed(readListpack, 1),
  },
  zset: {
    [RdbType.zset]: listed((input) => [scored(input.text(), `${input.double()}`)]),
    [RdbType.zsetWithText]: listed((input) => [scored(input.text(), textScore(input))]),
    [RdbType.zsetZiplist]: packed(readZiplist, 2, withScore),
    [RdbType.zsetListpack]: packed(readListpack, 2, withScore),
  },
  list: {
    [RdbType.list]: listed((input) => [[input.text()]]),
    [RdbType.listZiplist]: packed(readZiplist, 1),
    [RdbType.listOfZiplists]: listed((input) => grouped(readZiplist(input.string()), 1)),
    [RdbType.listOfListpacks]: listed(listNode),
  },
  stream: Object.fromEntries(
    Object.values(RdbType)
      .filter(isStreamType)
      .map((type) => [type, (input: Input) => readStream(input, type)]),
  ),
};

/** Reads the value that follows a key. Throws RdbError. */
export function* readValue(input: Input, type: number, version: number): Reading<RdbValue> {
  const isValkey = version >= VERSION_VALKEY_9;
  if (isValkey && type > RdbType.hashWithExpiries) throw unknownType(type);
  const name = ELEMENTS_TYPES.find((one) => type in ENCODINGS[one]);
  if (name !== undefined) return yield* ENCODINGS[name][type](input, name, type, isValkey);
  switch (type) {
    case RdbType.string:
      return yield { type: 'string', value: yield* input.step(() => input.string()) };
    case RdbType.module: {
      const id = yield* input.step(() => input.bigLength());
      yield* skipModuleData(input);
      return yield { type: 'other', name: moduleName(id) };
    }
    case RdbType.array:
      yield* skipArray(input);
      return yield { type: 'other', name: 'array' };
    default:
      throw unknownType(type);
  }
}

function unknownType(type: number): RdbError {
  return new RdbError(`is damaged, or of a newer server: it has a value of the unknown type ${type}`);
}

/** Reads a count, and then as many items, each of which has some elements. */
function* counted(input: Input, type: ElementsType, readItem: () => Element[]): Reading<RdbValue> {
  let elements: Element[] = [];
  let bytes = 0;
  for (let left = yield* input.step(() => input.length()); left > 0; left--) {
    if (elements.length >= PIECE_ELEMENTS || bytes >= PIECE_BYTES) {
      yield { type, elements, hasMore: true };
      elements = [];
      bytes = 0;
    }
    for (const element of yield* input.step(readItem)) {
      elements.push(element);
      bytes += element[0].length + (element[1]?.length ?? 0);
    }
  }
  yield { type, elements };
}

function grouped(items: readonly string[], width: number): Element[] {
  if (items.length % width !== 0) damaged(`a collection has ${items.length} items, which is no multiple of ${width}`);
  return Array.from({ length: items.length / width }, (_, at) => items.slice(at * width, (at + 1) * width));
}

function listNode(input: Input): Element[] {
  const container = input.length();
  if (container === PLAIN_NODE) return [[input.text()]];
  if (container !== PACKED_NODE) damaged(`a list has a node of the unknown kind ${container}`);
  return grouped(readListpack(input.string()), 1);
}

/** Redis writes each expiry as its distance from the least one, plus 1. */
function fieldsAfterExpiries(input: Input, leastMs: number): Reading<RdbValue> {
  return counted(input, 'hash', () => {
    const distance = input.length();
    return [field(input.text(), input.text(), distance === 0 ? 0 : leastMs + distance - 1)];
  });
}

/** No expiry is 0 in Redis, and -1 in Valkey. */
function field(name: string, value: string, expiresAtMs: number): Element {
  if (!Number.isInteger(expiresAtMs) || expiresAtMs < -1) damaged('the expiry of a field is no time');
  return expiresAtMs > 0 ? [name, value, `${Math.min(expiresAtMs, Number.MAX_SAFE_INTEGER)}`] : [name, value];
}

function scored(member: string, score: string): Element {
  const [, sign] = /^([+-]?)inf(?:inity)?$/i.exec(score) ?? [];
  if (sign !== undefined) return [member, sign === '-' ? '-inf' : 'inf'];
  const number = score.trim() === '' ? Number.NaN : Number(score);
  return Number.isFinite(number) ? [member, `${number}`] : damaged('a score is not a number');
}

function textScore(input: Input): string {
  const length = input.byte();
  return ['nan', 'inf', '-inf'][length - 253] ?? input.raw(length).toString('latin1');
}

/** Nine letters of six bits, and a version of ten. */
function moduleName(id: bigint): string {
  return Array.from({ length: 9 }, (_, at) => MODULE_NAME_LETTERS[Number((id >> BigInt(58 - 6 * at)) & 63n)]).join('');
}

/** A module writes a tag before each number and string, and the tag 0 at its end. */
export function* skipModuleData(input: Input): Reading<never> {
  const skipOne = (): number => {
    const tag = input.length();
    if (tag === 1 || tag === 2) input.bigLength();
    else if (tag === 3 || tag === 4) input.raw(tag === 3 ? 4 : 8);
    else if (tag === 5) input.string();
    else if (tag !== 0) damaged(`a module's data has the unknown tag ${tag}`);
    return tag;
  };
  while ((yield* input.step(skipOne)) !== 0);
}

/** Each element is an index, a tag, and a number or a string. */
function* skipArray(input: Input): Reading<never> {
  const [count] = yield* input.step(() => [input.length(), input.length() === 1 && input.bigLength()] as const);
  for (let left = count; left > 0; left--) {
    yield* input.step(() => {
      input.bigLength();
      return [1, 2].includes(input.length()) ? input.raw(8) : input.string();
    });
  }
}
