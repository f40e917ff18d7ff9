import {
  byteText,
  type ChangeReply,
  Consistency,
  decodeChangeReply,
  decodeErrorBody,
  decodeScanReply,
  decodeWatchReply,
  encodeScanRequest,
  Flag,
  FRAME_HEADER_BYTES,
  frameBytes,
  frameCorrelation,
  frameFlags,
  type KeyChange,
  Namespace,
  Opcode,
  OutgoingBuffer,
  type ScanPlace,
  type ScanReply,
  STAMP_BYTES,
  stampCounter,
  stampNode,
  TTL_MS_MAX,
  viewOf,
  type WatchReply,
  type WatchRequest,
} from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { LamportClock } from '../../model/lamport-clock.js';
import { readDeadline } from '../../model/record.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { ReplyError, ReplyTarget } from '../../replies/replies.js';
import { Request } from '../../replies/request.js';
import { SerialOperation } from '../../serial/operation.js';
import type { Operations } from '../../server/operations.js';
import { ClusterDatabase } from '../commands/cluster-database.js';
import type { KeySteps } from '../commands/key-steps.js';
import type { KeyStep } from '../commands/key-view.js';
import { KEYS_AT_ONCE } from '../commands/key-window.js';
import { HeldCalls } from './held-calls.js';

export interface NodeDatabaseOptions {
  readonly operations: Operations;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly timers: Timers;
  /** Shared by all connections of the node. */
  readonly steps: () => KeySteps;
}

/** The connection that a database belongs to. */
export interface DatabaseSession {
  readonly closed: boolean;
  readonly saturation: ReplyError | undefined;
}

/** What SELECT changes. It is read anew for each call. */
export interface DatabaseSelection {
  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  readonly prefix: Uint8Array | undefined;
}

interface Call {
  readonly opcode: number;
  readonly resolve: (result: never) => void;
  readonly reject: (error: Error) => void;
}

type Decoder = (bytes: Uint8Array, view: DataView, body: number, end: number, flags: number) => unknown;

/** How a reply frame is read, by opcode. `set` and `delete` have no result. */
const DECODERS: Readonly<Partial<Record<number, Decoder>>> = {
  [Opcode.get]: contentOf,
  [Opcode.contains]: (_bytes, _view, _body, _end, flags) => (flags & Flag.absent) === 0,
  [Opcode.change]: decodeChangeReply,
  [Opcode.scan]: decodeScanReply,
  [Opcode.watch]: decodeWatchReply,
};
const NO_BYTES = new Uint8Array(0);
const OPERATION = new SerialOperation();
const DEADLINE_BYTES = 8;

/** The keys of the cluster as commands of one connection see them. Each call becomes an operation of this node. */
export class NodeDatabase extends ClusterDatabase implements ReplyTarget {
  readonly trace: undefined = undefined;
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  inflight = 0;
  dirty = false;
  readonly session: DatabaseSession;
  readonly #selection: DatabaseSelection;
  readonly #options: NodeDatabaseOptions;
  readonly #request: Request = new Request();
  readonly #calls: Map<number, Call> = new Map();
  /** By key: the steps in flight, and the read that preceded the first of them. */
  readonly #stepping: Map<string, { steps: number; readonly read: Promise<KeyContent> }> = new Map();
  readonly #held: HeldCalls;
  #correlation = 0;

  constructor(options: NodeDatabaseOptions, session: DatabaseSession, selection: DatabaseSelection) {
    super();
    this.#options = options;
    this.#selection = selection;
    this.session = session;
    this.#held = new HeldCalls(options.timers, options.turn, () => options.operations.deadlineOf(0));
  }

  /** Whether operations wait for the node to have room. */
  get isHeldUp(): boolean {
    return !this.#held.isEmpty;
  }

  get closed(): boolean {
    return this.session.closed;
  }

  get saturation(): ReplyError | undefined {
    return this.session.saturation;
  }

  get(key: Uint8Array, mayBeStale = false): Promise<KeyContent> {
    return this.#onKey(Opcode.get, readLevel(mayBeStale), key, NO_BYTES, 0);
  }

  has(key: Uint8Array, mayBeStale = false): Promise<boolean> {
    return this.#onKey(Opcode.contains, readLevel(mayBeStale), key, NO_BYTES, 0);
  }

  async set(key: Uint8Array, value: Uint8Array, expiresAtMs: number): Promise<void> {
    const { operations, turn } = this.#options;
    if (expiresAtMs - turn.beginMs < TTL_MS_MAX || operations.carriesDeadlines) {
      return this.#onKey(Opcode.set, Consistency.quorum, key, value, expiresAtMs);
    }
    // Programs write 2147483647 seconds for "never". Only a change carries such a deadline to an older release.
    const expiry = { kind: 'at', ms: expiresAtMs, unlessSet: false } as const;
    await this.change(key, { condition: { kind: 'none' }, effect: { kind: 'put', value }, expiry, tells: 'nothing' });
  }

  delete(key: Uint8Array): Promise<void> {
    return this.#onKey(Opcode.delete, Consistency.quorum, key, NO_BYTES, 0);
  }

  change(key: Uint8Array, change: KeyChange): Promise<ChangeReply> {
    const { effect } = change;
    return this.#callWhenRoom(Opcode.change, key.length + ('value' in effect ? effect.value.length : 0), (request) => {
      OPERATION.reset('change', Namespace.key).change.load(change);
      OPERATION.key.pointToAll(this.prefixed(key));
      this.#options.operations.runSerially(request, OPERATION);
    });
  }

  async step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result> {
    const stored = this.prefixed(key);
    const name = byteText(stored);
    // The first step's read follows the connection's earlier commands. Later steps queue behind that step, and read anew.
    const read = (): Promise<KeyContent> => this.#onKey(Opcode.get, Consistency.one, key, NO_BYTES, 0, true);
    const running = this.#stepping.get(name) ?? { steps: 0, read: read() };
    this.#stepping.set(name, running);
    const isFirst = running.steps++ === 0;
    try {
      const content = await running.read;
      return await this.#options.steps().run(stored, isFirst ? content : undefined, step);
    } finally {
      if (--running.steps === 0) this.#stepping.delete(name);
    }
  }

  pause(): Promise<void> {
    return new Promise((resolve) => this.#options.timers.endOfTurn(resolve));
  }

  /** Polls the change feed. Its keys have their database prefixes. */
  watch(asked: WatchRequest): Promise<WatchReply> {
    return this.#call(Opcode.watch, (request) => {
      request.deadlineMs += asked.waitMs;
      this.#options.operations.watch(request, asked);
    });
  }

  protected get prefix(): Uint8Array | undefined {
    return this.#selection.prefix;
  }

  protected storedPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply> {
    const body = encodeScanRequest(place, prefix);
    return this.#call(Opcode.scan, (request) => {
      this.#options.operations.scan(request, body, viewOf(body), 0, body.length);
    });
  }

  #onKey<Result>(
    opcode: number,
    level: number,
    key: Uint8Array,
    value: Uint8Array,
    expiresAtMs: number,
    precedesWrite = false,
  ): Promise<Result> {
    const { prefix = NO_BYTES } = this;
    const isWrite = opcode === Opcode.set || opcode === Opcode.delete;
    return this.#callWhenRoom(opcode, isWrite ? prefix.length + key.length + value.length : undefined, (request) => {
      const bytes = joined(prefix, key, value);
      request.consistency = level;
      request.expiresAtMs = expiresAtMs;
      request.tellsDeadline = opcode === Opcode.get;
      request.precedesWrite = precedesWrite;
      const { keyValue } = request;
      keyValue.bytes = bytes;
      keyValue.view = viewOf(bytes);
      keyValue.keyStart = 0;
      keyValue.keyLength = prefix.length + key.length;
      keyValue.valueStart = keyValue.keyLength;
      keyValue.valueLength = value.length;
      this.#options.operations.run(request);
    });
  }

  /** Queues the call while the node has no room, or earlier calls wait. `written`: bytes, or undefined for a read. */
  #callWhenRoom<Result>(opcode: number, written: number | undefined, run: (request: Request) => void): Promise<Result> {
    const { operations } = this.#options;
    const isHeldUp = (): boolean =>
      this.inflight >= KEYS_AT_ONCE || (written !== undefined && operations.isHeldUp(this.inflight + 1, written));
    if (this.#held.isEmpty && !isHeldUp()) return this.#call(opcode, run);
    return new Promise((resolve) => {
      this.#held.add({ isHeldUp, begin: () => resolve(this.#call(opcode, run)) });
    });
  }

  #call<Result>(opcode: number, run: (request: Request) => void): Promise<Result> {
    return new Promise((resolve, reject) => {
      const request = this.#request;
      const correlation = this.#correlation++ >>> 0;
      this.#calls.set(correlation, { opcode, resolve, reject });
      this.inflight++;
      request.target = this;
      request.opcode = opcode;
      request.correlation = correlation;
      request.deadlineMs = this.#options.operations.deadlineOf(0);
      // Redis clients send no token, so assume that the client has seen every stamp that this node has.
      request.token = this.#options.lamport.current;
      request.isForwarded = false;
      request.epoch = 0;
      request.tellsDeadline = false;
      request.expiresAtMs = 0;
      run(request);
    });
  }

  /** Called at the end of a turn: settles the calls whose reply frames have arrived. */
  flush(): void {
    const { out } = this;
    const { bytes, view, end } = out;
    for (let at = 0; at < end; at += frameBytes(view, at)) this.#settle(bytes, view, at, at + frameBytes(view, at));
    out.clearAndShrink();
  }

  #settle(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const correlation = frameCorrelation(view, start);
    const call = this.#calls.get(correlation);
    if (call === undefined) return;
    this.#calls.delete(correlation);
    const flags = frameFlags(view, start);
    const body = start + FRAME_HEADER_BYTES;
    if ((flags & Flag.error) !== 0) call.reject(decodeErrorBody(bytes, view, body, end));
    else call.resolve(DECODERS[call.opcode]?.(bytes, view, body, end, flags) as never);
  }
}

/** The `Consistency` of a read. Hot. */
export function readLevel(mayBeStale: boolean): number {
  return mayBeStale ? Consistency.one : Consistency.quorum;
}

function joined(prefix: Uint8Array, key: Uint8Array, value: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefix.length + key.length + value.length);
  bytes.set(prefix);
  bytes.set(key, prefix.length);
  bytes.set(value, prefix.length + key.length);
  return bytes;
}

function contentOf(bytes: Uint8Array, view: DataView, body: number, end: number, flags: number): KeyContent {
  const stamp = { counter: stampCounter(view, body), node: stampNode(view, body) };
  if ((flags & Flag.absent) !== 0) return { value: undefined, expiresAtMs: 0, stamp };
  const expires = (flags & Flag.expires) !== 0;
  const valueEnd = expires ? end - DEADLINE_BYTES : end;
  const value = Uint8Array.prototype.slice.call(bytes, body + STAMP_BYTES, valueEnd);
  return { value, expiresAtMs: expires ? readDeadline(view, valueEnd) : 0, stamp };
}
