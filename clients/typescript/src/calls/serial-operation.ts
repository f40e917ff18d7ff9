import {
  type AnsweredRange,
  appendBoundedAdd,
  appendLifetime,
  appendSerialAdd,
  appendSerialRequest,
  checkSerialAmount,
  clientOperationId,
  decodeChangeReply,
  decodeCommandsReply,
  decodeResolveReply,
  decodeResp,
  decodeSerialAddReply,
  encodeCommands,
  encodeSerialRequest,
  FRAME_BYTES_FLOOR,
  MemDbError,
  Namespace,
  OPERATION_ID_BYTES,
  Opcode,
  type OperationId,
  type OutgoingSerialRequest,
  Resolution,
  type RespValue,
  readOperationId,
  type SerialName,
  type SerialRequest,
  viewOf,
  withoutOutcome,
  writeOperationId,
} from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Key, Value } from '../options.js';
import type { Random } from '../ports.js';
import { badArgument } from '../request/failures.js';
import type { PreparedRequest, RequestBody } from '../request/prepared-request.js';
import { byteLength, isBytes } from '../request/text.js';
import { AnsweredIds } from './answered-ids.js';
import { checkedKeyBytes, ownKeyBytes } from './arguments.js';

/** The result of `db.resolve`: whether a serial (Paxos) operation was applied. */
export type Settlement = 'applied' | 'not-applied' | 'unknown';

/** A serial (Paxos) operation that has no id yet. Its request is encoded anew, with the id, for each attempt. */
export interface SerialOperation extends SerialName {
  readonly opcode: Opcode;
  /**
   * Commands of a space or an atomic database whose first reply says whether they took effect (`hasTakenEffect`). The database may
   * count them as applied although their condition failed, since testing it removes expired keys.
   */
  readonly isConditional?: boolean;
  /** Encodes the request body of one attempt. `isRepeated` says that an earlier attempt may have been applied. */
  readonly encode: (id: OperationId, isRepeated: boolean, answered: AnsweredRange | undefined) => RequestBody;
}

/** The option by which a gateway makes one attempt of a serial write under an id of its own, so that another process can make the next. */
export const ATTEMPT: unique symbol = Symbol.for('memdb.attempt');

export interface AttemptOption {
  readonly [ATTEMPT]?: {
    readonly id: OperationId;
    /** Whether another attempt may have been made, or may be at the same time. */
    readonly isRepeated: boolean;
    /** How many of the replicas to pass over. */
    readonly skip: number;
  };
}

/** A longer write goes without the range of answered ids, which could make it exceed a node's limit on frames. */
export const WITH_ANSWERED_BYTES_MAX: number = FRAME_BYTES_FLOOR - 128;

/** Builds a serial (Paxos) write to a key; only compare-and-set uses `expected`. `isFixed`: nobody changes the bytes of its key and values. Throws MemDbError for a bad key. */
export function serialKeyOperation(
  opcode: Opcode,
  name: Key,
  {
    expected,
    value,
    ttlMs,
    expiresAtMs = 0,
  }: Pick<OutgoingSerialRequest, 'expected' | 'value' | 'ttlMs' | 'expiresAtMs'>,
  isFixed: boolean = typeof name === 'string' && typeof expected !== 'object' && typeof value !== 'object',
): SerialOperation {
  const key = typeof name === 'string' ? ownKeyBytes(name) : checkedKeyBytes(name);
  const namespace = Namespace.key;
  const isShort = fitsInto(WITH_ANSWERED_BYTES_MAX - key.length, expected, value);
  const isCas = opcode === Opcode.cas;
  // A program may change its bytes once the call has returned, so only fixed ones are encoded as late as they are sent.
  const encode: SerialOperation['encode'] = (id, isRepeated, range) => {
    const answered = isShort ? range : undefined;
    const request = { namespace, key, ttlMs, expiresAtMs, id, answered, isRepeated, expected, value };
    return isFixed ? (out) => appendSerialRequest(out, request, isCas) : encodeSerialRequest(request, isCas);
  };
  return { opcode, namespace, key, encode };
}

/** A character takes at most three bytes, so short text need not be measured. */
function fitsInto(bytes: number, one: Value = '', other: Value = ''): boolean {
  return 3 * (one.length + other.length) <= bytes || byteLength(one) + byteLength(other) <= bytes;
}

/** When the adds of a counter's handle expire. At least one of the two is 0. */
interface Lifetime {
  readonly ttlMs: number;
  readonly expiresAtMs: number;
}

/** Builds the operation for a serial (Paxos, exactly-once) add to a counter. `name` must not change. Throws MemDbError. */
export function serialAddOperation(
  name: Uint8Array,
  amount: bigint,
  { ttlMs, expiresAtMs }: Lifetime,
  awaitsAll: boolean,
): SerialOperation {
  checkSerialAmount(amount);
  const encode: SerialOperation['encode'] = (id, isRepeated, answered) => (out) => {
    appendSerialAdd(out, { name, amount, id, answered, isRepeated, awaitsAll });
    appendLifetime(out, ttlMs, expiresAtMs);
  };
  const opcode = ttlMs + expiresAtMs === 0 ? Opcode.counterAdd : Opcode.counterAddExpiring;
  return { opcode, namespace: Namespace.counter, key: name, encode };
}

export function boundedAddOperation(
  name: Uint8Array,
  amount: bigint,
  max: bigint,
  { ttlMs, expiresAtMs }: Lifetime,
): SerialOperation {
  const encode: SerialOperation['encode'] = (id, isRepeated, answered) => (out) =>
    appendBoundedAdd(out, { name, amount, id, answered, isRepeated, max, ttlMs, expiresAtMs });
  return { opcode: Opcode.counterTryAdd, namespace: Namespace.counter, key: name, encode };
}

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

/** Builds the request that asks whether an operation was applied. It changes no value, so it is safe to retry. */
export function resolveRequest({ id, namespace, key }: OperationReference): PreparedRequest<Settlement> {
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
    target: { kind: 'owners', name: { namespace, key }, skip: 0 },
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
export function storedVerdictRequest({
  id,
  namespace,
  key,
  isInSpace,
}: OperationReference): PreparedRequest<Settlement> {
  const value = encodeCommands([], 2);
  return {
    opcode: isInSpace ? Opcode.spaceExecute : Opcode.execute,
    body: encodeSerialRequest({ namespace, key, ttlMs: 0, id, isRepeated: true, expected: undefined, value }, false),
    target: { kind: 'owners', name: { namespace, key }, skip: 0 },
    read: (...body) => {
      const { applied, replies } = decodeCommandsReply(...body);
      if (!applied) return 'unknown';
      return hasTakenEffect(replies[0] && decodeResp(replies[0])) ? 'applied' : 'not-applied';
    },
  };
}

/** Decodes the reply to a serial (Paxos) counter add: the counter's value. */
export function readSerialAddSum(bytes: Uint8Array, view: DataView, start: number, end: number): bigint {
  return decodeSerialAddReply(bytes, view, start, end).value;
}

/** An operation id, together with the key or counter that the operation targets. */
interface OperationReference extends SerialName {
  readonly id: OperationId;
  readonly isConditional: boolean;
  readonly isInSpace: boolean;
}

/** Formats the `operationId` string that errors carry: id, namespace byte and key, in base64url. */
function formatOperationId(id: OperationId, { opcode, namespace, key, isConditional }: SerialOperation): string {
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
  name: SerialOperation,
): MemDbError {
  // Every attempt of an add that overflows is refused, so none can have been applied.
  const outcome = isRepeated && error.code !== 'counter-overflow' ? 'unknown' : error.outcome;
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
    operationId: formatOperationId(id, name),
  });
}
