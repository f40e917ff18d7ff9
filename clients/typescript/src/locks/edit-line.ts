import { decodeLockLine, lockEditCommand, type MemDbError, Opcode } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { executeOperation, readStepReply } from '../calls/commands.js';
import { checkedReply, optional, readBytes } from '../collections/replies.js';
import type { OperationOptions } from '../options.js';
import { Form, LANE } from '../request/operation.js';
import type { Version } from '../request/quorum-result.js';
import { type Edit, noLockError, type Ticket } from './tickets.js';

/** Applies the edits to the lock with this stored key, or without any reads it. Returns its line, and the counter of that version. */
export async function editLine(
  calls: Calls,
  key: Uint8Array,
  edits: readonly Edit[],
  given: OperationOptions,
): Promise<{ tickets: Ticket[]; counter: number }> {
  const options = { ...given, [LANE]: 'locks' } as const;
  const { bytes, stamp } = await (edits.length === 0
    ? read(calls, key, options)
    : edit(calls, key, edits, options)
  ).catch((error: MemDbError) => Promise.reject(error.code === 'wrong-type' ? noLockError(key) : error));
  const tickets = bytes === undefined ? [] : decodeLockLine(bytes);
  if (tickets === undefined) throw noLockError(key);
  return { tickets, counter: stamp.counter };
}

function read(calls: Calls, key: Uint8Array, options: OperationOptions): Promise<Version> {
  return calls.runKeyOperation(Opcode.get, Form.version, key, '', { ...options, consistency: 'serial' });
}

async function edit(
  calls: Calls,
  key: Uint8Array,
  edits: readonly Edit[],
  options: OperationOptions,
): Promise<Pick<Version, 'bytes' | 'stamp'>> {
  const operation = executeOperation(key, [lockEditCommand(key, edits)]);
  const { replies, stamp } = await calls.serial(operation, options, readStepReply);
  return { bytes: optional(readBytes)(checkedReply(replies[0])), stamp };
}
