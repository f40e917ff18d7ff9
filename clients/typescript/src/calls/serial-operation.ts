import {
  clientOperationId,
  decodeResolveReply,
  decodeSerialAddReply,
  encodeSerialAdd,
  encodeSerialRequest,
  MemDbError,
  Namespace,
  OPERATION_ID_BYTES,
  Opcode,
  type OperationId,
  Resolution,
  readOperationId,
  type SerialName,
  type SerialRequest,
  writeOperationId,
} from '@memdb/protocol';
import type { Session } from '../connection/session.js';
import type { Key } from '../options.js';
import type { Random } from '../ports.js';
import { badArgument, keyError } from '../request/failures.js';
import { isValidKeyLength } from '../request/key-scratch.js';
import type { PreparedRequest } from '../request/prepared-request.js';
import { bytesOf } from '../request/text.js';
import { problemOf } from './arguments.js';

/** The result of `db.resolve`: whether a serial operation was applied. */
export type Settlement = 'applied' | 'not-applied' | 'unknown';

/** A serial operation without its id. It is encoded again for each attempt. */
export interface SerialOperation extends SerialName {
  readonly opcode: Opcode;
  /** The request body of one attempt. `isRepeated`: an earlier attempt may have been applied. */
  readonly encode: (id: OperationId, isRepeated: boolean) => Uint8Array;
}

/** A cas, set, delete or change; only a cas uses `expected`. Throws MemDbError for an invalid key. */
export function keyOperation(
  opcode: Opcode,
  name: Key,
  { expected, value, ttlMs, expiresAtMs = 0 }: Pick<SerialRequest, 'expected' | 'value' | 'ttlMs' | 'expiresAtMs'>,
): SerialOperation {
  const problem = problemOf(name);
  if (problem !== undefined) throw problem;
  const key = bytesOf(name);
  if (!isValidKeyLength(key.length)) throw keyError(key.length);
  const namespace = Namespace.key;
  const encode = (id: OperationId, isRepeated: boolean): Uint8Array =>
    encodeSerialRequest({ namespace, key, ttlMs, expiresAtMs, id, isRepeated, expected, value }, opcode === Opcode.cas);
  return { opcode, namespace, key, encode };
}

/** A serial add to a counter. */
export function addOperation(name: Uint8Array, amount: bigint): SerialOperation {
  const encode = (id: OperationId, isRepeated: boolean): Uint8Array =>
    encodeSerialAdd({ name, amount, id, isRepeated });
  return { opcode: Opcode.counterAdd, namespace: Namespace.counter, key: name, encode };
}

/** Bytes before the key in a decoded `operationId`. */
const NAME_BYTES: number = OPERATION_ID_BYTES + 1;

/** Generates ids for serial operations. Sequences restart after a cluster reset, so each era has its own session. */
export class OperationIds {
  readonly #session: Session;
  readonly #low: number;
  readonly #high: number;

  constructor(session: Session, random: Random) {
    this.#session = session;
    this.#low = random.uint32();
    this.#high = random.uint32();
  }

  /** A new id above every counter seen, so that it is newer than the ids that a key has forgotten, and unique. */
  next(era: number): OperationId {
    const sequence = this.#session.counter + 1;
    this.#session.observe(sequence);
    return clientOperationId(sequence, this.#low + era, this.#high);
  }

  /** Whether this client generated the id in an earlier era, that is, before a cluster reset. */
  isBefore({ sessionLow, sessionHigh }: OperationId, era: number): boolean {
    const first = clientOperationId(1, this.#low, this.#high);
    return sessionHigh === first.sessionHigh && (sessionLow - first.sessionLow) >>> 0 < era;
  }
}

/** Asks whether an operation was applied. It does not change the key's value, so it may be retried. */
export function resolveRequest({ id, namespace, key }: NamedOperation): PreparedRequest<Settlement> {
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

/** Reads the register's value from the reply to a serial add. */
export function readAdded(bytes: Uint8Array, view: DataView, start: number, end: number): bigint {
  return decodeSerialAddReply(bytes, view, start, end).value;
}

/** An operation's id with its key or counter. */
interface NamedOperation extends SerialName {
  readonly id: OperationId;
}

/** The `operationId` of errors: id, one byte of namespace and the key, in base64url. */
function operationText(id: OperationId, { namespace, key }: SerialName): string {
  const bytes = Buffer.alloc(NAME_BYTES + key.length);
  writeOperationId(new DataView(bytes.buffer, bytes.byteOffset), 0, id);
  bytes[OPERATION_ID_BYTES] = namespace;
  bytes.set(key, NAME_BYTES);
  return bytes.toString('base64url');
}

/** Reads what `operationText` wrote. Throws MemDbError `bad-request`. */
export function parseOperation(text: string): NamedOperation {
  const bytes = Buffer.from(text, 'base64url');
  const namespace = bytes[OPERATION_ID_BYTES] ?? 0;
  const isSound = bytes.length > NAME_BYTES && namespace <= Namespace.counter;
  if (!isSound || bytes.toString('base64url') !== text) {
    throw badArgument('operationId must be the one that an error of a serial operation carries.');
  }
  const id = readOperationId(new DataView(bytes.buffer, bytes.byteOffset), 0);
  return { id, namespace, key: Uint8Array.from(bytes.subarray(NAME_BYTES)) };
}

/** Adds the id to an error. If an earlier attempt may have been applied, the outcome becomes `unknown`. */
export function withId(error: MemDbError, isRepeated: boolean, id: OperationId, name: SerialName): MemDbError {
  // Every attempt of an add that overflows is refused, so none can have been applied.
  const outcome = isRepeated && error.code !== 'counter-overflow' ? 'unknown' : error.outcome;
  const message =
    outcome === error.outcome
      ? error.message
      : `An earlier attempt may have been applied, or may yet be: ask \`db.resolve(error.operationId)\`. The last attempt: ${error.message}`;
  return new MemDbError(error.code, message, {
    outcome,
    retryable: error.retryable,
    node: error.node,
    cause: error.cause,
    operationId: operationText(id, name),
  });
}
