import { BodyReader } from './body-reader.js';
import { briefBytes, viewOf } from './bytes.js';
import { STAMP_BYTES } from './stamp.js';

/**
 * Bodies of `query` and `execute`, which run Redis commands on one key at its proposer, and of `publish` (PROTOCOL.md,
 * "Commands").
 *
 * commands  u8 RESP version · for each command: u32 words · for each word: u32 length, bytes
 * reply     stamp · u8 1 written · 3 zero · u32 replies · for each reply, and then each message: u32 length, bytes
 * message   u8 1 sharded · u32 length of the channel · channel · payload
 */

/**
 * The types of collections. A `database` is the root key of an atomic database. The numbers are part of the formats of
 * log and protocol.
 */
export const CollectionType = { hash: 1, set: 2, zset: 3, list: 4, stream: 5, database: 6, space: 7 } as const;
export type CollectionTypeName = keyof typeof CollectionType;

const TYPE_NAMES = Object.keys(CollectionType) as CollectionTypeName[];

/**
 * The name of a collection type, as Redis's `TYPE` command spells it; undefined for 0, or for a type of a later
 * release.
 */
export function collectionTypeName(type: number): CollectionTypeName | undefined {
  return TYPE_NAMES[type - 1];
}

/**
 * The number of a type in the replies to `watch` and `range`. Clients before 0.9.0 fail on a number that they do not know, so a
 * space has that of a database there. Hot path.
 */
export function listedTypeOf(type: number): number {
  return type === CollectionType.space ? CollectionType.database : type;
}

/** A Redis command: its name, and then its arguments. */
export type CommandWords = readonly Uint8Array[];

/** A pub/sub message. Sharded channels (`SPUBLISH`) are a separate namespace from ordinary ones. */
export interface Message {
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
  readonly isSharded: boolean;
}

export interface CommandsReply {
  /** Whether the commands have changed the key. */
  readonly applied: boolean;
  /** One reply for each command, in the RESP version that was asked for. */
  readonly replies: readonly Uint8Array[];
  /** The pub/sub messages that scripts among the commands published. The receiver of this reply must deliver them. */
  readonly messages: readonly Message[];
}

/** Size of the fields that precede the reply count in the response to `query` or `execute`: a timestamp and flags. */
export const COMMANDS_REPLY_FIXED_BYTES: number = STAMP_BYTES + 4;

export function encodedCommandsBytes(commands: readonly CommandWords[]): number {
  let length = 1;
  for (const words of commands) length = words.reduce((sum, word) => sum + 4 + word.length, length + 4);
  return length;
}

export function encodeCommands(commands: readonly CommandWords[], version: number): Uint8Array {
  const bytes = briefBytes(encodedCommandsBytes(commands));
  writeCommands(bytes, viewOf(bytes), 0, commands, version);
  return bytes;
}

/** Encodes commands at `start`, where there is room for `encodedCommandsBytes`. */
export function writeCommands(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  commands: readonly CommandWords[],
  version: number,
): void {
  bytes[start] = version;
  let at = start + 1;
  for (const words of commands) {
    view.setUint32(at, words.length, true);
    at += 4;
    for (const word of words) {
      view.setUint32(at, word.length, true);
      bytes.set(word, at + 4);
      at += 4 + word.length;
    }
  }
}

/** Reads the reply to `query` or `execute`. Throws ProtocolError. */
export function decodeCommandsReply(bytes: Uint8Array, view: DataView, start: number, end: number): CommandsReply {
  const body = new BodyReader('reply to commands', bytes, view, start, end);
  body.stamp();
  const applied = body.flag('written');
  body.zeros(3);
  return decodeRepliesAndMessages(applied, bytes, view, body.at, end);
}

/** Reads the part of that reply which begins with the number of replies. Throws ProtocolError. */
export function decodeRepliesAndMessages(
  applied: boolean,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): CommandsReply {
  const body = new BodyReader('reply to commands', bytes, view, start, end);
  const replies: Uint8Array[] = [];
  for (let left = body.u32('replies'); left > 0; left--) replies.push(body.brief(body.u32('length'), 'reply'));
  const messages: Message[] = [];
  while (body.at < end) {
    const at = body.skip(body.u32('length'), 'message');
    messages.push(decodeMessage(bytes, view, at, body.at));
  }
  return { applied, replies, messages };
}

export function encodeMessage({ channel, payload, isSharded }: Message): Uint8Array {
  const bytes = briefBytes(5 + channel.length + payload.length);
  bytes[0] = Number(isSharded);
  viewOf(bytes).setUint32(1, channel.length, true);
  bytes.set(channel, 5);
  bytes.set(payload, 5 + channel.length);
  return bytes;
}

/** Decodes a pub/sub message: its channel and payload. Throws ProtocolError if it is malformed. */
export function decodeMessage(bytes: Uint8Array, view: DataView, start: number, end: number): Message {
  const body = new BodyReader('message', bytes, view, start, end);
  const isSharded = body.flag('sharded');
  const channel = body.brief(body.u32('length of the channel'), 'channel');
  return { channel, payload: body.brief(end - body.at, 'payload'), isSharded };
}
