import { Output } from './output.js';
import { backLengthBytes, isDisputedLength } from './packed.js';
import { SAME_FIELDS, UNKNOWN_COUNT } from './read-stream.js';
import { type ConsumerGroup, type Element, idNumber, type StreamState } from './values.js';

/** Writes a stream of the type `stream2`, which Redis reads from version 7.0 on. */

/** As Redis does by default. */
const NODE_ENTRIES = 100;
const NODE_BYTES = 4096;

/** The bytes before a long string in a listpack. */
const STRING_HEAD_BYTES = 5;

export interface Writing {
  readonly version: number;
  /** Items of a disputed length get the newer form. No version of the file tells which form a server reads. */
  readonly hasShortBackLengths?: boolean;
  /** When the consumers of a stream count as last seen. */
  readonly nowMs: number;
}

/** The length of a field or value that older and newer servers pack in different ways, if an entry has one. */
export function disputedLengthIn(entries: readonly Element[]): number | undefined {
  const isDisputed = ({ length }: string): boolean => length > 4096 && isDisputedLength(length + STRING_HEAD_BYTES);
  return entries.find((entry) => entry.some(isDisputed))?.find(isDisputed)?.length;
}

export function writeStream(
  out: Output,
  entries: readonly Element[],
  state: StreamState | undefined,
  { hasShortBackLengths = false, nowMs }: Writing,
): void {
  const nodes: Element[][] = [];
  let bytes = NODE_BYTES;
  for (const entry of entries) {
    if (bytes >= NODE_BYTES || nodes[nodes.length - 1].length === NODE_ENTRIES) {
      nodes.push([]);
      bytes = 0;
    }
    nodes[nodes.length - 1].push(entry);
    bytes += entry.reduce((sum, word) => sum + word.length, 0);
  }
  out.length(nodes.length);
  for (const node of nodes) {
    out.length(16);
    out.rawId(node[0][0]);
    out.string(listpackOf(itemsOfNode(node), hasShortBackLengths));
  }
  out.length(entries.length);
  out.id(state?.lastId ?? entries.at(-1)?.[0] ?? '0-0');
  out.id(entries[0]?.[0] ?? '0-0');
  out.id(state?.maxDeletedId ?? '0-0');
  out.length(Math.max(entries.length, state?.entriesAdded ?? 0));
  out.length(state?.groups?.length ?? 0);
  for (const group of state?.groups ?? []) writeGroup(out, group, nowMs);
}

type Item = string | number | bigint;

function itemsOfNode(entries: readonly Element[]): Item[] {
  const namesOf = (entry: Element): string[] => entry.filter((_, at) => at % 2 === 1);
  const firstNames = namesOf(entries[0]);
  const first = idNumber(entries[0][0]);
  const rows = entries.map((entry): Item[] => {
    const id = idNumber(entry[0]);
    const distance = [(id >> 64n) - (first >> 64n), id - first].map((part) => BigInt.asIntN(64, part));
    const names = namesOf(entry);
    const isAlike = names.length === firstNames.length && names.every((name, at) => name === firstNames[at]);
    const fields = isAlike ? entry.filter((_, at) => at > 0 && at % 2 === 0) : [names.length, ...entry.slice(1)];
    return [isAlike ? SAME_FIELDS : 0, ...distance, ...fields, 3 + fields.length];
  });
  return [entries.length, 0, firstNames.length, ...firstNames, 0, ...rows.flat()];
}

function listpackOf(items: readonly Item[], hasShortBackLengths: boolean): Uint8Array {
  const out = new Output();
  out.integer(0, 4);
  out.integer(Math.min(items.length, 0xffff), 2);
  for (const item of items) {
    const start = out.size;
    writeItem(out, item);
    const length = out.size - start;
    // Seven bits in each byte, to be read backwards: all bytes but the first have their high bit set.
    const count = backLengthBytes(length) + Number(!hasShortBackLengths && isDisputedLength(length));
    for (let at = count - 1; at >= 0; at--) out.byte(((length >>> (7 * at)) & 127) | (at === count - 1 ? 0 : 128));
  }
  out.byte(0xff);
  const bytes = out.take();
  bytes.writeUInt32LE(bytes.length);
  return bytes;
}

function writeItem(out: Output, item: Item): void {
  if (typeof item === 'string') {
    out.byte(item.length < 64 ? 0x80 | item.length : 0xf0);
    if (item.length >= 64) out.integer(item.length, 4);
    out.raw(item);
  } else if (item >= 0 && item < 128) out.byte(Number(item));
  else {
    const isShort = item >= -32_768 && item < 32_768;
    out.byte(isShort ? 0xf1 : 0xf4);
    out.integer(item, isShort ? 2 : 8);
  }
}

function writeGroup(
  out: Output,
  { name, lastId, entriesRead, consumers, pending }: ConsumerGroup,
  nowMs: number,
): void {
  out.string(name);
  out.id(lastId);
  out.length(entriesRead ?? UNKNOWN_COUNT);
  out.length(pending.length);
  const owned = new Map<string, string[]>(consumers.map((consumer) => [consumer, []]));
  // This type gives each pending entry a consumer.
  for (const { id, consumer = '', deliveredAtMs, deliveries } of pending) {
    out.rawId(id);
    out.integer(deliveredAtMs, 8);
    out.length(deliveries);
    owned.getOrInsert(consumer, []).push(id);
  }
  out.length(owned.size);
  for (const [consumer, ids] of owned) {
    out.string(consumer);
    out.integer(Math.floor(nowMs), 8);
    out.length(ids.length);
    for (const id of ids) out.rawId(id);
  }
}
