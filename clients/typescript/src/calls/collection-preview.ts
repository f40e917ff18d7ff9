import {
  byteText,
  type CollectionTypeName,
  type CommandsReply,
  type CommandWords,
  decodeResp,
  ELEMENTS_TYPES,
  type RespValue,
  TYPE_DESCRIPTORS,
  textBytes,
} from '@memdb/protocol';
import type { Key, OperationOptions } from '../options.js';
import { bytesOf, textOf } from '../request/text.js';

/**
 * An element of a collection. That of a hash has a `field`, and that of a sorted set a `score`. An entry of a stream has
 * its id as `field`, and its fields and values, with spaces between them, as `value`. The elements of an atomic database
 * are the names of its keys.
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

interface CommandRelay {
  relayCommands(
    key: Key,
    commands: readonly CommandWords[],
    isWrite: false,
    options?: OperationOptions,
  ): Promise<CommandsReply>;
}

const ELEMENTS_MAX = 10;

const TYPES: readonly CollectionTypeName[] = [...ELEMENTS_TYPES, 'database'];

/** The commands that count the elements of a type, and read the first `most`. */
function readsOf(type: CollectionTypeName, most: number): readonly [count: string, read: string] {
  if (type === 'database') return ['DBSIZE', `SCAN 0 COUNT ${most}`];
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
  // The commands of all types are sent, and those of the other types fail.
  const commands = ['TYPE KEY', 'PEXPIRETIME KEY', ...TYPES.flatMap((type) => readsOf(type, ELEMENTS_MAX))].map(
    (command) => command.split(' ').map((word) => (word === 'KEY' ? bytesOf(key) : textBytes(word))),
  );
  const [typeReply, expiry, ...replies] = (await client.relayCommands(key, commands, false, options)).replies.map(
    decodeResp,
  );
  for (const [index, type] of TYPES.entries()) {
    const [size, first = null] = replies.slice(2 * index);
    const isEmptyStream = type === 'stream' && (typeReply as { readonly status?: string }).status === 'stream';
    if (typeof size !== 'number' || (size === 0 && !isEmptyStream)) continue;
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

/** The elements in the reply to HSCAN, SSCAN, ZRANGE with scores, LRANGE, XRANGE or SCAN. */
export function elementsOf(type: CollectionTypeName, reply: RespValue): PreviewedElement[] {
  if (!Array.isArray(reply)) return [];
  if (type === 'stream')
    return reply.map(([id, words]: [Uint8Array, Uint8Array[]]) => ({
      field: id,
      value: textBytes(words.map(byteText).join(' ')),
    }));
  const words: Uint8Array[] = type === 'list' || type === 'zset' ? reply : reply[1];
  if (type !== 'hash' && type !== 'zset') return words.map((value) => ({ value }));
  return Array.from({ length: words.length / 2 }, (_, index) => {
    const [first, second] = words.slice(2 * index, 2 * index + 2) as [Uint8Array, Uint8Array];
    return type === 'hash' ? { field: first, value: second } : { value: first, score: textOf(second) };
  });
}
