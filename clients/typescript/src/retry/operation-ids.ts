import {
  clientOperationId,
  MemDbError,
  Namespace,
  OPERATION_ID_BYTES,
  Opcode,
  type OperationId,
  readOperationId,
  type SerialName,
  withoutOutcome,
  writeOperationId,
} from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Random } from '../ports.js';
import { badArgument } from '../request/failures.js';
import type { Owners, Request } from '../request/request.js';
import { AnsweredIds } from './answered-ids.js';

/** Length of the header (id and namespace) that precedes the key in a base64url-decoded `operationId`. */
const ID_HEADER_BYTES: number = OPERATION_ID_BYTES + 1;
/** Set in that header's byte of the namespace. */
const [CONDITIONAL_FLAG, SPACE_FLAG] = [0x80, 0x40];

/**
 * Generates the ids by which nodes deduplicate serial (Paxos) operations: a session id and a sequence number. Sequence
 * numbers restart after a cluster reset, so the session id changes then.
 */
export class OperationIds {
  readonly #session: Session;
  readonly #low: number;
  readonly #high: number;
  #answered: AnsweredIds = new AnsweredIds();
  #answeredEra = 0;

  constructor(session: Session, random: Random) {
    this.#session = session;
    this.#low = random.uint32();
    this.#high = random.uint32();
  }

  /**
   * Returns a unique operation id. Its sequence number exceeds every Lamport counter seen, so that nodes do not mistake
   * it for an old id that they have forgotten. `era` is the number of cluster resets.
   */
  next(era: number): OperationId {
    const sequence = this.#session.counter + 1;
    this.#session.observe(sequence);
    return clientOperationId(sequence, this.#low + era, this.#high);
  }

  /** The answered ids of the session that the client has now, after `era` cluster resets. */
  answeredIn(era: number): AnsweredIds {
    if (era !== this.#answeredEra) this.#answered = new AnsweredIds();
    this.#answeredEra = era;
    return this.#answered;
  }

  /** Whether this client generated the operation id before the last cluster reset. `era` counts the resets so far. */
  isFromBeforeReset({ sessionLow, sessionHigh }: OperationId, era: number): boolean {
    const first = clientOperationId(1, this.#low, this.#high);
    return sessionHigh === first.sessionHigh && (sessionLow - first.sessionLow) >>> 0 < era;
  }
}

/** An operation id, together with the key or counter that the operation targets. */
export interface OperationReference extends SerialName {
  readonly id: OperationId;
  readonly isConditional: boolean;
  readonly isInSpace: boolean;
}

/** Formats the `operationId` string that errors carry: id, namespace byte and key, in base64url. */
function formatOperationId(id: OperationId, { opcode, target, isConditional }: Request): string {
  const { namespace, key } = target as Owners;
  const bytes = Buffer.alloc(ID_HEADER_BYTES + key.length);
  writeOperationId(new DataView(bytes.buffer, bytes.byteOffset), 0, id);
  bytes[OPERATION_ID_BYTES] =
    namespace | (isConditional === true ? CONDITIONAL_FLAG : 0) | (opcode === Opcode.spaceExecute ? SPACE_FLAG : 0);
  bytes.set(key, ID_HEADER_BYTES);
  return bytes.toString('base64url');
}

/** Parses an error's `operationId` string into id, namespace and key. Throws MemDbError if it is malformed. */
export function parseOperationId(text: string): OperationReference {
  const bytes = Buffer.from(String(text), 'base64url');
  const kind = bytes[OPERATION_ID_BYTES] ?? 0;
  const namespace = kind & ~(CONDITIONAL_FLAG | SPACE_FLAG);
  const isSound = bytes.length > ID_HEADER_BYTES && namespace <= Namespace.counter;
  if (!isSound || bytes.toString('base64url') !== text) {
    throw badArgument('operationId must be the one that an error of a serial operation carries.');
  }
  const id = readOperationId(new DataView(bytes.buffer, bytes.byteOffset), 0);
  const key = Uint8Array.from(bytes.subarray(ID_HEADER_BYTES));
  return { id, namespace, key, isConditional: (kind & CONDITIONAL_FLAG) !== 0, isInSpace: (kind & SPACE_FLAG) !== 0 };
}

/**
 * Copies an error and adds the operation id. If an earlier attempt may have been applied, the outcome becomes
 * `unknown`.
 */
export function errorWithOperationId(
  error: MemDbError,
  isRepeated: boolean,
  id: OperationId,
  request: Request,
): MemDbError {
  const outcome = isRepeated ? 'unknown' : error.outcome;
  const message =
    outcome === error.outcome
      ? error.message
      : `An earlier attempt may have been applied, or may yet be: ask \`db.resolve(error.operationId)\`. The last attempt: ${withoutOutcome(error.message)}`;
  return new MemDbError(error.code, message, {
    outcome,
    retryable: error.retryable,
    isLasting: error.isLasting,
    node: error.node,
    cause: error.cause,
    operationId: formatOperationId(id, request),
  });
}
