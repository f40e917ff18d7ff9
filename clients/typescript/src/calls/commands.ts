import {
  appendSerialRequest,
  briefCopy,
  COMMANDS_REPLY_FIXED_BYTES,
  type CommandsReply,
  type CommandWords,
  decodeCommandsReply,
  decodeRespAt,
  encodeMessage,
  type Message,
  Namespace,
  Opcode,
  type OutgoingBuffer,
  ProtocolError,
  type RespValue,
  stampCounter,
  stampNode,
  VALUE_BYTES_HARD_MAX,
  type WireStamp,
} from '@memdb/protocol';
import type { Key, OperationOptions, Value } from '../options.js';
import type { Kind } from '../order/place.js';
import { commandsTooLargeError } from '../request/failures.js';
import { WITH_ANSWERED_BYTES_MAX } from '../request/key-requests.js';
import { type AttemptId, type Owners, ownersOf, type ReadBody, type Request } from '../request/request.js';
import { byteLength } from '../request/text.js';
import { ownKeyBytes } from './arguments.js';
import type { Calls } from './calls.js';

/** A node closes the connection on a frame beyond the longest key and value. The rest is for the operation id. */
const COMMANDS_BYTES_MAX: number = VALUE_BYTES_HARD_MAX - 32;
const RESP_VERSION = 2;
const STATUS: number = '+'.charCodeAt(0);
/** In the body of a reply: the number of the commands' replies, and behind that each with its length. */
const FIRST_REPLY_OFFSET: number = COMMANDS_REPLY_FIXED_BYTES + 4;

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
  options: RelayOptions = {},
): Promise<CommandsReply> {
  const own = commands.map((words) => words.map((word) => briefCopy(word, 0, word.length)));
  const request = new CommandsRequest(
    ownersOf(ownKeyBytes(name)),
    options.space === true,
    own,
    isWrite,
    decodeCommandsReply,
  );
  return calls.send(request, calls.context('this call', { timeoutMs: options.timeoutMs, signal: options.signal }));
}

/** A Redis command with its keys. Text is encoded as late as it is sent, straight into the connection's buffer. */
export type Words = readonly Value[];

/** Redis commands that run in one step on one stored key. Nobody may change the arrays or the bytes that it gets. Hot path. */
export class CommandsRequest<Result> implements Request<Result> {
  readonly opcode: Opcode;
  readonly target: Owners;
  readonly read: ReadBody<Result>;
  readonly hasEffect: boolean;
  readonly hasId: boolean;
  readonly commands: readonly Words[];
  readonly isShort: boolean;
  isConditional = false;
  kind: Kind | undefined = undefined;
  innerKeys: readonly Key[] | undefined = undefined;

  /** Throws MemDbError for too many bytes. */
  constructor(target: Owners, isSpace: boolean, commands: readonly Words[], isWrite: boolean, read: ReadBody<Result>) {
    if (isWrite) this.opcode = isSpace ? Opcode.spaceExecute : Opcode.execute;
    else this.opcode = isSpace ? Opcode.spaceQuery : Opcode.query;
    this.target = target;
    this.read = read;
    this.hasEffect = this.hasId = isWrite;
    this.commands = commands;
    this.isShort = target.key.length + checkedSizeOf(commands) <= WITH_ANSWERED_BYTES_MAX;
  }

  body(out: OutgoingBuffer, attempt: AttemptId | undefined): void {
    const head = {
      namespace: Namespace.key,
      key: this.target.key,
      ttlMs: 0,
      id: attempt?.id,
      answered: this.isShort ? attempt?.answered : undefined,
      isRepeated: attempt?.isRepeated === true,
      expected: undefined,
      value: undefined,
    };
    appendSerialRequest(out, head, false);
    const versionAt = out.reserve(1);
    out.bytes[versionAt] = RESP_VERSION;
    for (const words of this.commands) {
      const countAt = out.reserve(4);
      out.view.setUint32(countAt, words.length, true);
      for (const word of words) {
        const at = out.reserve(4);
        if (typeof word === 'string') out.appendText(word);
        else out.append(word);
        out.view.setUint32(at, out.end - at - 4, true);
      }
    }
  }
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
  /** The stamp of the key after the commands. */
  readonly stamp: WireStamp;
  /** One for each command, or none if their guard has failed. */
  readonly replies: readonly RespValue[];
}

/** The replies share one copy of their bytes, which a status does not need. Hot path. */
export function readStepReply(bytes: Uint8Array, view: DataView, start: number, end: number): StepReply {
  if (end - start < FIRST_REPLY_OFFSET) throw cutReplyError(start);
  let own: Uint8Array | undefined;
  const replies: RespValue[] = [];
  for (let at = start + FIRST_REPLY_OFFSET, left = view.getUint32(at - 4, true); left > 0; left--) {
    const next = at + 4 + (at + 4 > end ? 0 : view.getUint32(at, true));
    if (next > end) throw cutReplyError(at);
    if (bytes[at + 4] === STATUS) replies.push(decodeRespAt(bytes, at + 4, next));
    else {
      own ??= briefCopy(bytes, start, end);
      replies.push(decodeRespAt(own, at + 4 - start, next - start));
    }
    at = next;
  }
  return { stamp: { counter: stampCounter(view, start), node: stampNode(view, start) }, replies };
}

/** The reply to a single command, which still lies in `bytes`. Hot path. */
export function readOnlyReply(bytes: Uint8Array, view: DataView, start: number, end: number): RespValue {
  const at = start + FIRST_REPLY_OFFSET + 4;
  if (at > end || view.getUint32(at - 8, true) !== 1 || view.getUint32(at - 4, true) !== end - at)
    throw new ProtocolError('bad-request', start, 'one command has not got one reply');
  return decodeRespAt(bytes, at, end);
}

function cutReplyError(at: number): ProtocolError {
  return new ProtocolError('bad-request', at, 'the reply to commands is cut');
}

export function publishRequest(message: Message): Request<number> {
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
