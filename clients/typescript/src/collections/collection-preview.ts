import {
  ABOVE_ALL_NAMES,
  byteText,
  type CollectionTypeName,
  databaseOfBytes,
  decodeRangePage,
  ELEMENTS_TYPES,
  elementsOfItems,
  encodeRangeRequest,
  isAtomicDatabase,
  RANGE_COMMAND,
  type RespValue,
  SpaceCommand,
  TYPE_DESCRIPTORS,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { CommandRelay } from '../calls/send-commands.js';
import { sendCommands } from '../calls/send-commands.js';
import type { Key, OperationOptions } from '../options.js';
import { bytesOf, isBytes, textOf } from '../request/text.js';
import { checkedReply } from './replies.js';

/**
 * An element of a collection. That of a hash has a `field`, and that of a sorted set a `score`. An entry of a stream has
 * its id as `field`, and its fields and values, with spaces between them, as `value`. The elements of an atomic database
 * or a space are the names of its keys.
 */
export interface PreviewedElement {
  readonly field?: Uint8Array;
  readonly value: Uint8Array;
  /** As Redis spells it: a decimal number, `inf` or `-inf`. */
  readonly score?: string;
}

/** What tools show of a collection. */
export interface CollectionPreview {
  readonly type: CollectionTypeName;
  /** The number of its elements. */
  readonly size: number;
  /** The first ones. There are none if they are too long for one reply. */
  readonly elements: readonly PreviewedElement[];
  readonly expiresAt: Date | undefined;
  /** The Redis command that reads more of them, with `KEY` in the place of the key. */
  readonly readMore: string;
}

const ELEMENTS_MAX = 10;

/** The commands that count the elements of a type, and read the first `most`. */
function readsOf(type: CollectionTypeName, most: number): readonly [count: string, read: string] {
  if (type === 'database' || type === 'space') return ['DBSIZE', `SCAN 0 COUNT ${most}`];
  const { count, page } = TYPE_DESCRIPTORS[type];
  const [name, ...rest] = page(most);
  return [`${count} KEY`.toUpperCase(), `${name} KEY ${rest.join(' ')}`.toUpperCase()];
}

/** For tools: reads the type, size and first elements of a collection in one step; undefined if the key holds none. */
export async function previewCollection(
  client: CommandRelay,
  key: Key,
  options?: OperationOptions,
): Promise<CollectionPreview | undefined> {
  const stored = bytesOf(key);
  // The commands of all types are sent, and those of the other types fail. Those for a database need the rights to one.
  const isRoot = isAtomicDatabase(databaseOfBytes(stored, 0, stored.length));
  const types: readonly CollectionTypeName[] = isRoot ? [...ELEMENTS_TYPES, 'database'] : ELEMENTS_TYPES;
  const commands = ['TYPE KEY', 'PEXPIRETIME KEY', ...types.flatMap((type) => readsOf(type, ELEMENTS_MAX))].map(
    (command) => command.split(' ').map((word) => (word === 'KEY' ? key : word)),
  );
  const [typeReply, expiry, ...replies] = await sendCommands(client, key, commands, false, options);
  if ((typeReply as { readonly status?: string }).status === 'space') return previewSpace(client, key, options);
  for (const [index, type] of types.entries()) {
    const [size, first = null] = replies.slice(2 * index);
    const isNamed = (typeReply as { readonly status?: string }).status === type;
    if (typeof size !== 'number' || (size === 0 && !isNamed)) continue;
    const expiresAt = typeof expiry === 'number' && expiry > 0 ? new Date(expiry) : undefined;
    return {
      type,
      size,
      elements: elementsOf(type, first).slice(0, ELEMENTS_MAX),
      expiresAt,
      readMore: readsOf(type, 100)[1],
    };
  }
  return undefined;
}

async function previewSpace(
  client: CommandRelay,
  key: Key,
  options: OperationOptions | undefined,
): Promise<CollectionPreview | undefined> {
  const range = {
    from: '',
    to: ABOVE_ALL_NAMES,
    database: 0,
    prefix: '',
    position: '',
    delimiter: '',
    limit: ELEMENTS_MAX,
  };
  const commands = [
    [SpaceCommand.size],
    [RANGE_COMMAND, encodeRangeRequest({ ...range, isReverse: false, wantsValues: false })],
  ];
  const [facts, page] = (await sendCommands(client, key, commands, false, { ...options, space: true })).map(
    checkedReply,
  );
  const [size = 0, , expiresAtMs = 0] = (facts as RespValue[]).map(Number);
  if (size + expiresAtMs === 0 || !isBytes(page)) return undefined;
  const elements = decodeRangePage(page, viewOf(page), 0, page.length).rows.map(({ name }) => ({
    value: name.slice(),
  }));
  return {
    type: 'space',
    size,
    elements,
    expiresAt: expiresAtMs > 0 ? new Date(expiresAtMs) : undefined,
    readMore: 'KEYS *',
  };
}

/** The elements in the reply to HSCAN, SSCAN, ZRANGE with scores, LRANGE, XRANGE or SCAN. */
export function elementsOf(type: CollectionTypeName, reply: RespValue): PreviewedElement[] {
  if (!Array.isArray(reply)) return [];
  if (type === 'database' || type === 'space') return reply[1].map((value: Uint8Array) => ({ value }));
  const { paging, parts } = TYPE_DESCRIPTORS[type];
  return elementsOfItems(type, paging === 'scan' ? reply[1] : reply).map((words) => {
    const [first, second] = words as [Uint8Array, Uint8Array];
    if (parts[0] === 'value') return parts[1] === 'score' ? { value: first, score: textOf(second) } : { value: first };
    return { field: first, value: words.length === 2 ? second : textBytes(words.slice(1).map(byteText).join(' ')) };
  });
}
