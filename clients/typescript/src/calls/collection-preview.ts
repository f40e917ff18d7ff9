import {
  type CollectionTypeName,
  type CommandsReply,
  type CommandWords,
  decodeResp,
  type RespValue,
  textBytes,
} from '@memdb/protocol';
import type { Key, OperationOptions } from '../options.js';
import { bytesOf, textOf } from '../request/text.js';

/** An element of a collection. Only that of a hash has a `field`, and only that of a sorted set a `score`. */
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

/** For each type, the commands that count its elements, read the first ones, and read more. */
const READS = {
  hash: ['HLEN KEY', `HSCAN KEY 0 COUNT ${ELEMENTS_MAX}`, 'HSCAN KEY 0 COUNT 100'],
  set: ['SCARD KEY', `SSCAN KEY 0 COUNT ${ELEMENTS_MAX}`, 'SSCAN KEY 0 COUNT 100'],
  zset: ['ZCARD KEY', `ZRANGE KEY 0 ${ELEMENTS_MAX - 1} WITHSCORES`, 'ZRANGE KEY 0 99 WITHSCORES'],
  list: ['LLEN KEY', `LRANGE KEY 0 ${ELEMENTS_MAX - 1}`, 'LRANGE KEY 0 99'],
} as const;
const TYPES = Object.keys(READS) as (keyof typeof READS)[];

/** For tools: reads the type, size and first elements of a collection in one step; undefined if the key holds none. */
export async function previewCollection(
  client: CommandRelay,
  key: Key,
  options?: OperationOptions,
): Promise<CollectionPreview | undefined> {
  // The commands of all types are sent, and those of the other three fail.
  const commands = ['PEXPIRETIME KEY', ...TYPES.flatMap((type) => READS[type].slice(0, 2))].map((command) =>
    command.split(' ').map((word) => (word === 'KEY' ? bytesOf(key) : textBytes(word))),
  );
  const [expiry, ...replies] = (await client.relayCommands(key, commands, false, options)).replies.map(decodeResp);
  for (const [index, type] of TYPES.entries()) {
    const [size, first = null] = replies.slice(2 * index);
    if (typeof size !== 'number' || size === 0) continue;
    const expiresAt = typeof expiry === 'number' && expiry > 0 ? new Date(expiry) : undefined;
    return {
      type,
      size,
      elements: elementsOf(type, first).slice(0, ELEMENTS_MAX),
      expiresAt,
      readMore: READS[type][2],
    };
  }
  return undefined;
}

function elementsOf(type: CollectionTypeName, reply: RespValue): PreviewedElement[] {
  if (!Array.isArray(reply)) return [];
  const words: Uint8Array[] = type === 'hash' || type === 'set' ? reply[1] : reply;
  if (type === 'set' || type === 'list') return words.map((value) => ({ value }));
  return Array.from({ length: words.length / 2 }, (_, index) => {
    const [first, second] = words.slice(2 * index, 2 * index + 2) as [Uint8Array, Uint8Array];
    return type === 'hash' ? { field: first, value: second } : { value: first, score: textOf(second) };
  });
}
