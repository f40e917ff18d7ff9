import type { ClientHandshakeOptions, ClientHandshakeResult } from '@memdb/protocol';
import {
  ClientHandshake,
  FRAME_HEADER_BYTES,
  FrameReader,
  flushTo,
  frameCounter,
  frameEpoch,
  frameOpcode,
  HANDSHAKE_FRAME_BYTES_MAX,
  MemDbError,
  Opcode,
  OutgoingBuffer,
  RoundTripTime,
  readCounter,
  tlsFailure,
  writeCounter,
  writeFrameHeader,
} from '@memdb/protocol';
import { commonFormatOf } from '@memdb/protocol/internal';
import type { LamportClock } from '../../model/lamport-clock.js';
import { PEER_OUTPUT_QUEUE_BYTES_MAX, PEER_REPLY_BYTES_MAX } from '../../model/limits.js';
import { formatAddress } from '../../ports/address.js';
import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Address, Connection, ConnectionHandler, Transport } from '../../ports/transport.js';
import type { Turn } from '../../ports/turn.js';
import { LinkKey } from './link-key.js';
import type { ReportedClock } from './majority-clock.js';
import { OutgoingRequests } from './outgoing-requests.js';

export type LinkState =
  | { readonly kind: 'waiting'; readonly timer: Timer }
  | { readonly kind: 'dialing' }
  | { readonly kind: 'handshaking' }
  | { readonly kind: 'up'; readonly peer: ClientHandshakeResult }
  | { readonly kind: 'closed' };

export interface PeerLinkEvents {
  /** Why the authenticated peer is not the node that this link is for; undefined if it is. */
  mismatchOf?(link: PeerLink, peer: ClientHandshakeResult): string | undefined;
  /** The peer has authenticated; frames may be sent. */
  onUp(link: PeerLink, peer: ClientHandshakeResult): void;
  /** The connection ended; the link dials again by itself. Called only after `onUp`. */
  onDown(link: PeerLink, reason: string): void;
  /** The handshake failed. `peer` is set if the other side authenticated; otherwise the error cannot be trusted. */
  onRefused?(link: PeerLink, error: MemDbError, peer: ClientHandshakeResult | undefined): void;
  /** A reply of the peer arrived; offsets as in `FrameReader`. */
  onFrame(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void;
}

export interface PeerLinkContext {
  readonly timers: Timers;
  readonly random: Random;
  readonly transport: Transport;
  readonly telemetry: Telemetry;
  readonly turn: Turn;
  readonly lamport: LamportClock;
  /** This node's current epoch, carried by every frame; 0 before bootstrap. */
  readonly epoch: () => number;
  readonly handshake: () => ClientHandshakeOptions;
  /** Why this node refuses a connection with that authenticated peer; undefined if it accepts one. */
  readonly refusalOf: (peer: ClientHandshakeResult) => string | undefined;
  /** All links that were opened and not yet closed for good. The node flushes them after each event-loop turn. */
  readonly openLinks: Set<PeerLink>;
}

/** The metrics that count a link's bytes. */
export interface LinkTraffic {
  readonly sent: Counter;
  readonly received: Counter;
}

/** First and last wait between two attempts to dial, in milliseconds; each wait is jittered to 50–100 %. */
const REDIAL_MS_MIN = 50;
const REDIAL_MS_MAX = 1000;
/** A dial or handshake that takes longer is given up. */
const CONNECT_AND_HANDSHAKE_TIMEOUT_MS = 3000;
/** The peer is pinged for its clock at this interval, even when the link is busy. */
export const PEER_CLOCK_POLL_INTERVAL_MS = 1000;
/** Body size of a `ping` between nodes. The request has zeros, and the answer has the peer's clock. */
const PING_BYTES = 8;
/** Stands for the lag of a stream that its node does not know yet. */
export const UNKNOWN_LAG_MS: number = 2 ** 48;
const NO_BODY: Uint8Array = new Uint8Array(0);

/** One authenticated outgoing connection to a peer, kept up for ever: it dials again whenever it ends. */
export class PeerLink implements ConnectionHandler {
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly requests: OutgoingRequests;
  /** When bytes last arrived, in monotonic milliseconds. */
  heardMs = 0;
  /** Number of the last ping that was answered; 0 for none. */
  lastAnsweredPing = 0;
  /** The last reading of the peer's clock; kept while the link is down. */
  clock: ReportedClock | undefined;
  /** By the peer's word, this node has all of its writes from before this monotonic time. Kept while the link is down. */
  inStepAtMs: number | undefined;
  /** How far the peer's stream to this node lagged at its last answer. */
  lagMs = 0;
  /** The round-trip time to the peer, measured by pings; kept while the link is down. */
  readonly roundTrip: RoundTripTime = new RoundTripTime();
  /** Whether the peer is in another zone that is milliseconds away. Set by `Zones`. */
  isLong = false;
  /** Undefined if the peer is in this node's zone. Set by `Zones`. */
  crossZoneTraffic: LinkTraffic | undefined = undefined;
  #lastPingNumber = 0;
  /** The outstanding ping whose answer will be the next clock reading. */
  #pendingClockReadingPing: { readonly ping: number; readonly atMs: number } | undefined;
  /** Monotonic milliseconds of the first ping since bytes last arrived; 0 if there was none. */
  unansweredPingSinceMs = 0;
  /** Member number of the peer; 0 for a link to a mere address, such as a seed. */
  readonly number: number;
  /**
   * The peer's restart count while the link may carry data; otherwise 0. While it is set, all replies come from that
   * one process, and frames from the peer's earlier processes are rejected on every connection
   * (docs/design/membership.md#fencing-earlier-processes).
   */
  generation = 0;
  /** The access key of the connection; undefined while there is none. */
  key: LinkKey | undefined;
  #state: LinkState = { kind: 'closed' };
  readonly #resolveAddress: () => Address;
  #address: Address | undefined;
  #lastLoggedFailure = '';
  #connection: Connection | undefined;
  #reader: FrameReader | undefined;
  #handshake: ClientHandshake | undefined;
  #connectTimeoutTimer: Timer | undefined;
  #redialBackoffMs = REDIAL_MS_MIN;
  readonly #context: PeerLinkContext;
  readonly #events: PeerLinkEvents;

  constructor(number: number, address: () => Address, context: PeerLinkContext, events: PeerLinkEvents) {
    this.number = number;
    this.#resolveAddress = address;
    this.#context = context;
    this.#events = events;
    this.requests = new OutgoingRequests(this, context);
  }

  get state(): LinkState {
    return this.#state;
  }

  get isUp(): boolean {
    return this.#state.kind === 'up';
  }

  /** The highest cluster format that both nodes offer; 0 while the link is down. */
  get format(): number {
    return this.#state.kind === 'up' ? commonFormatOf(this.#state.peer) : 0;
  }

  /** Orders the peers as sources of bulk data: 0 in this node's zone, 1 in a near one, and otherwise the round-trip time. */
  get distance(): number {
    return this.isLong ? this.roundTrip.ms : Number(this.crossZoneTraffic !== undefined);
  }

  /** The address at which the peer was last dialed. */
  get address(): Address {
    this.#address ??= this.#resolveAddress();
    return this.#address;
  }

  /** The node at the other end; undefined while the link is down. */
  get peer(): ClientHandshakeResult | undefined {
    return this.#state.kind === 'up' ? this.#state.peer : undefined;
  }

  /** Starts to dial. */
  open(): void {
    if (this.#state.kind !== 'closed') return;
    this.#context.openLinks.add(this);
    this.#dial();
  }

  /** Skips the wait before the next dial. Called on news that the peer is alive or has moved. */
  redialNow(): void {
    if (this.#state.kind !== 'waiting') return;
    this.#context.timers.stop(this.#state.timer);
    this.#redialBackoffMs = REDIAL_MS_MIN;
    this.#dial();
  }

  /** Ends the link for good, at once. */
  close(): void {
    this.#closePermanently(() => this.#connection?.destroy());
  }

  /** Ends the link for good, after sending the buffered frames. */
  end(): void {
    this.flush();
    this.#closePermanently(() => this.#connection?.end());
  }

  #closePermanently(closeConnection: () => void): void {
    const previous = this.#state;
    this.#state = { kind: 'closed' };
    this.#context.openLinks.delete(this);
    if (previous.kind === 'waiting') this.#context.timers.stop(previous.timer);
    this.#stopConnectTimeoutTimer();
    closeConnection();
    if (previous.kind === 'up') this.#events.onDown(this, 'closed by this node');
  }

  /** Drops the connection if this node would now refuse the peer, for example because a newer process replaced it. */
  reconnectIfPeerRejected(): void {
    const refusal = this.peer && this.#context.refusalOf(this.peer);
    if (refusal !== undefined) this.reset(refusal);
  }

  /** Drops the connection (the peer sent nonsense, or stopped answering) and dials again. No further frame is handled. */
  reset(reason: string): void {
    if (this.#connection === undefined || this.#state.kind === 'closed') return;
    this.#context.telemetry.log('warn', 'peer-link-reset', { peer: this.number, reason });
    this.#reader?.stop();
    this.#connection.destroy();
  }

  /**
   * Writes a frame header to `out`, reserves `bodyBytes` after it, and returns the body's offset for the caller to fill
   * at once. The frame is sent at the end of the event-loop turn. Call only while the link is up.
   */
  begin(opcode: number, flags: number, correlation: number, deadlineMs: number, bodyBytes: number): number {
    const { turn, lamport, epoch } = this.#context;
    const offset = this.out.reserve(FRAME_HEADER_BYTES + bodyBytes);
    writeFrameHeader(
      this.out.view,
      offset,
      bodyBytes,
      opcode,
      flags,
      correlation,
      deadlineMs,
      lamport.current,
      epoch(),
    );
    turn.wake();
    return offset + FRAME_HEADER_BYTES;
  }

  /** Sends a request without flags or deadline at the end of the turn. It is dropped while the link is down. */
  send(opcode: number, body: Uint8Array = NO_BODY, correlation = 0): void {
    if (!this.isUp) return;
    const at = this.begin(opcode, 0, correlation, 0, body.length);
    this.out.bytes.set(body, at);
  }

  /** Whether the next reading of the peer's clock is due. */
  isClockPollDue(nowMs: number, intervalMs: number = PEER_CLOCK_POLL_INTERVAL_MS): boolean {
    return (
      this.#pendingClockReadingPing === undefined &&
      nowMs - (this.clock?.requestedMs ?? Number.NEGATIVE_INFINITY) > intervalMs
    );
  }

  /**
   * Sends a ping and returns its sequence number, which `lastAnsweredPing` reaches when the reply arrives. Only a reply
   * proves that the peer is still alive, since other bytes may arrive after it has died. Call only while the link is
   * up.
   */
  ping(readsClock = true): number {
    const { nowMs } = this.#context.turn;
    const ping = ++this.#lastPingNumber;
    const at = this.begin(Opcode.ping, 0, ping, 0, PING_BYTES);
    writeCounter(this.out.view, at, 0);
    if (this.unansweredPingSinceMs === 0) this.unansweredPingSinceMs = nowMs;
    if (readsClock) this.#pendingClockReadingPing ??= { ping, atMs: nowMs };
    return ping;
  }

  /** Handles the reply to a ping, received at monotonic time `heardMs`, and stores the peer's wall-clock time from it. */
  onPingReply(ping: number, view: DataView, start: number, end: number, heardMs: number): void {
    this.lastAnsweredPing = Math.max(this.lastAnsweredPing, ping);
    const asked = this.#pendingClockReadingPing;
    if (asked?.ping !== ping) return;
    this.#pendingClockReadingPing = undefined;
    this.roundTrip.addSample(heardMs - asked.atMs);
    if (end - start < PING_BYTES) return;
    const wallMs = readCounter(view, start);
    const lagMs = end - start === 2 * PING_BYTES ? readCounter(view, start + PING_BYTES) : 0;
    if (lagMs !== UNKNOWN_LAG_MS) [this.lagMs, this.inStepAtMs] = [lagMs, asked.atMs - lagMs];
    this.clock = { wallMs, requestedMs: asked.atMs, heardMs, isRecent: true };
  }

  /** Sends all buffered frames in one write. Called at the end of the turn. */
  flush(): void {
    if (this.out.end === 0) return;
    if (this.#connection === undefined || !this.isUp) {
      this.out.clear();
      return;
    }
    if (this.crossZoneTraffic !== undefined) this.crossZoneTraffic.sent.value += this.out.end;
    flushTo(this.out, this.#connection);
    if (this.#connection.retainedBytes() > PEER_OUTPUT_QUEUE_BYTES_MAX) this.reset('the peer stopped reading');
  }

  /** Bytes written to the connection that the kernel has not accepted yet. */
  get retainedBytes(): number {
    return this.#connection?.retainedBytes() ?? 0;
  }

  /** Bytes that the kernel has accepted on this connection. */
  get takenBytes(): number {
    return this.#connection?.takenBytes() ?? 0;
  }

  onOpen(): void {
    if (this.#state.kind !== 'dialing') return;
    this.#state = { kind: 'handshaking' };
    const options = this.#context.handshake();
    this.#handshake = new ClientHandshake(options);
    this.key = new LinkKey({ id: options.keyId, secret: options.secret }, this.#handshake);
    this.#reader = new FrameReader({
      maxFrameBytes: HANDSHAKE_FRAME_BYTES_MAX,
      onFrame: (bytes, view, start, end) => this.#onFrame(bytes, view, start, end),
    });
    this.#handshake.start(this.out);
    this.#flushHandshake();
  }

  onData(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    this.heardMs = this.#context.turn.nowMs;
    this.unansweredPingSinceMs = 0;
    if (this.crossZoneTraffic !== undefined) this.crossZoneTraffic.received.value += end - start;
    try {
      this.#reader?.push(bytes, view, start, end);
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'ProtocolError') throw error;
      this.reset(`the peer sent a malformed frame: ${error.message}`);
    }
  }

  onClose(error?: Error): void {
    this.#stopConnectTimeoutTimer();
    this.#pendingClockReadingPing = undefined;
    if (this.clock !== undefined) this.clock = { ...this.clock, isRecent: false };
    this.#connection = undefined;
    this.#reader = undefined;
    this.key = undefined;
    this.out.clear();
    const previous = this.#state;
    if (previous.kind === 'closed') return;
    const refused = previous.kind === 'dialing' ? tlsFailure(formatAddress(this.address), error) : undefined;
    if (refused !== undefined) this.#logFailureOnce(refused);
    const waitMs = this.#redialBackoffMs * (0.5 + this.#context.random.uint32() / 2 ** 33);
    this.#redialBackoffMs = Math.min(this.#redialBackoffMs * 2, REDIAL_MS_MAX);
    this.#state = { kind: 'waiting', timer: this.#context.timers.start(waitMs, () => this.#dial()) };
    if (previous.kind === 'up') this.#events.onDown(this, error?.message ?? 'connection closed');
  }

  #dial(): void {
    this.#state = { kind: 'dialing' };
    this.unansweredPingSinceMs = 0;
    this.#address = this.#resolveAddress();
    this.#connectTimeoutTimer = this.#context.timers.start(CONNECT_AND_HANDSHAKE_TIMEOUT_MS, () =>
      this.#connection?.destroy(),
    );
    this.#connection = this.#context.transport.connect(this.#address, this);
  }

  #onFrame(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    if (this.#state.kind === 'up') {
      const { lamport, epoch } = this.#context;
      lamport.observePeerCounter(frameCounter(view, start), frameEpoch(view, start) === epoch());
      if (frameOpcode(view, start) === Opcode.rekey) this.key?.onReply(bytes.subarray(start + FRAME_HEADER_BYTES, end));
      else this.#events.onFrame(this, bytes, view, start, end);
      return;
    }
    if (this.#state.kind !== 'handshaking' || this.#handshake === undefined) return;
    const step = this.#handshake.onFrame(bytes, view, start, end, this.out);
    this.#flushHandshake();
    if (step.kind === 'continue') return;
    if (step.kind === 'failed') {
      this.#failHandshake(step.error);
      this.#events.onRefused?.(this, step.error, step.peer);
      return;
    }
    const refusal = this.#context.refusalOf(step.result);
    if (refusal !== undefined) {
      this.#failHandshake(new MemDbError('duplicate-node', refusal));
      return;
    }
    const mismatch = this.#events.mismatchOf?.(this, step.result);
    if (mismatch !== undefined) {
      this.reset(mismatch);
      return;
    }
    this.#stopConnectTimeoutTimer();
    this.#redialBackoffMs = REDIAL_MS_MIN;
    this.#lastLoggedFailure = '';
    this.#handshake = undefined;
    this.#reader?.setMaxFrameBytes(PEER_REPLY_BYTES_MAX);
    this.#state = { kind: 'up', peer: step.result };
    this.#events.onUp(this, step.result);
  }

  #failHandshake(error: MemDbError): void {
    this.#logFailureOnce(error);
    this.#redialBackoffMs = REDIAL_MS_MAX;
    this.#reader?.stop();
    this.#connection?.destroy();
  }

  /** Logs a handshake failure, unless it is the one logged last: the link keeps dialing. */
  #logFailureOnce({ message, code }: MemDbError): void {
    if (this.#lastLoggedFailure === message) return;
    this.#lastLoggedFailure = message;
    const address = formatAddress(this.address);
    const level = code === 'same-node' ? 'debug' : 'error';
    this.#context.telemetry.log(level, 'peer-handshake-failed', { peer: this.number, address, code, message });
  }

  #flushHandshake(): void {
    if (this.#connection !== undefined) flushTo(this.out, this.#connection);
  }

  #stopConnectTimeoutTimer(): void {
    if (this.#connectTimeoutTimer !== undefined) this.#context.timers.stop(this.#connectTimeoutTimer);
    this.#connectTimeoutTimer = undefined;
  }
}

/** Sorts members by their distance. Equally near ones keep their order. */
export function nearestFirst(members: readonly number[], links: readonly (PeerLink | undefined)[]): number[] {
  return members.toSorted((one, other) => (links[one]?.distance ?? 0) - (links[other]?.distance ?? 0));
}
