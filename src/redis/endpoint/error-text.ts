import { type ErrorCodeName, MemDbError } from '@memdb/protocol';
import type { ReplyError } from '../../requests/replies.js';
import { NOT_AN_INTEGER } from '../commands/core/arguments.js';
import { STRING_TOO_LONG, WRONG_TYPE_ERROR } from '../commands/core/reply.js';

/**
 * The Redis error prefix for each MemDB error code. Clients retry automatically after some prefixes, so only errors
 * that had no effect may be listed.
 */
const ERROR_PREFIXES: Partial<Record<ErrorCodeName, string>> = {
  'not-founded': 'LOADING',
  'memory-full': 'OOM',
  'storage-full': 'OOM',
  'not-permitted': 'NOPERM',
  aborted: 'TRYAGAIN',
  // The node chose the operation id, and a retry gets a new one.
  'operation-forgotten': 'TRYAGAIN',
};

/** Translates a MemDB error into the text of a Redis error. */
export function errorText(error: MemDbError, isWrite: boolean): string {
  const { code, outcome, retryable, message } = error;
  if (outcome === 'unknown') return `INDOUBT ${message}`;
  if (code === 'no-number') return NOT_AN_INTEGER;
  if (code === 'wrong-type') return WRONG_TYPE_ERROR;
  if (code === 'value-too-large') return `${STRING_TOO_LONG}: ${message}`;
  if (code === 'unavailable' || code === 'timeout') return `${isWrite ? 'NOREPLICAS' : 'CLUSTERDOWN'} ${message}`;
  return `${ERROR_PREFIXES[code] ?? (retryable ? 'TRYAGAIN' : 'ERR')} ${message}`;
}

export function errorOfRefusal({ code, message, outcome }: ReplyError): MemDbError {
  return new MemDbError(code, message, { outcome });
}
