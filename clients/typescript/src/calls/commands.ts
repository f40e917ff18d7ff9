import {
  type CommandsReply,
  type CommandWords,
  decodeCommandsReply,
  encodeCommands,
  encodeMessage,
  encodeSerialRequest,
  type Message,
  Opcode,
  ProtocolError,
} from '@memdb/protocol';
import type { Key, OperationOptions } from '../options.js';
import type { PreparedRequest } from '../request/prepared-request.js';
import type { Calls } from './calls.js';
import { serialKeyOperation } from './serial-operation.js';

/** Runs Redis commands on one key at its proposer. The replies are in RESP2. A write takes effect once. */
export async function runCommands(
  calls: Calls,
  name: Key,
  commands: readonly CommandWords[],
  isWrite: boolean,
  options: OperationOptions | undefined,
): Promise<CommandsReply> {
  const fields = { expected: undefined, value: encodeCommands(commands, 2), ttlMs: 0 };
  const operation = serialKeyOperation(isWrite ? Opcode.execute : Opcode.query, name, fields);
  if (isWrite) return calls.serial(operation, options, decodeCommandsReply);
  const { namespace, key, opcode } = operation;
  const body = encodeSerialRequest({ ...fields, namespace, key, id: undefined, isRepeated: false }, false);
  const target = { kind: 'owners', name: operation, skip: 0 } as const;
  return calls.prepared({ opcode, body, target, read: decodeCommandsReply }, options);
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
