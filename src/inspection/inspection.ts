import {
  type ActivityReport,
  applicationOfKeyId,
  Namespace,
  type ReportedConnection,
  type SlowRequestsReport,
} from '@memdb/protocol';
import { isAtomicDatabase } from '../model/database-prefix.js';
import { listHolders } from '../model/edit-line.js';
import { DEFAULT_TRACE_ONE_IN_N } from '../model/limits.js';
import { isRead, operationName, operationOf } from '../model/operation-table.js';
import { Span } from '../model/span.js';
import type { Clock } from '../ports/clock.js';
import type { Turn } from '../ports/turn.js';
import type { OperationLog } from '../requests/operation-log.js';
import { PerRequestReplyTarget, type Request } from '../requests/request.js';
import { Trace } from '../requests/traces.js';
import { changesLine } from '../serial/lock-guard.js';
import type { SerialOperation } from '../serial/operation.js';
import { Activity } from './activity.js';
import type { ClientConnection } from './client-connection.js';
import { keyInDatabase, keyInSpace, type NamedKey, namedKeyOf, reportedKeyOf } from './named-key.js';
import { Sampler } from './sampler.js';
import { SlowLog, type SlowRequest } from './slow-log.js';
import { TicketSenders } from './ticket-senders.js';

/** The name and the first key of a Redis command. */
export interface CommandSubject {
  readonly name: string;
  readonly key: Uint8Array | undefined;
}

export interface InspectionOptions {
  readonly clock: Clock;
  readonly turn: Turn;
  readonly operationLog: OperationLog;
  /** Reads the encoded commands of a `query` or `execute`; undefined if they have no known command. */
  readonly subjectOf: (commands: Span) => CommandSubject | undefined;
}

const NO_KEY = new Uint8Array(0);

export type OnEnded = (errorCode: string | undefined) => void;
export type TimedRequest = Pick<SlowRequest, 'key' | 'operation' | 'stages' | 'error'>;

/**
 * What the clients of this node do: who is connected, which keys are hot, and which requests were slow
 * (docs/reference/monitoring.md). An operation counts at the node that its client has sent it to.
 */
export class Inspection {
  readonly slowLog: SlowLog = new SlowLog();
  readonly ticketSenders: TicketSenders = new TicketSenders();
  readonly #options: InspectionOptions;
  /** By the session that their requests name. */
  readonly #connections: Map<object, ClientConnection> = new Map();
  /** When each connection last had a slow operation, on the monotonic clock. */
  readonly #lastSlowMs: WeakMap<ClientConnection, number> = new WeakMap();
  /** By opcode, so that a rare kind of operation is seen however many there are of another. */
  readonly #samplers: readonly Sampler[] = Array.from({ length: 256 }, (_, opcode) => new Sampler(0x2545f491 + opcode));
  readonly #activity: Activity;

  constructor(options: InspectionOptions) {
    this.#options = options;
    this.#activity = new Activity(options.clock.monotonicMs());
  }

  addConnection(session: object, connection: ClientConnection): void {
    this.#connections.set(session, connection);
  }

  removeConnection(session: object): void {
    this.#connections.delete(session);
  }

  /**
   * Called before an operation on one key begins. If it is sampled, its target is wrapped so that the answer is noticed. `serial`
   * has the key and commands of a serial operation. Hot path.
   */
  onOperation(request: Request, serial: SerialOperation | undefined): void {
    if (request.isForwarded) return;
    if (serial !== undefined && changesLine(serial)) this.#noteTickets(request.target.session, serial);
    const weight = this.#weightOfNext(request.opcode);
    if (weight === 0) return;
    const hasCommands = serial?.task === 'query' || serial?.task === 'execute';
    const subject = hasCommands ? this.#options.subjectOf(serial.change.value) : undefined;
    const outer = storedKeyOf(request, serial);
    this.#follow(request, weight, keyOfCommands(outer, subject?.key, serial?.isInSpace === true), subject);
  }

  /** Like `onOperation`, for a page of a scan or a range. Its prefix stands in the place of a key. Hot path. */
  onListing(request: Request, prefixOf: () => NamedKey): void {
    const weight = this.#weightOfNext(request.opcode);
    if (weight !== 0) this.#follow(request, weight, prefixOf(), undefined);
  }

  /**
   * Like `onOperation`, for commands that travel in a frame. If they are sampled, it returns the function to call at
   * their end. Hot path.
   */
  onTransaction(session: object, opcode: number, database: number, commands: Span): OnEnded | undefined {
    const weight = this.#weightOfNext(opcode);
    const connection = weight === 0 ? undefined : this.#connections.get(session);
    if (connection === undefined) return undefined;
    const subject = this.#options.subjectOf(commands);
    return this.#beginSample(
      connection,
      opcode,
      weight,
      keyInDatabase(database, subject?.key ?? NO_KEY),
      subject,
      undefined,
    );
  }

  /** Hot path. */
  #noteTickets(session: object, { change }: SerialOperation): void {
    const address = this.#connections.get(session)?.describe().address;
    if (address !== undefined) listHolders(change.value, this.ticketSenders, address);
  }

  /** 0 unless the next operation of this kind is sampled. Hot path. */
  #weightOfNext(opcode: number): number {
    const { turn, operationLog } = this.#options;
    // An operator who has lowered `log.sample` wants at least that share of the operations.
    const intervalMax = operationLog.sampleEvery < DEFAULT_TRACE_ONE_IN_N ? operationLog.sampleEvery : 2 ** 20;
    return this.#samplers[opcode].next(turn.nowMs, intervalMax);
  }

  #follow(request: Request, weight: number, key: NamedKey, subject: CommandSubject | undefined): void {
    const { target, opcode } = request;
    const connection = this.#connections.get(target.session);
    if (connection === undefined) return;
    const { clock } = this.#options;
    const trace = target.trace ?? new Trace(clock, undefined, opcode, request.consistency, request.keyValue.hash);
    const onEnded = this.#beginSample(connection, opcode, weight, key, subject, trace);
    request.target = new PerRequestReplyTarget(target, request.returnsExpiry, trace, () => {
      trace.isOver = true;
      onEnded(trace.errorCode);
    });
  }

  #beginSample(
    connection: ClientConnection,
    opcode: number,
    weight: number,
    key: NamedKey,
    subject: CommandSubject | undefined,
    trace: Trace | undefined,
  ): OnEnded {
    const { clock } = this.#options;
    const operation = connection.command ?? subject?.name ?? operationName(opcode) ?? '';
    const { clientKey } = connection;
    const startedMs = trace?.startedMs ?? clock.monotonicMs();
    return (error) => {
      const nowMs = clock.monotonicMs();
      const tookMs = nowMs - startedMs;
      const part = operationOf(opcode)?.part;
      const isOfNoKey = connection.inspects === true || part === 'scans' || part === 'ranges';
      const counted = isOfNoKey ? keyInDatabase(key.database, NO_KEY) : key;
      this.#activity.addSample({ key: counted, clientKey, operation, isWrite: !isRead(opcode), weight, tookMs }, nowMs);
      if (tookMs < this.thresholdMs) return;
      this.#lastSlowMs.set(connection, nowMs);
      this.#logSlow(connection, tookMs, nowMs, () => ({ key, operation, stages: trace?.stagesInWords ?? '', error }));
    };
  }

  /** Whether a request that began then, and ends now, is slow. Hot path. */
  isSlowSince(startedMs: number): boolean {
    return this.#options.clock.monotonicMs() - startedMs >= this.thresholdMs;
  }

  /**
   * Logs a slow Redis command that may have taken many operations, such as KEYS, unless one of its operations was slow
   * too, whose entry has stages.
   */
  onSlowCommand(connection: ClientConnection, startedMs: number, describe: () => TimedRequest): void {
    const nowMs = this.#options.clock.monotonicMs();
    if ((this.#lastSlowMs.get(connection) ?? -1) > startedMs) return;
    this.#logSlow(connection, nowMs - startedMs, nowMs, describe);
  }

  /** Counts an error reply to an operation. A Redis connection counts the errors of its commands instead. */
  onOperationError(session: object, code: string): void {
    const connection = this.#connections.get(session);
    if (connection?.protocol === 'memdb') this.countError(connection, code);
  }

  countError({ clientKey }: ClientConnection, code: string): void {
    this.#activity.addError(clientKey, code, this.#options.clock.monotonicMs());
  }

  /** Only an id that may be an application's is kept, since somebody may have typed a password in its place. */
  countRefusedLogin(keyId: string): void {
    if (applicationOfKeyId(keyId) !== undefined)
      this.#activity.addRefusedLogin(keyId, this.#options.clock.monotonicMs());
  }

  /** A request that takes at least this long is slow. */
  get thresholdMs(): number {
    return this.#options.operationLog.slowMs;
  }

  reportActivity(): ActivityReport {
    return this.#activity.report(this.#options.clock.monotonicMs());
  }

  reportSlowRequests(): SlowRequestsReport {
    const requests = this.slowLog.list().map(({ key, ...request }) => ({ ...request, ...reportedKeyOf(key) }));
    return { thresholdMs: this.thresholdMs, requests };
  }

  reportConnections(): ReportedConnection[] {
    return [...this.#connections.values()].map((connection) => connection.describe());
  }

  /** The connections that come from this "host:port". */
  connectionsFrom(address: string): ClientConnection[] {
    return [...this.#connections.values()].filter((connection) => connection.describe().address === address);
  }

  #logSlow(connection: ClientConnection, tookMs: number, nowMs: number, describe: () => TimedRequest): void {
    this.slowLog.add(tookMs, nowMs, () => {
      const { protocol, address, clientKey, clientName } = connection.describe();
      const atMs = Math.round(this.#options.clock.wallMs() - tookMs);
      return { ...describe(), atMs, protocol, address, clientKey, clientName };
    });
  }
}

/** What commands are about that were sent to the stored key `outer`, if the first of them names `inner`. */
function keyOfCommands(outer: NamedKey, inner: Uint8Array | undefined, isInSpace: boolean): NamedKey {
  if (inner === undefined) return outer;
  if (isInSpace) return keyInSpace(outer, inner);
  return isAtomicDatabase(outer.database) ? keyInDatabase(outer.database, inner) : outer;
}

function storedKeyOf({ opcode, keyValue }: Request, serial: SerialOperation | undefined): NamedKey {
  if (serial !== undefined) return namedKeyOf(serial.key, serial.namespace === Namespace.counter);
  const { bytes, view, keyStart, keyLength } = keyValue;
  const key = new Span().point(bytes, view, keyStart, keyLength);
  return namedKeyOf(key, operationOf(opcode)?.part === 'counters');
}
