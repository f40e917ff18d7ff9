import {
  decodeChangeReply,
  decodeCommandsReply,
  decodeResolveReply,
  decodeResp,
  encodeCommands,
  encodeSerialRequest,
  Opcode,
  Resolution,
  type RespValue,
  type SerialRequest,
  viewOf,
} from '@memdb/protocol';
import { ownersOf, type Request } from '../request/request.js';
import { isBytes } from '../request/text.js';
import type { OperationReference } from '../retry/operation-ids.js';

/** The result of `db.resolve`: whether a serial (Paxos) operation was applied. */
export type Settlement = 'applied' | 'not-applied' | 'unknown';

/** Builds the request that asks whether an operation was applied. It changes no value, so it is safe to retry. */
export function resolveRequest({ id, namespace, key }: OperationReference): Request<Settlement> {
  const request: SerialRequest = {
    namespace,
    key,
    ttlMs: 0,
    id,
    isRepeated: false,
    expected: undefined,
    value: undefined,
  };
  return {
    opcode: Opcode.resolve,
    body: encodeSerialRequest(request, false),
    target: ownersOf(key, namespace),
    read: readSettlement,
  };
}

function readSettlement(bytes: Uint8Array, view: DataView, start: number, end: number): Settlement {
  const { resolution } = decodeResolveReply(bytes, view, start, end);
  if (resolution === Resolution.applied) return 'applied';
  return resolution === Resolution.notApplied ? 'not-applied' : 'unknown';
}

/** Whether conditional commands took effect, by their first reply. A guard that fails leaves no replies. */
export function hasTakenEffect(first: RespValue | undefined): boolean {
  if (isBytes(first)) return decodeChangeReply(first, viewOf(first), 0, first.length).applied;
  return first === 1 || (typeof first === 'object' && first !== null && 'status' in first);
}

/**
 * Builds the request for the replies that a database keeps of conditional commands that it counts as applied. It is a
 * retry of their id without any commands, so it can change nothing.
 */
export function storedVerdictRequest({ id, namespace, key, isInSpace }: OperationReference): Request<Settlement> {
  const value = encodeCommands([], 2);
  return {
    opcode: isInSpace ? Opcode.spaceExecute : Opcode.execute,
    body: encodeSerialRequest({ namespace, key, ttlMs: 0, id, isRepeated: true, expected: undefined, value }, false),
    target: ownersOf(key, namespace),
    read: (...body) => {
      const { applied, replies } = decodeCommandsReply(...body);
      if (!applied) return 'unknown';
      return hasTakenEffect(replies[0] && decodeResp(replies[0])) ? 'applied' : 'not-applied';
    },
  };
}
