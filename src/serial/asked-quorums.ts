import {
  Consistency,
  decodeQuorumGetReply,
  decodeSerialAnswer,
  encodeSerialRead,
  Flag,
  FRAME_HEADER_BYTES,
  frameFlags,
  Opcode,
  OutgoingBuffer,
  ownSerialState,
  type SerialAnswer,
  SerialContent,
  type SerialState,
} from '@memdb/protocol';
import { hasMajority, isQuorum, type Quorum, quorumForReplyCount, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import { WHILE_REACHABLE } from '../cluster/links/outgoing-requests.js';
import { outranks } from '../model/acceptor-rules.js';
import { READ_TIMEOUT, TOO_MANY_READS } from '../requests/read-errors.js';
import { type ReplyError, type ReplyTarget, WRONG_TYPE } from '../requests/replies.js';
import { PerRequestReplyTarget } from '../requests/request.js';
import { NOT_AT_ALL_REPLICAS, TOO_MANY_WAIT_FOR_ALL } from '../requests/serial-errors.js';
import { unavailable } from '../requests/write-errors.js';
import { isReplyError } from './acceptor.js';
import type { SerialCoordinator } from './coordinator.js';
import type { SerialOperation } from './operation.js';
import { decidedAtMost, holdersOf, type PolledStates, responsesOf } from './polled-states.js';

/** The values of the requests that wait for further replicas may have this many bytes together. */
const WAITING_BYTES_MAX: number = 64 * 1024 * 1024;
/** What a request takes beside its values. */
const REQUEST_BYTES = 1024;
/** A replica that the streams have not brought up to date in this time gets the state by a round. */
const REPAIR_AFTER_MS = 200;

export interface AskedQuorumsOptions {
  readonly coordinator: SerialCoordinator;
  /** Starts a round that changes nothing, at `proposer` if that is at hand. */
  readonly repair: (name: Waiter['name'], proposer: number) => void;
}

/** A plain request on a serial key, and the reply of its serial operation until enough replicas hold that state. */
class Waiter extends PerRequestReplyTarget {
  readonly client: ReplyTarget;
  readonly reply: OutgoingBuffer = new OutgoingBuffer();
  readonly request: Pick<SerialOperation, 'opcode' | 'correlation' | 'deadlineMs' | 'isPatient' | 'isWrite'>;
  readonly name: { readonly namespace: number; readonly key: Uint8Array; readonly hash: number };
  readonly consistency: number;
  bytes: number;
  /** A state that is at least the one which the reply speaks of. */
  wanted: SerialState | undefined = undefined;
  /** The epoch of the poll that is under way; 0 if none is. */
  polledEpoch = 0;
  /** The replicas that have yet to answer that poll, as bits. */
  awaited = 0;
  polls = 0;
  repairAtMs: number = Number.POSITIVE_INFINITY;
  #isDirty = false;
  readonly #quorums: AskedQuorums;

  constructor(quorums: AskedQuorums, client: ReplyTarget, operation: SerialOperation, consistency: number) {
    super(client, client.returnsExpiry === true, client.trace);
    const { opcode, correlation, deadlineMs, isPatient, isWrite, namespace, key, hash } = operation;
    this.#quorums = quorums;
    this.client = client;
    this.request = { opcode, correlation, deadlineMs, isPatient, isWrite };
    this.name = { namespace, key: key.copy(), hash };
    this.consistency = consistency;
    this.bytes = REQUEST_BYTES + operation.heldBytes;
  }

  quorumIn(set: ReplicaSet): Quorum {
    return quorumAskedBy(this.request.opcode, this.consistency, set);
  }

  override get inflight(): number {
    return 1;
  }
  /** No reply is written for a closed connection, so nothing follows then. */
  override set inflight(_value: number) {
    if (this.closed) this.client.inflight--;
  }
  override get out(): OutgoingBuffer {
    return this.reply;
  }
  override get dirty(): boolean {
    return this.#isDirty;
  }
  override set dirty(value: boolean) {
    this.#isDirty = value;
  }
  override get saturation(): ReplyError | undefined {
    return this.#quorums.isFull ? TOO_MANY_READS : this.client.saturation;
  }

  override flush(): void {
    this.#quorums.onAnswered(this);
  }
}

function quorumAskedBy(opcode: number, consistency: number, set: ReplicaSet): Quorum {
  return opcode === Opcode.quorumGet ? quorumForReplyCount(set, consistency) : quorumOf(set, consistency);
}

/**
 * Gives consistency `all`, and the `replies` of a `quorumGet`, their meaning on a serial key, whose rounds know only majorities
 * (docs/design/serial-keys.md#other-quorums). The node that has the request holds the reply back, and polls the acceptors until enough of them
 * have the decided state. So a request at `all` delays no operation that shares its round.
 */
export class AskedQuorums {
  readonly #options: AskedQuorumsOptions;
  readonly #waiters: Set<Waiter> = new Set();
  #bytes = 0;

  constructor(options: AskedQuorumsOptions) {
    this.#options = options;
  }

  get pending(): number {
    return this.#waiters.size;
  }

  get isFull(): boolean {
    return this.#bytes > WAITING_BYTES_MAX;
  }

  /**
   * Call for the operation that stands for a plain request with this `consistency`, before it is routed. Returns false if it has taken
   * the operation, which must not run then. Hot path.
   */
  admit(operation: SerialOperation, consistency: number): boolean {
    const { opcode, target, hash } = operation;
    const isCounted = opcode === Opcode.quorumGet ? consistency !== 0 : consistency === Consistency.all;
    if (!isCounted || target === undefined) return true;
    const { coordinator } = this.#options;
    const set = coordinator.options.sets.ofHash(hash);
    const quorum = quorumAskedBy(opcode, consistency, set);
    const alive = coordinator.reachable(set);
    const isWider = quorum.current > set.majority || quorum.next > set.nextMajority;
    if (!isWider && (hasMajority(set, alive) || quorum.current === set.majority)) return true;
    const lack = isQuorum(set, alive, quorum) ? undefined : unavailable(alive, quorum, set);
    const refusal = lack ?? (this.isFull ? TOO_MANY_WAIT_FOR_ALL : undefined);
    // A write that replicas have seen already can no longer be refused.
    if (refusal !== undefined && !operation.mayBeApplied) {
      coordinator.refuse(operation, refusal);
      return false;
    }
    const waiter = new Waiter(this, target, operation, consistency);
    operation.target = waiter;
    if (isWider) return true;
    coordinator.pool.release(operation);
    this.#begin(waiter);
    return false;
  }

  onAnswered(waiter: Waiter): void {
    if ((frameFlags(waiter.reply.view, 0) & Flag.error) === 0) this.#begin(waiter);
    else this.#passOnReply(waiter);
  }

  /** Fails the requests that are overdue, and polls again for the others. */
  sweep(): void {
    const { coordinator, repair } = this.#options;
    const { sets, deadlines, health, turn } = coordinator.options;
    for (const waiter of [...this.#waiters]) {
      const { request, name, wanted } = waiter;
      const set = sets.ofHash(name.hash);
      const [alive, quorum] = [coordinator.reachable(set), waiter.quorumIn(set)];
      const prompt = alive & ~health.stalledAmong(set.members);
      if ((waiter.awaited & prompt) === 0 && isQuorum(set, prompt, quorum)) waiter.polledEpoch = 0;
      if (waiter.closed || deadlines.isOverdue(request, set))
        this.#fail(waiter, request.isWrite ? NOT_AT_ALL_REPLICAS : READ_TIMEOUT);
      else if (!isQuorum(set, alive, quorum)) {
        if (!request.isWrite) this.#fail(waiter, unavailable(alive, quorum, set));
      } else if (waiter.polledEpoch !== sets.epoch) {
        if (wanted !== undefined && waiter.repairAtMs <= turn.nowMs) {
          waiter.repairAtMs = turn.nowMs + REPAIR_AFTER_MS;
          repair(name, wanted.accepted.node);
        }
        this.#poll(waiter);
      }
    }
  }

  #begin(waiter: Waiter): void {
    waiter.bytes += waiter.reply.end;
    waiter.repairAtMs = this.#options.coordinator.options.turn.nowMs + REPAIR_AFTER_MS;
    this.#bytes += waiter.bytes;
    this.#waiters.add(waiter);
    this.#poll(waiter);
  }

  #poll(waiter: Waiter): void {
    const { coordinator } = this.#options;
    const { sets, links, acceptor, turn } = coordinator.options;
    const { namespace, key, hash } = waiter.name;
    const { epoch } = sets;
    const set = sets.ofHash(hash);
    const states: (SerialState | undefined)[] = set.members.map(() => undefined);
    const poll = ++waiter.polls;
    const asked = coordinator.reachable(set);
    waiter.awaited = asked;
    waiter.polledEpoch = epoch;
    const onAnswer = (at: number, answer: SerialAnswer | undefined): void => {
      if (poll !== waiter.polls || sets.epoch !== epoch || !this.#waiters.has(waiter)) return;
      waiter.awaited &= ~(1 << at);
      if (answer?.kind === 'state') states[at] = ownSerialState(answer.state);
      if (waiter.awaited === 0) waiter.polledEpoch = 0;
      this.#judge(waiter, set, states, waiter.awaited);
      turn.wake();
    };
    const body = encodeSerialRead({ namespace, key });
    for (const [at, member] of set.members.entries()) {
      if ((asked & (1 << at)) === 0) continue;
      if (at === set.selfIndex)
        acceptor.read(namespace, hash, key, (answer) => onAnswer(at, isReplyError(answer) ? undefined : answer));
      else {
        const isSent = links[member]?.requests.ask(Opcode.serialRead, body, WHILE_REACHABLE, (answer) => {
          const counts = answer !== undefined && answer.epoch === epoch;
          onAnswer(
            at,
            counts ? decodeSerialAnswer(answer.bytes, answer.view, answer.start, answer.end, true) : undefined,
          );
        });
        if (isSent !== true) onAnswer(at, undefined);
      }
    }
  }

  #judge(waiter: Waiter, set: ReplicaSet, states: PolledStates, awaited: number): void {
    const quorum = waiter.quorumIn(set);
    if (waiter.reply.end === 0) {
      if (awaited === 0 && isQuorum(set, holdersOf(states, undefined), quorum))
        this.#answerFromMinority(waiter, set, states);
      return;
    }
    const bound = decidedAtMost(set, states);
    if (bound !== undefined && (waiter.wanted === undefined || outranks(waiter.wanted, bound))) waiter.wanted = bound;
    if (waiter.wanted === undefined) return;
    const holders = holdersOf(states, waiter.wanted);
    if (!isQuorum(set, holders, quorum)) return;
    this.#end(waiter);
    if (waiter.request.opcode !== Opcode.quorumGet) {
      this.#passOnReply(waiter);
      return;
    }
    const { bytes, view, end } = waiter.reply;
    const responses = set.members
      .filter((_, at) => (holders & set.currentMask & (1 << at)) !== 0)
      .map((node) => ({ node, kind: 'same' }) as const);
    const reply = { ...decodeQuorumGetReply(bytes, view, 0, end), responses };
    this.#options.coordinator.options.replies.quorumGet(waiter.client, waiter.request.correlation, reply);
  }

  /** Like a read at `one`, this may show a state that is not decided. */
  #answerFromMinority(waiter: Waiter, set: ReplicaSet, states: PolledStates): void {
    const { replies, turn } = this.#options.coordinator.options;
    const newest = states.flatMap((state) => state ?? []).reduce((best, one) => (outranks(one, best) ? one : best));
    const { content, stamp, expiresAtMs, hasRoot } = newest;
    const isLive = content === SerialContent.value && (expiresAtMs === 0 || expiresAtMs > turn.wallMs);
    if (isLive && hasRoot === true) {
      this.#fail(waiter, WRONG_TYPE);
      return;
    }
    this.#end(waiter);
    const responses = responsesOf(set, states, newest, turn.wallMs);
    replies.quorumGet(waiter.client, waiter.request.correlation, {
      agreed: responses.every(({ kind }) => kind === 'same' || kind === 'error'),
      stamp,
      value: isLive ? newest.value : undefined,
      expiresAtMs: isLive ? expiresAtMs : 0,
      responses,
    });
  }

  #passOnReply({ client, request: { opcode, correlation }, reply: { bytes, view, end } }: Waiter): void {
    const body = bytes.subarray(FRAME_HEADER_BYTES, end);
    this.#options.coordinator.options.replies.body(client, opcode, frameFlags(view, 0), correlation, body);
  }

  #fail(waiter: Waiter, error: ReplyError): void {
    this.#end(waiter);
    const { opcode, correlation } = waiter.request;
    this.#options.coordinator.options.replies.error(waiter.client, opcode, correlation, error);
  }

  #end(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    this.#bytes -= waiter.bytes;
  }
}
