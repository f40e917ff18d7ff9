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
import type { ClientPorts } from '../ports.js';
import { badArgument, keyError } from '../request/failures.js';
import { isSoundKeyLength } from '../request/key-scratch.js';
import type { PreparedRequest, ReadBody } from '../request/prepared-request.js';
import { backoffMs, pause, RETRY_FIRST_MS, RETRY_MAX_MS } from '../request/retry.js';
import { bytesOf } from '../request/text.js';
import { problemOf } from './arguments.js';

/** The result of `db.resolve`: whether a serial operation was applied. */
export type Settlement = 'applied' | 'not-applied' | 'unknown';

/** A serial operation without its id. It is encoded again for each attempt. */
export interface SerialAsk extends SerialName {
  readonly opcode: Opcode;
  /** The request body of one attempt. `isRepeated`: an earlier attempt may have been applied. */
  readonly encode: (id: OperationId, isRepeated: boolean) => Uint8Array;
}

/** A cas, set, delete or change; only a cas uses `expected`. Throws MemDbError for an invalid key. */
export function keyAsk(
  opcode: Opcode,
  name: Key,
  { expected, value, ttlMs }: Pick<SerialRequest, 'expected' | 'value' | 'ttlMs'>,
): SerialAsk {
  const problem = problemOf(name);
  if (problem !== undefined) throw problem;
  const key = bytesOf(name);
  if (!isSoundKeyLength(key.length)) throw keyError(key.length);
  const namespace = Namespace.key;
  const encode = (id: OperationId, isRepeated: boolean): Uint8Array =>
    encodeSerialRequest({ namespace, key, ttlMs, id, isRepeated, expected, value }, opcode === Opcode.cas);
  return { opcode, namespace, key, encode };
}

/** An add to the register of a counter. */
export function addAsk(name: Uint8Array, amount: bigint): SerialAsk {
  const encode = (id: OperationId, isRepeated: boolean): Uint8Array =>
    encodeSerialAdd({ name, amount, id, isRepeated });
  return { opcode: Opcode.counterAdd, namespace: Namespace.counter, key: name, encode };
}

/** Sends one attempt, which may take `timeoutMs`. */
export type SendAttempt<Result> = (request: PreparedRequest<Result>, timeoutMs: number) => Promise<Result>;

/** Bytes before the key in the text that names an operation. */
const NAME_BYTES: number = OPERATION_ID_BYTES + 1;
/** An attempt may take this fraction of the remaining time, but at least ATTEMPT_MS_MIN, before the next is sent. */
const ATTEMPT_PART = 0.4;
const ATTEMPT_MS_MIN = 100;
/** How often an operation gets a new id because its id is older than the key's memory. Each costs a round trip. */
const FRESH_IDS_MAX = 3;

/**
 * Gives each serial operation an id and resends it until it is answered. Nodes recognize retries by the id, so the
 * operation takes effect once (docs/design/serial-keys.md#an-operation-has-its-effect-once).
 */
export class SerialOperations {
  readonly #session: Session;
  readonly #ports: ClientPorts;
  readonly #low: number;
  readonly #high: number;
  #sequence = 0;

  constructor(session: Session, ports: ClientPorts) {
    this.#session = session;
    this.#ports = ports;
    this.#low = ports.random.uint32();
    this.#high = ports.random.uint32();
  }

  /** Resolves with the result of `read`. Errors carry the operation's id. `send` must use the same `signal`. */
  async run<Result>(
    ask: SerialAsk,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    send: SendAttempt<Result>,
    read: ReadBody<Result>,
  ): Promise<Result> {
    const { clock, timers, random } = this.#ports;
    const endMs = clock.monotonicMs() + timeoutMs;
    let id = this.#nextId();
    let freshIds = 0;
    let isRepeated = false;
    for (let attempt = 0; ; attempt++) {
      const leftMs = Math.max(1, endMs - clock.monotonicMs());
      const attemptMs = Math.min(leftMs, Math.max(ATTEMPT_MS_MIN, leftMs * ATTEMPT_PART));
      try {
        const body = ask.encode(id, isRepeated);
        const target = { kind: 'owners', name: ask, skip: attempt } as const;
        return await send({ opcode: ask.opcode, acts: true, hasId: true, body, target, read }, Math.ceil(attemptMs));
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        // The first retry is immediate. Later ones back off, because a node without a majority refuses at once.
        const pauseMs = attempt === 0 ? 0 : backoffMs(attempt - 1, RETRY_FIRST_MS, RETRY_MAX_MS, random);
        const isOver = endMs - clock.monotonicMs() < Math.max(1, pauseMs);
        if (error.code === 'operation-forgotten' && error.outcome === 'not-applied' && !isRepeated) {
          // No node has seen this id, but it is older than all that the key remembers. A newer one is needed.
          if (isOver || ++freshIds > FRESH_IDS_MAX) throw error;
          id = this.#nextId();
          continue;
        }
        const isLost = error.outcome === 'unknown' && error.retryable;
        if (isLost) isRepeated = true;
        if (!isLost && !(isRepeated && error.retryable)) throw withId(error, isRepeated, id, ask);
        if (isOver || error.code === 'aborted') throw withId(error, isRepeated, id, ask);
        if (pauseMs !== 0) await pause(timers, pauseMs, signal);
      }
    }
  }

  #nextId(): OperationId {
    // Above every counter seen, so that it is newer than the ids that the key has forgotten, and never repeats.
    this.#sequence = Math.max(this.#sequence, this.#session.counter) + 1;
    this.#session.observe(this.#sequence);
    return clientOperationId(this.#sequence, this.#low, this.#high);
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
function withId(error: MemDbError, isRepeated: boolean, id: OperationId, name: SerialName): MemDbError {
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
