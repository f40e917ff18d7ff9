import {
  type AnsweredRange,
  appendSerialRequest,
  briefCopy,
  type CommandsReply,
  type CommandWords,
  decodeCommandsReply,
  decodeResp,
  encodeMessage,
  type Message,
  Namespace,
  Opcode,
  type OperationId,
  ProtocolError,
  type RespValue,
  stampCounter,
  stampNode,
  VALUE_BYTES_HARD_MAX,
  type WireStamp,
} from '@memdb/protocol';
import type { Key, OperationOptions, Value } from '../options.js';
import { commandsTooLargeError } from '../request/failures.js';
import type { PreparedRequest, ReadBody, RequestBody } from '../request/prepared-request.js';
import { byteLength } from '../request/text.js';
import { checkedKeyBytes } from './arguments.js';
import type { Calls } from './calls.js';
import { type SerialOperation, WITH_ANSWERED_BYTES_MAX } from './serial-operation.js';

/** A node closes the connection on a frame beyond the longest key and value. The rest is for the operation id. */
const COMMANDS_BYTES_MAX: number = VALUE_BYTES_HARD_MAX - 32;
const RESP_VERSION = 2;

export interface RelayOptions extends OperationOptions {
  /** Whether the commands run inside the space at the key. */
  readonly space?: boolean | undefined;
}

/** Runs Redis commands on one key at its proposer. The replies are in RESP2. A write takes effect once. */
export async function runCommands(
  calls: Calls,
  name: Key,
  commands: readonly CommandWords[],
  isWrite: boolean,
  options: RelayOptions | undefined,
): Promise<CommandsReply> {
  const key = ownCopyOf(checkedKeyBytes(name));
  if (isWrite) return calls.serial(executeOperation(key, commands, options?.space), options, decodeCommandsReply);
  return calls.prepared(queryRequest(key, commands, decodeCommandsReply, options?.space), options);
}

/** A Redis command with its keys. Text is encoded as late as it is sent, straight into the connection's buffer. */
export type Words = readonly Value[];

/**
 * Builds the serial operation for commands that may write. Nobody may change the bytes of `key`. Throws MemDbError for a bad key or too
 * many bytes. Hot path.
 */
export function executeOperation(
  key: Uint8Array,
  commands: readonly Words[],
  isSpace = false,
  isConditional = false,
): SerialOperation {
  const isShort = checkedKeyBytes(key).length + checkedSizeOf(commands) <= WITH_ANSWERED_BYTES_MAX;
  const own = ownWordsOf(commands, key);
  const encode: SerialOperation['encode'] = (id, isRepeated, range) =>
    bodyOf(key, own, id, isShort ? range : undefined, isRepeated);
  const opcode = isSpace ? Opcode.spaceExecute : Opcode.execute;
  return { opcode, namespace: Namespace.key, key, encode, isConditional };
}

/** Likewise, the request for commands that only read. */
export function queryRequest<Result>(
  key: Uint8Array,
  commands: readonly Words[],
  read: ReadBody<Result>,
  isSpace = false,
): PreparedRequest<Result> {
  const name = { namespace: Namespace.key, key: checkedKeyBytes(key) };
  checkedSizeOf(commands);
  return {
    opcode: isSpace ? Opcode.spaceQuery : Opcode.query,
    body: bodyOf(key, ownWordsOf(commands, key), undefined, undefined, false),
    target: { kind: 'owners', name, skip: 0 },
    read,
  };
}

function bodyOf(
  key: Uint8Array,
  commands: readonly Words[],
  id: OperationId | undefined,
  answered: AnsweredRange | undefined,
  isRepeated: boolean,
): RequestBody {
  return (out) => {
    const namespace = Namespace.key;
    appendSerialRequest(
      out,
      { namespace, key, ttlMs: 0, expiresAtMs: 0, id, answered, isRepeated, expected: undefined, value: undefined },
      false,
    );
    const versionAt = out.reserve(1);
    out.bytes[versionAt] = RESP_VERSION;
    for (const words of commands) {
      const countAt = out.reserve(4);
      out.view.setUint32(countAt, words.length, true);
      for (const word of words) {
        const at = out.reserve(4);
        if (typeof word === 'string') out.appendText(word);
        else out.append(word);
        out.view.setUint32(at, out.end - at - 4, true);
      }
    }
  };
}

function ownCopyOf(bytes: Uint8Array): Uint8Array {
  return briefCopy(bytes, 0, bytes.length);
}

/** A program may change its bytes once the call has returned. */
function ownWordsOf(commands: readonly Words[], key: Uint8Array): readonly Words[] {
  return commands.map((words) =>
    words.map((word) => (typeof word === 'string' || word === key ? word : ownCopyOf(word))),
  );
}

/** At least the bytes of the encoded commands. A character takes at most three, so short text need not be measured. */
function checkedSizeOf(commands: readonly Words[]): number {
  let bytes = 1;
  for (const words of commands) {
    bytes += 4;
    for (const word of words) bytes += 4 + 3 * word.length;
  }
  if (bytes <= WITH_ANSWERED_BYTES_MAX / 2) return bytes;
  bytes = 1;
  for (const words of commands) bytes = words.reduce((sum, word) => sum + 4 + byteLength(word), bytes + 4);
  if (bytes > COMMANDS_BYTES_MAX) throw commandsTooLargeError(bytes);
  return bytes;
}

/** The reply to a `query` or `execute`. */
export interface StepReply {
  /** Whether the key was written. `SerialCall` needs it: a reply without a write does not count once a retry was sent. */
  readonly applied: boolean;
  /** The stamp of the key after the commands. */
  readonly stamp: WireStamp;
  /** One for each command, or none if their guard has failed. */
  readonly replies: readonly RespValue[];
}

export function readStepReply(bytes: Uint8Array, view: DataView, start: number, end: number): StepReply {
  const { applied, replies } = decodeCommandsReply(bytes, view, start, end);
  const stamp = { counter: stampCounter(view, start), node: stampNode(view, start) };
  return { applied, stamp, replies: replies.map(decodeResp) };
}

export function publishRequest(message: Message): PreparedRequest<number> {
  return {
    opcode: Opcode.publish,
    body: encodeMessage(message),
    target: { kind: 'any' },
    hasEffect: true,
    read: readReceivers,
  };
}

function readReceivers(_bytes: Uint8Array, view: DataView, start: number, end: number): number {
  if (end - start < 4) throw new ProtocolError('bad-request', start, 'the reply to publish is too short');
  return view.getUint32(start, true);
}
