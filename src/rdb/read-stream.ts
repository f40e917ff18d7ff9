import { RdbType } from './format.js';
import type { Input, Reading } from './input.js';
import { readListpack } from './packed.js';
import {
  type ConsumerGroup,
  damaged,
  type Element,
  type ElementsValue,
  idNumber,
  idText,
  type PendingEntry,
} from './values.js';

/** The flags of an entry in a listpack. */
const DELETED = 1;
export const SAME_FIELDS = 2;
export const UNKNOWN_COUNT: bigint = 2n ** 64n - 1n;

/** Each later type of streams adds fields. */
const GENERATIONS: readonly number[] = [
  RdbType.stream1,
  RdbType.stream2,
  RdbType.stream3,
  RdbType.stream4,
  RdbType.stream5,
];

export function isStreamType(type: number): boolean {
  return GENERATIONS.includes(type);
}

export function* readStream(input: Input, type: number): Reading<ElementsValue> {
  const generation = GENERATIONS.indexOf(type) + 1;
  let highest = 0n;
  for (let left = yield* input.step(() => input.length()); left > 0; left--) {
    const elements = yield* input.step(() => entriesOfNode(input.string(), readListpack(input.string())));
    for (const [id] of elements) {
      const number = idNumber(id);
      if (number <= highest) damaged(`the ids of a stream do not rise at ${id}`);
      highest = number;
    }
    yield { type: 'stream', elements, hasMore: true };
  }
  // The length comes first. It is wrong in some trimmed streams of Redis 5.
  const [, lastId] = yield* input.step(() => [input.length(), input.id()] as const);
  if (idNumber(lastId) < highest) damaged(`a stream has an entry above its last id, ${lastId}`);
  const [, maxDeletedId, entriesAdded] =
    generation < 2 ? [] : yield* input.step(() => [input.id(), input.id(), input.length()] as const);
  const groups: ConsumerGroup[] = [];
  for (let left = yield* input.step(() => input.length()); left > 0; left--)
    groups.push(yield* readGroup(input, generation));
  if (generation >= 4) yield* skipProducers(input);
  yield { type: 'stream', elements: [], stream: { lastId, entriesAdded, maxDeletedId, groups } };
}

/** A node begins with its counts and the fields of its first entry. Each entry ends with its number of items. */
function entriesOfNode(firstId: Buffer, items: readonly string[]): Element[] {
  if (firstId.length !== 16) damaged(`the id of a stream's node has ${firstId.length} bytes`);
  let at = 0;
  const take = (count: number): string[] => {
    if (count < 0 || at + count > items.length) damaged("a stream's node ends within an entry");
    at += count;
    return items.slice(at - count, at);
  };
  const integer = (): bigint => {
    const [text] = take(1);
    return /^-?\d{1,19}$/.test(text) ? BigInt(text) : damaged("a stream's node has text in the place of a number");
  };
  take(2);
  const firstFields = take(Number(integer()));
  take(1);
  const entries: Element[] = [];
  while (at < items.length) {
    const flags = Number(integer());
    const id = idText(firstId.readBigUInt64BE(0) + integer(), firstId.readBigUInt64BE(8) + integer());
    const fields =
      (flags & SAME_FIELDS) === 0
        ? take(2 * Number(integer()))
        : take(firstFields.length).flatMap((value, index) => [firstFields[index], value]);
    take(1);
    if (fields.length === 0) damaged(`the entry ${id} of a stream has no field`);
    if ((flags & DELETED) === 0) entries.push([id, ...fields]);
  }
  return entries;
}

function* readGroup(input: Input, generation: number): Reading<never, ConsumerGroup> {
  const [name, lastId] = yield* input.step(() => [input.text(), input.id()]);
  const read = generation < 2 ? UNKNOWN_COUNT : yield* input.step(() => input.bigLength());
  const pending = new Map<string, PendingEntry>();
  for (let left = yield* input.step(() => input.length()); left > 0; left--) {
    const [id, deliveredAtMs, deliveries] = yield* input.step(
      () => [input.rawId(), input.time(), input.bigLength()] as const,
    );
    pending.set(id, {
      id,
      consumer: undefined,
      deliveredAtMs,
      deliveries: countOf(deliveries) ?? Number.MAX_SAFE_INTEGER,
    });
  }
  const consumers: string[] = [];
  for (let left = yield* input.step(() => input.length()); left > 0; left--) {
    // The times at which it was last seen, and last active, follow.
    const [consumer] = yield* input.step(() => [input.text(), input.raw(generation < 3 ? 8 : 16)] as const);
    consumers.push(consumer);
    for (let owned = yield* input.step(() => input.length()); owned > 0; owned--) {
      const id = yield* input.step(() => input.rawId());
      const entry = pending.get(id) ?? damaged(`a consumer has the entry ${id}, which is not pending in its group`);
      pending.set(id, { ...entry, consumer });
    }
  }
  // The entries without a consumer are listed once more.
  if (generation >= 5) yield* input.step(() => input.raw(16 * input.length()));
  return { name, lastId, entriesRead: countOf(read), consumers, pending: [...pending.values()] };
}

function countOf(count: bigint): number | undefined {
  return count <= Number.MAX_SAFE_INTEGER ? Number(count) : undefined;
}

/** What Redis remembers for `XADD … IDMP`: settings, the recent ids of each producer, and two statistics. */
function* skipProducers(input: Input): Reading<never> {
  yield* input.step(() => input.id());
  for (let left = yield* input.step(() => input.length()); left > 0; left--) {
    yield* input.step(() => input.string());
    for (let ids = yield* input.step(() => input.length()); ids > 0; ids--)
      yield* input.step(() => [input.string(), input.id()]);
  }
  yield* input.step(() => input.id());
}
