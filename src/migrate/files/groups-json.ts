import { parseExpiresAtMs } from '@memdb/protocol';
import type { ConsumerGroup, PendingEntry } from '../../rdb/values.js';
import type { JsonValue } from '../../terminal/json-value.js';

/** The consumer groups of a stream as JSON (docs/design/export-format.md). */

export const GROUPS_ADVICE =
  'its groups must be a list such as [{"name":"g","lastId":"1-0","consumers":["c"],"pending":[["1-0","c","2027-01-31T12:00:00Z",1]]}]';

/** Turns names into JSON strings and back, and checks ids. Each returns undefined for what is invalid. */
export interface GroupWords {
  readonly nameOf: (text: unknown) => string | undefined;
  readonly isId: (text: unknown) => text is string;
}

export function groupsToJson(groups: readonly ConsumerGroup[], encode: (name: string) => string): JsonValue {
  return groups.map(({ name, lastId, entriesRead, consumers, pending }) => ({
    name: encode(name),
    lastId,
    ...(entriesRead !== undefined && { entriesRead }),
    consumers: consumers.map(encode),
    pending: pending.map(({ id, consumer = '', deliveredAtMs, deliveries }) => [
      id,
      encode(consumer),
      new Date(deliveredAtMs).toISOString(),
      deliveries,
    ]),
  }));
}

export function namesInGroups(groups: readonly ConsumerGroup[]): string[] {
  return groups.flatMap(({ name, consumers, pending }) => [
    name,
    ...consumers,
    ...pending.map((one) => one.consumer ?? ''),
  ]);
}

/** Undefined if one is invalid, or two have the same name. */
export function groupsFromJson(items: unknown, words: GroupWords): ConsumerGroup[] | undefined {
  const groups = everyOf(items, (item) => groupOf(item, words));
  return new Set(groups?.map(({ name }) => name)).size === groups?.length ? groups : undefined;
}

function groupOf(item: unknown, words: GroupWords): ConsumerGroup | undefined {
  const { name: text, lastId, entriesRead, consumers: names = [], pending: rows = [], ...others } = Object(item);
  const [name, consumers] = [words.nameOf(text), everyOf(names, words.nameOf)];
  const pending = everyOf(rows, (row) => pendingEntryOf(row, words));
  if (name === undefined || consumers === undefined || pending === undefined || Object.keys(others).length > 0)
    return undefined;
  const isValid = words.isId(lastId) && (entriesRead === undefined || isCount(entriesRead));
  return isValid ? { name, lastId, entriesRead, consumers, pending } : undefined;
}

function pendingEntryOf(row: unknown, words: GroupWords): PendingEntry | undefined {
  const [id, name, time, deliveries]: unknown[] = Array.isArray(row) && row.length === 4 ? row : [];
  const [consumer, deliveredAtMs] = [words.nameOf(name), parseExpiresAtMs(`${time}`)];
  const isValid = words.isId(id) && consumer !== undefined && typeof deliveredAtMs === 'number' && isCount(deliveries);
  return isValid ? { id, consumer, deliveredAtMs, deliveries } : undefined;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0;
}

function everyOf<Item>(items: unknown, read: (item: unknown) => Item | undefined): Item[] | undefined {
  const found = Array.isArray(items) ? items.map(read) : [undefined];
  return found.every((item) => item !== undefined) ? found : undefined;
}
