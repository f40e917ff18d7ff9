import {
  type CommandsReply,
  type CommandWords,
  decodeCommandsReply,
  decodeResp,
  encodeCommands,
  encodeMessage,
  encodeSerialRequest,
  type Message,
  Namespace,
  Opcode,
  ProtocolError,
  type RespValue,
  type SerialRequest,
  stampCounter,
  stampNode,
  VALUE_BYTES_HARD_MAX,
  type WireStamp,
} from '@memdb/protocol';
import type { Key, OperationOptions } from '../options.js';
import { commandsTooLargeError } from '../request/failures.js';
import type { PreparedRequest, ReadBody } from '../request/prepared-request.js';
import { checkedKeyBytes } from './arguments.js';
import type { Calls } from './calls.js';
import { type SerialOperation, serialKeyOperation } from './serial-operation.js';

/** A node closes the connection on a frame beyond the longest key and value. The rest is for the operation id. */
const COMMANDS_BYTES_MAX: number = VALUE_BYTES_HARD_MAX - 32;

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
  if (isWrite) return calls.serial(executeOperation(name, commands, options?.space), options, decodeCommandsReply);
  return calls.prepared(queryRequest(name, commands, decodeCommandsReply, options?.space), options);
}

/** Builds the serial operation for commands that may write. Throws MemDbError for a bad key or too many bytes. */
export function executeOperation(name: Key, commands: readonly CommandWords[], isSpace = false): SerialOperation {
  return serialKeyOperation(isSpace ? Opcode.spaceExecute : Opcode.execute, name, fieldsOf(commands));
}

/** Builds the request for commands that only read. Throws MemDbError for a bad key or too many bytes. */
export function queryRequest<Result>(
  name: Key,
  commands: readonly CommandWords[],
  read: ReadBody<Result>,
  isSpace = false,
): PreparedRequest<Result> {
  const target = { namespace: Namespace.key, key: checkedKeyBytes(name) };
  const body = encodeSerialRequest({ ...fieldsOf(commands), ...target, id: undefined, isRepeated: false }, false);
  return {
    opcode: isSpace ? Opcode.spaceQuery : Opcode.query,
    body,
    target: { kind: 'owners', name: target, skip: 0 },
    read,
  };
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

function fieldsOf(commands: readonly CommandWords[]): Pick<SerialRequest, 'expected' | 'value' | 'ttlMs'> {
  let bytes = 1;
  for (const words of commands) bytes = words.reduce((sum, word) => sum + 4 + word.length, bytes + 4);
  if (bytes > COMMANDS_BYTES_MAX) throw commandsTooLargeError(bytes);
  return { expected: undefined, value: encodeCommands(commands, 2), ttlMs: 0 };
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
