import {
  type BatchItem,
  type CasReply,
  type ChangeReply,
  ClientHandshake,
  type CommandsReply,
  Consistency,
  decodeBatchReply,
  decodeCasReply,
  decodeChangeReply,
  decodeCommandsReply,
  decodeCounterValue,
  decodeErrorBody,
  decodeQuorumGetReply,
  decodeResolveReply,
  decodeSerialAddReply,
  encodeCounterAdd,
  encodeSerialAdd,
  encodeSerialRequest,
  Flag,
  FRAME_HEADER_BYTES,
  FrameReader,
  flushTo,
  frameCorrelation,
  frameCounter,
  frameFlags,
  frameOpcode,
  type MemDbError,
  Opcode,
  OutgoingBuffer,
  type QuorumGetReply,
  type ResolveReply,
  Role,
  type SerialAdd,
  type SerialRequest,
  STAMP_BYTES,
  stampCounter,
  stampNode,
  withLifetime,
} from '@memdb/protocol';
import { hasCommands } from '../../../../src/model/operation-table.js';
import type { Random } from '../../../../src/ports/random.js';
import type { Address, Connection, Transport } from '../../../../src/ports/transport.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import { writeFrame, writeGetManyRequest, writeKeyRequest, writeSetRequest } from '../../support/wire.js';

/** Makes a `quorumGet` wait for all replicas. */
export const REPLIES_ALL = 255;

/** The decoded reply to one request. */
export interface BareReply {
  readonly error?: MemDbError;
  readonly absent: boolean;
  readonly counter: number;
  readonly node: number;
  readonly value: string | undefined;
  readonly quorum?: QuorumGetReply;
  /** The value of a counter, or of its register. */
  readonly number?: bigint;
  readonly cas?: CasReply;
  readonly change?: ChangeReply;
  readonly commands?: CommandsReply;
  readonly resolved?: ResolveReply;
  /** The results of a getMany. */
  readonly items?: readonly BatchItem[];
}

/** A bare protocol client on one connection: no routing, no retries, so that a test says exactly who coordinates. */
export class BareClient {
  /** Highest counter seen: the session token. */
  counter = 0;
  closed = false;
  ready = false;
  /** Called once when the connection closes. Pending requests are then never answered. */
  onClosed: (() => void) | undefined;
  /** Why the handshake failed. */
  refused: MemDbError | undefined;
  /** The host of the node at the other end. */
  readonly host: string;
  readonly #out = new OutgoingBuffer();
  readonly #handshake: ClientHandshake;
  readonly #reader: FrameReader;
  readonly #connection: Connection;
  readonly #pending: Map<number, (reply: BareReply) => void> = new Map();
  #correlation = 0;
  #sentRaw = false;
  #isGathering = false;

  constructor(
    ports: { readonly random: Random; readonly transport: Transport },
    address: Address,
    key: { readonly id: string; readonly secret: Uint8Array } = TEST_KEYS.client,
    role: Role = Role.client,
  ) {
    this.host = address.host;
    const identity = new Uint8Array(16);
    ports.random.fill(identity);
    this.#handshake = new ClientHandshake({
      role,
      keyId: key.id,
      secret: key.secret,
      identity,
      random: (bytes) => ports.random.fill(bytes),
    });
    this.#reader = new FrameReader({
      maxFrameBytes: 16 * 1024 * 1024,
      onFrame: (bytes, view, start, end) => this.#onFrame(bytes, view, start, end),
    });
    this.#connection = ports.transport.connect(address, {
      onOpen: () => {
        this.#handshake.start(this.#out);
        this.#flush();
      },
      onData: (bytes, view, start, end) => this.#reader.push(bytes, view, start, end),
      onClose: () => {
        this.closed = true;
        this.onClosed?.();
      },
    });
  }

  /** Requests that have no answer yet. */
  get pending(): number {
    return this.#pending.size;
  }

  set(key: string, value: string, level: number, done: (reply: BareReply) => void, timeoutMs = 2000, ttlMs = 0): void {
    const correlation = this.#expect(done);
    writeSetRequest(this.#out, correlation, timeoutMs, this.counter, 0, level, key, value, 0, ttlMs);
    this.#flush();
  }

  get(key: string, level: number, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#sendKeyRequest(Opcode.get, key, level, done, timeoutMs);
  }

  delete(key: string, level: number, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#sendKeyRequest(Opcode.delete, key, level, done, timeoutMs);
  }

  /** `replies`: 0 for a majority, `REPLIES_ALL`, or a number. */
  quorumGet(key: string, replies: number, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#sendKeyRequest(Opcode.quorumGet, key, replies, done, timeoutMs);
  }

  getMany(keys: readonly string[], level: number, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    writeGetManyRequest(this.#out, this.#expect(done), timeoutMs, this.counter, 0, level, keys);
    this.#flush();
  }

  counterAdd(name: string, level: number, amount: bigint, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#send(Opcode.counterAdd, encodeCounterAdd(level, new TextEncoder().encode(name), amount), done, timeoutMs);
  }

  /** A plain add with a time to live, or a deletion. */
  counterChange(
    name: string,
    level: number,
    add: { amount: bigint; ttlMs: number } | undefined,
    done: (reply: BareReply) => void,
    timeoutMs = 2000,
  ): void {
    const body = withLifetime(
      encodeCounterAdd(level, new TextEncoder().encode(name), add?.amount ?? 0n),
      add?.ttlMs ?? 0,
      0,
    );
    const opcode =
      add === undefined ? Opcode.counterDelete : add.ttlMs === 0 ? Opcode.counterAdd : Opcode.counterAddExpiring;
    this.#send(opcode, body, done, timeoutMs);
  }

  /** Sends a serial add exactly as given, with the caller's operation id. */
  serialAdd(add: SerialAdd, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#send(Opcode.counterAdd, encodeSerialAdd(add), done, timeoutMs);
  }

  counterGet(name: string, level: number, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#sendKeyRequest(Opcode.counterGet, name, level, done, timeoutMs);
  }

  /** Sends a serial operation exactly as given, with the caller's operation id. */
  serial(opcode: number, request: SerialRequest, done: (reply: BareReply) => void, timeoutMs = 2000): void {
    this.#send(opcode, encodeSerialRequest(request, opcode === Opcode.cas), done, timeoutMs);
  }

  /** A request of any kind whose body is a key. */
  ask(opcode: number, key: string, done: (reply: BareReply) => void): void {
    this.#sendKeyRequest(opcode, key, Consistency.quorum, done, 2000);
  }

  /** Raises the session token to `counter`, so that the next request is ordered after it. */
  observe(counter: number): void {
    this.counter = Math.max(this.counter, counter);
  }

  /** Sends all requests that `ask` makes in one write. */
  together(ask: () => void): void {
    this.#isGathering = true;
    ask();
    this.#isGathering = false;
    this.#flush();
  }

  /** Sends bytes as they are. From then on, replies that match no request are ignored. */
  sendRaw(bytes: Uint8Array): void {
    this.#sentRaw = true;
    this.#connection.write(bytes, 0, bytes.length);
  }

  /** Waits for the reply to a request that was sent raw. */
  expectRaw(correlation: number, done: (reply: BareReply) => void): void {
    this.#pending.set(correlation, done);
  }

  /** Stops reading replies. */
  pause(): void {
    this.#connection.pause();
  }

  resume(): void {
    this.#connection.resume();
  }

  close(): void {
    this.#connection.destroy();
  }

  #send(opcode: number, body: Uint8Array, done: (reply: BareReply) => void, timeoutMs: number): void {
    writeFrame(this.#out, opcode, 0, this.#expect(done), timeoutMs, this.counter, 0, body);
    this.#flush();
  }

  #sendKeyRequest(
    opcode: number,
    key: string,
    level: number,
    done: (reply: BareReply) => void,
    timeoutMs: number,
  ): void {
    writeKeyRequest(this.#out, opcode, this.#expect(done), timeoutMs, this.counter, 0, level, key);
    this.#flush();
  }

  #expect(done: (reply: BareReply) => void): number {
    this.#correlation++;
    this.#pending.set(this.#correlation, done);
    return this.#correlation;
  }

  #flush(): void {
    if (!this.#isGathering) flushTo(this.#out, this.#connection);
  }

  #onFrame(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (!this.ready) {
      const step = this.#handshake.onFrame(bytes, view, start, end, this.#out);
      this.#flush();
      if (step.kind === 'failed') this.refused = step.error;
      this.ready = step.kind === 'done';
      return;
    }
    this.observe(frameCounter(view, start));
    if (frameOpcode(view, start) === Opcode.goodbye) return;
    const done = this.#pending.get(frameCorrelation(view, start));
    if (done === undefined && this.#sentRaw) return;
    if (done === undefined) throw new Error('a reply that nobody asked for');
    this.#pending.delete(frameCorrelation(view, start));
    done(readReply(bytes, view, start, end));
  }
}

const BLANK_REPLY: BareReply = { absent: false, counter: 0, node: 0, value: undefined };

function readReply(bytes: Uint8Array, view: DataView, start: number, end: number): BareReply {
  const opcode = frameOpcode(view, start);
  const flags = frameFlags(view, start);
  const body = start + FRAME_HEADER_BYTES;
  if ((flags & Flag.error) !== 0) return { ...BLANK_REPLY, error: decodeErrorBody(bytes, view, body, end) };
  if (opcode === Opcode.quorumGet) {
    const quorum = decodeQuorumGetReply(bytes, view, start, end);
    const value = quorum.value === undefined ? undefined : Buffer.from(quorum.value).toString();
    return { absent: value === undefined, ...quorum.stamp, value, quorum };
  }
  if (opcode === Opcode.counterGet) return { ...BLANK_REPLY, number: decodeCounterValue(view, body, end) };
  if (opcode === Opcode.counterAdd && end - body > STAMP_BYTES) {
    const { stamp, value: number } = decodeSerialAddReply(bytes, view, body, end);
    return { ...BLANK_REPLY, ...stamp, number };
  }
  if (opcode === Opcode.cas) {
    const cas = decodeCasReply(bytes, view, body, end);
    return { ...BLANK_REPLY, ...cas.stamp, cas };
  }
  if (opcode === Opcode.change) {
    const change = decodeChangeReply(bytes, view, body, end);
    return { ...BLANK_REPLY, ...change.stamp, change };
  }
  if (hasCommands(opcode)) {
    const commands = decodeCommandsReply(bytes, view, body, end);
    return { ...BLANK_REPLY, counter: stampCounter(view, body), node: stampNode(view, body), commands };
  }
  if (opcode === Opcode.resolve) {
    const resolved = decodeResolveReply(bytes, view, body, end);
    return { ...BLANK_REPLY, ...resolved.stamp, resolved };
  }
  if (opcode === Opcode.getMany || opcode === Opcode.deleteMany)
    return { ...BLANK_REPLY, items: decodeBatchReply(bytes, view, start, end, opcode) };
  const absent = (flags & Flag.absent) !== 0;
  const isValue = opcode === Opcode.get && !absent;
  const value = isValue ? Buffer.from(bytes.subarray(body + STAMP_BYTES, end)).toString() : undefined;
  return { absent, counter: stampCounter(view, body), node: stampNode(view, body), value };
}

export const LEVEL: typeof Consistency = Consistency;
