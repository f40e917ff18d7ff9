import { RdbType, VERSION_REDIS_7_4, VERSION_VALKEY_9 } from './format.js';
import type { Output } from './output.js';
import type { ElementsType, ElementsValue, StringValue } from './values.js';
import { type Writing, writeStream } from './write-stream.js';

/** Redis does not start from a file in which a field expires later than this, in the year 10889. */
const REDIS_FIELD_EXPIRY_MAX: number = 2 ** 48 - 1;

/** A whole value, in which no field or member occurs twice. */
export type WritableValue = StringValue | ElementsValue;

export function hasExpiringFields(value: WritableValue): boolean {
  return value.type === 'hash' && value.elements.some((element) => element.length > 2);
}

type WriteElements = (out: Output, value: ElementsValue, type: number, writing: Writing) => void;

/** The plain encoding of each type. */
const WRITERS: Readonly<Record<ElementsType, readonly [type: number, write: WriteElements]>> = {
  hash: [RdbType.hash, writeElements],
  set: [RdbType.set, writeElements],
  zset: [RdbType.zset, writeElements],
  list: [RdbType.list, writeElements],
  stream: [RdbType.stream2, (out, { elements, stream }, _type, writing) => writeStream(out, elements, stream, writing)],
};

/** The type in which `writeValue` writes. Below `VERSION_REDIS_7_4` a hash loses the expiries of its fields. */
export function typeOf(value: WritableValue, version: number): number {
  if (value.type === 'string') return RdbType.string;
  if (version < VERSION_REDIS_7_4 || !hasExpiringFields(value)) return WRITERS[value.type][0];
  return version >= VERSION_VALKEY_9 ? RdbType.hashWithExpiries : RdbType.hashWithLeastExpiry;
}

/** Writes the plain encodings. A server packs a small collection as it loads it. */
export function writeValue(out: Output, value: WritableValue, type: number, writing: Writing): void {
  if (value.type === 'string') out.string(value.value);
  else WRITERS[value.type][1](out, value, type, writing);
}

function writeElements(out: Output, { elements }: ElementsValue, type: number): void {
  const hasLeast = type === RdbType.hashWithLeastExpiry;
  const leastMs = hasLeast
    ? elements.reduce((least, [, , ms = least]) => Math.min(least, Number(ms)), REDIS_FIELD_EXPIRY_MAX)
    : 0;
  if (hasLeast) out.integer(leastMs, 8);
  out.length(elements.length);
  for (const [first, second, ms] of elements) {
    if (hasLeast) out.length(ms === undefined ? 0 : Math.min(Number(ms), REDIS_FIELD_EXPIRY_MAX) - leastMs + 1);
    out.string(first);
    if (type === RdbType.zset) out.double(Number(second.replace(/inf$/, 'Infinity')));
    else if (second !== undefined) out.string(second);
    if (type === RdbType.hashWithExpiries) out.integer(Number(ms ?? -1), 8);
  }
}
