import {
  APPLIED_OPERATION_BYTES,
  REGISTER_NUMBER_BYTES,
  readCounter,
  SERIAL_OPERATIONS_MAX,
  SERIAL_OPERATIONS_MIN,
  SerialVerdict,
  viewOf,
  writeCounter,
} from '@memdb/protocol';
import type { SerialHead } from '@memdb/protocol/internal';
import { Span } from '../model/span.js';
import { OPERATION_IDS_PER_PAXOS_ROUND_MAX } from './limits.js';
import type { SerialOperation } from './operation.js';

/**
 * A Paxos round drops at most this many old ids from a key's deduplication list for each operation in the round. So a
 * list of 1023 ids shrinks to 63 within 320 operations.
 */
const IDS_DROPPED_PER_OPERATION_MAX = 4;
/**
 * Buffer size, in entries: the longest deduplication list, plus the ids that one Paxos round can add (an id and a summary per
 * operation, two for the versions on which the round builds, and a claim).
 */
const CAPACITY: number = SERIAL_OPERATIONS_MAX + 2 * OPERATION_IDS_PER_PAXOS_ROUND_MAX + 3;

/** A reply, or the page that holds a long one. */
type ReplyKeptForRetry = string | { readonly name: string; readonly length: number };

const ENTRY_BYTES = APPLIED_OPERATION_BYTES;
const SESSION_LOW_OFFSET = 8;
const SESSION_HIGH_OFFSET = 12;
const STAMP_OFFSET = 16;
const NODE_OFFSET = 24;
const OUTCOME_OFFSET = 26;
/** Of a failed write: a byte that says why it has failed, plus `ONLY_ATTEMPT` while no other attempt is known. */
const FAILURE_OFFSET = 27;
const ONLY_ATTEMPT = 128;

/**
 * A key's deduplication list: the ids and outcomes of its recent operations, oldest first, loaded while a Paxos round
 * edits it (docs/design/serial-keys.md#an-operation-has-its-effect-once). Entries keep their log encoding. One object
 * is reused for all rounds of a node. Hot path.
 */
export class DeduplicationList {
  count = 0;
  /**
   * Only for a counter: its value after each remembered operation, so that a retried add returns its original result.
   */
  readonly numbers: BigInt64Array = new BigInt64Array(CAPACITY);
  /**
   * The stored reply of each operation in the list, for answering retries of commands; empty for other
   * operations. Undefined if the key stores no replies.
   */
  replies: ReplyKeptForRetry[] | undefined = undefined;
  #hasNumbers = false;
  #hasSummaries = false;
  /** The last report of answered ids since `load`. The operations that a sender has sent together all repeat it. */
  #reporter = 0;
  #reportedUpTo = 0;
  readonly #bytes: Uint8Array = new Uint8Array(CAPACITY * ENTRY_BYTES);
  readonly #view: DataView = viewOf(this.#bytes);
  readonly #span: Span = new Span();

  /** The bytes of the remembered operations, encoded as in the log. */
  get span(): Span {
    return this.#span.point(this.#bytes, this.#view, 0, this.count * ENTRY_BYTES);
  }

  /** Loads `count` operations from `bytes[start…]`. */
  load(bytes: Uint8Array, view: DataView, start: number, count: number, hasNumbers: boolean): void {
    this.count = count;
    this.#hasNumbers = hasNumbers;
    this.replies = undefined;
    this.#reportedUpTo = 0;
    if (count !== 0) this.#span.point(bytes, view, start, count * ENTRY_BYTES).copyTo(this.#bytes, this.#view, 0);
    this.#hasSummaries = false;
    for (let index = 0; index < count; index++) this.#hasSummaries ||= this.#isSummaryAt(index);
  }

  /** Loads the result of each remembered add into `numbers`, from a counter's stored value. */
  loadCounterAddResults({ view, start, length }: Span): void {
    for (let index = 0; index < this.count; index++) {
      this.numbers[index] = length === 0 ? 0n : view.getBigInt64(start + (index + 1) * REGISTER_NUMBER_BYTES, true);
    }
  }

  /** The index of the remembered operation with the id of the given one, or with another `sequence` of its session; or -1. */
  find(operation: SerialOperation, sequence: number = operation.sequence): number {
    const { sessionLow, sessionHigh } = operation;
    const view = this.#view;
    const low = sequence | 0;
    for (let at = (this.count - 1) * ENTRY_BYTES; at >= 0; at -= ENTRY_BYTES) {
      if (view.getInt32(at, true) !== low || readCounter(view, at) !== sequence) continue;
      if (
        view.getInt32(at + SESSION_LOW_OFFSET, true) === sessionLow &&
        view.getInt32(at + SESSION_HIGH_OFFSET, true) === sessionHigh &&
        !this.#isSummaryAt(at / ENTRY_BYTES)
      ) {
        return at / ENTRY_BYTES;
      }
    }
    return -1;
  }

  /** The sequence up to which the key refuses every attempt of the operation's session. Hot path. */
  forgottenOf(head: SerialHead, { sessionLow, sessionHigh }: SerialOperation): number {
    return Math.max(head.forgotten, this.#boundOf(SerialVerdict.forgotten, sessionLow, sessionHigh));
  }

  /** The sequence up to which the key may have dropped ids of the operation's session. */
  forgottenRetriesOf(head: SerialHead, { sessionLow, sessionHigh }: SerialOperation): number {
    return Math.max(head.forgottenRetries, this.#boundOf(SerialVerdict.forgottenRetries, sessionLow, sessionHigh));
  }

  /** The counter up to which the key may have dropped the entries of versions. */
  forgottenVersions(head: SerialHead): number {
    let counter = head.forgottenRetries;
    for (let index = 0; index < this.count; index++)
      if (this.#isSummaryAt(index)) counter = Math.max(counter, this.#topAt(index));
    return counter;
  }

  /** Refuses from now on every attempt of the operation's session up to `sequence` that the list does not have. */
  refuseUpTo({ sessionLow, sessionHigh }: SerialOperation, sequence: number): void {
    this.#raiseSummary(SerialVerdict.forgotten, sessionLow, sessionHigh, sequence, 0);
  }

  #boundOf(verdict: number, low: number, high: number): number {
    const index = this.#summaryOf(verdict, low, high);
    return index === -1 ? 0 : this.#sequenceAt(index);
  }

  #summaryOf(verdict: number, low: number, high: number): number {
    for (let index = this.count - 1; index >= 0 && this.#hasSummaries; index--)
      if (this.outcomeAt(index) === verdict && this.#isOfSessionAt(index, low, high)) return index;
    return -1;
  }

  /** The summary becomes the newest entry, so that it outlives the ids that it stands for. */
  #raiseSummary(verdict: number, low: number, high: number, sequence: number, counter: number): void {
    const index = this.#summaryOf(verdict, low, high);
    const bound = index === -1 ? sequence : Math.max(sequence, this.#sequenceAt(index));
    const top = index === -1 ? counter : Math.max(counter, this.counterAt(index));
    if (index !== -1) this.#moveEntries(index + 1, index, --this.count - index);
    this.#appendEntry(bound, low, high, verdict, top, 0);
    this.#hasSummaries = true;
  }

  #isSummaryAt(index: number): boolean {
    return this.outcomeAt(index) >= SerialVerdict.forgottenRetries;
  }

  /** Whether a first attempt may still arrive that only the entry at `index` keeps from taking effect. */
  #guardsFirstAttemptAt(index: number): boolean {
    return !this.#isOnlyAttemptAt(index) && this.outcomeAt(index) !== SerialVerdict.forgottenRetries;
  }

  #isOnlyAttemptAt(index: number): boolean {
    return (
      this.outcomeAt(index) === SerialVerdict.applied ||
      this.#bytes[index * ENTRY_BYTES + FAILURE_OFFSET] >= ONLY_ATTEMPT
    );
  }

  #isOfSessionAt(index: number, low: number, high: number): boolean {
    const at = index * ENTRY_BYTES;
    return (
      this.#view.getInt32(at + SESSION_LOW_OFFSET, true) === low &&
      this.#view.getInt32(at + SESSION_HIGH_OFFSET, true) === high
    );
  }

  #sequenceAt(index: number): number {
    return readCounter(this.#view, index * ENTRY_BYTES);
  }

  /** The age of an entry. Its stamp alone is not enough: an operation that wrote nothing has that of the version it found, or none. */
  #topAt(index: number): number {
    return Math.max(this.#sequenceAt(index), this.counterAt(index));
  }

  /** How many of the oldest entries lie below this Lamport counter. */
  countBelow(counter: number): number {
    let count = 0;
    while (count < this.count && this.#topAt(count) < counter) count++;
    return count;
  }

  /**
   * Shortens the list by up to `excess` of its oldest `among` entries. The clients that have the most of those lose their oldest ids
   * to a summary, so that a client's burst makes the key forget nothing of other clients.
   */
  summarize(excess: number, among: number): void {
    const view = this.#view;
    const sessions = new Map<number, { high: number; size: number }>();
    for (let at = 0; at < among * ENTRY_BYTES; at += ENTRY_BYTES) {
      const [low, high] = [view.getInt32(at + SESSION_LOW_OFFSET, true), view.getInt32(at + SESSION_HIGH_OFFSET, true)];
      if (high >= 0 || this.#isSummaryAt(at / ENTRY_BYTES)) continue;
      const session = sessions.get(low);
      if (session === undefined) sessions.set(low, { high, size: 1 });
      else if (session.high === high) session.size++;
    }
    const wanted = this.count - excess;
    for (const [low, { high, size }] of [...sessions].sort(([, one], [, other]) => other.size - one.size)) {
      // A session keeps its newest id, and may gain two summaries.
      const length = Math.min(size - 1, this.count - wanted + 2);
      if (length <= 2) return;
      this.#summarizeSession(low, high, length);
    }
  }

  /** Drops the oldest `length` ids of a session, and raises its summaries above them. */
  #summarizeSession(low: number, high: number, length: number): void {
    let [kept, left, sequence, counter, guarded] = [0, length, 0, 0, 0];
    for (let index = 0; index < this.count; index++) {
      if (left === 0 || this.#isSummaryAt(index) || !this.#isOfSessionAt(index, low, high)) {
        this.#moveEntries(index, kept++, 1);
        continue;
      }
      left--;
      sequence = Math.max(sequence, this.#sequenceAt(index));
      counter = Math.max(counter, this.counterAt(index));
      if (this.#guardsFirstAttemptAt(index)) guarded = Math.max(guarded, this.#sequenceAt(index));
    }
    this.count = kept;
    this.#raiseSummary(SerialVerdict.forgottenRetries, low, high, sequence, counter);
    if (guarded !== 0) this.#raiseSummary(SerialVerdict.forgotten, low, high, guarded, 0);
  }

  setReply(index: number, reply: string): void {
    this.replies ??= new Array<ReplyKeptForRetry>(this.count).fill('');
    this.replies[index] = reply;
  }

  /** The outcome (a `SerialVerdict`) of the remembered operation at `index`. */
  outcomeAt(index: number): number {
    return this.#bytes[index * ENTRY_BYTES + OUTCOME_OFFSET];
  }

  /** The Lamport counter of the version that the remembered operation at `index` wrote or found. */
  counterAt(index: number): number {
    return readCounter(this.#view, index * ENTRY_BYTES + STAMP_OFFSET);
  }

  nodeAt(index: number): number {
    return this.#view.getUint16(index * ENTRY_BYTES + NODE_OFFSET, true);
  }

  /** Whether the remembered operation at `index` took effect. */
  isAppliedAt(index: number): boolean {
    const verdict = this.outcomeAt(index);
    return verdict === SerialVerdict.applied || verdict === SerialVerdict.repeated;
  }

  /** What `addFailure` was given for the operation at `index`, or 0. */
  failureAt(index: number): number {
    return this.#bytes[index * ENTRY_BYTES + FAILURE_OFFSET] & ~ONLY_ATTEMPT;
  }

  /** Marks the operation at `index` as retried, since more attempts of it may still arrive. */
  markRetried(index: number): void {
    this.#bytes[index * ENTRY_BYTES + FAILURE_OFFSET] &= ~ONLY_ATTEMPT;
    if (this.isAppliedAt(index)) this.#bytes[index * ENTRY_BYTES + OUTCOME_OFFSET] = SerialVerdict.repeated;
  }

  /** Whether any operation in the deduplication list wrote or read the version with this Lamport timestamp. */
  hasVersion(counter: number, node: number): boolean {
    for (let index = this.count - 1; index >= 0; index--) {
      if (this.counterAt(index) === counter && this.nodeAt(index) === node) return true;
    }
    return false;
  }

  /**
   * Whether the list has an applied operation that the same client connection sent after the given one; false if the
   * operation's id names no connection.
   */
  hasLaterWriteOfConnection({ sequence, sessionLow, sessionHigh }: SerialOperation): boolean {
    if (sessionHigh <= 0) return false;
    const view = this.#view;
    for (let index = this.count - 1; index >= 0; index--) {
      const at = index * ENTRY_BYTES;
      if (view.getInt32(at + SESSION_HIGH_OFFSET, true) !== sessionHigh || !this.isAppliedAt(index)) continue;
      if (view.getInt32(at + SESSION_LOW_OFFSET, true) === sessionLow) return readCounter(view, at) > sequence;
    }
    return false;
  }

  /** Whether the list has an applied operation that follows the given one of a client, by its terms. */
  hasFollowerOf({ sequence, sessionLow, sessionHigh, terms }: SerialOperation): boolean {
    for (let index = 0; index < this.count && terms.followedUpTo > sequence; index++) {
      const isOfSession = this.#isOfSessionAt(index, sessionLow, sessionHigh);
      const other = this.#sequenceAt(index);
      if (isOfSession && other > sequence && other <= terms.followedUpTo && this.isAppliedAt(index)) return true;
    }
    return false;
  }

  /** Remembers an operation with its `SerialVerdict` and the stamp of its version, and returns its index. */
  add({ sequence, sessionLow, sessionHigh }: SerialOperation, verdict: number, counter: number, node: number): number {
    return this.#appendEntry(sequence, sessionLow, sessionHigh, verdict, counter, node);
  }

  /** Like `add`, for a write that has changed nothing. `failure` is below 128. */
  addFailure(operation: SerialOperation, failure: number, { stampCounter, stampNode }: SerialHead): number {
    const index = this.add(operation, SerialVerdict.failed, stampCounter, stampNode);
    this.#bytes[index * ENTRY_BYTES + FAILURE_OFFSET] = operation.isElsewhere ? failure : failure | ONLY_ATTEMPT;
    return index;
  }

  /**
   * Records that the version with this timestamp is part of the key's Paxos history, as an entry without an operation
   * id.
   */
  addVersion(counter: number, node: number): void {
    if (!this.hasVersion(counter, node)) this.#appendEntry(0, node, 0, SerialVerdict.applied, counter, node);
  }

  /**
   * Records the plain (non-Paxos) write from which the key's Paxos history began. Its timestamp serves as its operation
   * id.
   */
  addPlainWrite(counter: number, node: number): void {
    this.#appendEntry(counter, node, 0, SerialVerdict.applied, counter, node);
  }

  /** Records that a version is claimed, as an entry without sequence and node. */
  addClaim(token: number, counter: number, node: number): void {
    this.#appendEntry(0, 0, token, SerialVerdict.applied, counter, node);
  }

  /** The token of the claim on the newest version, or 0. Of the applied entries only an opening's base can follow it. */
  claimOn(counter: number, node: number): number {
    const view = this.#view;
    for (let index = this.count - 1, left = 2; index >= 0 && left > 0; index--) {
      if (!this.isAppliedAt(index)) continue;
      const at = index * ENTRY_BYTES;
      const isClaim = view.getInt32(at + SESSION_LOW_OFFSET, true) === 0 && readCounter(view, at) === 0;
      if (isClaim && this.counterAt(index) === counter && this.nodeAt(index) === node)
        return view.getInt32(at + SESSION_HIGH_OFFSET, true);
      left--;
    }
    return 0;
  }

  /** Whether the list has an applied plain (non-Paxos) write that the given operation's coordinator made after it. */
  hasLaterNonPaxosWrite({ sequence, sessionLow }: SerialOperation): boolean {
    const view = this.#view;
    for (let index = 0; index < this.count; index++) {
      const at = index * ENTRY_BYTES;
      const isOfNode =
        view.getInt32(at + SESSION_HIGH_OFFSET, true) === 0 &&
        view.getInt32(at + SESSION_LOW_OFFSET, true) === sessionLow;
      if (isOfNode && readCounter(view, at) > sequence && this.isAppliedAt(index)) return true;
    }
    return false;
  }

  #appendEntry(sequence: number, low: number, high: number, verdict: number, counter: number, node: number): number {
    const view = this.#view;
    const at = this.count * ENTRY_BYTES;
    writeCounter(view, at, sequence);
    view.setInt32(at + SESSION_LOW_OFFSET, low, true);
    view.setInt32(at + SESSION_HIGH_OFFSET, high, true);
    writeCounter(view, at + STAMP_OFFSET, counter);
    view.setUint32(at + NODE_OFFSET, node | (verdict << 16), true);
    if (this.#hasNumbers) this.numbers[this.count] = 0n;
    if (this.replies !== undefined) this.replies[this.count] = '';
    return this.count++;
  }

  /**
   * Drops the ids that the given operation's sender reports as answered without a retry. No duplicate of them can
   * arrive.
   */
  dropAnsweredIds({ answeredAbove, answeredUpTo, sessionLow, sessionHigh }: SerialOperation): void {
    if (answeredUpTo === this.#reportedUpTo && sessionLow === this.#reporter) return;
    this.#reportedUpTo = answeredUpTo;
    this.#reporter = sessionLow;
    const view = this.#view;
    let kept = 0;
    for (let index = 0; index < this.count; index++) {
      const at = index * ENTRY_BYTES;
      const high = view.getInt32(at + SESSION_HIGH_OFFSET, true);
      const sequence = readCounter(view, at);
      // A node reports on the operations of all its connections.
      const isOfSender =
        view.getInt32(at + SESSION_LOW_OFFSET, true) === sessionLow &&
        (sessionHigh > 0 ? high > 0 : high === sessionHigh);
      const isAnswered = isOfSender && sequence > answeredAbove && sequence <= answeredUpTo;
      if (!isAnswered || !this.#isOnlyAttemptAt(index)) this.#moveEntries(index, kept++, 1);
    }
    this.count = kept;
  }

  /**
   * Drops the oldest ids while the list is longer than `most`, or while they are older than the Lamport counter `old`.
   * Records the highest dropped id in `head`, so that a late retry is not applied twice. Each call drops only a few ids
   * per operation of the round, because a small round may be followed by the retries of many clients.
   */
  dropOldestIds(head: SerialHead, most: number, old: number, roundSize: number): void {
    const view = this.#view;
    const { count } = this;
    let dropped = 0;
    for (
      const droppedMax = Math.min(count, IDS_DROPPED_PER_OPERATION_MAX * roundSize);
      dropped < droppedMax;
      dropped++
    ) {
      const top = this.#topAt(dropped);
      // A client may `resolve` at any time.
      const isAskedLate = view.getInt32(dropped * ENTRY_BYTES + SESSION_HIGH_OFFSET, true) < 0;
      const left = count - dropped;
      if (left <= most && (top >= old || (isAskedLate && left <= SERIAL_OPERATIONS_MIN))) break;
      if (this.#guardsFirstAttemptAt(dropped)) head.forgotten = Math.max(head.forgotten, this.#sequenceAt(dropped));
      head.forgottenRetries = Math.max(head.forgottenRetries, top);
    }
    this.#dropOldReplies(dropped, old);
    if (dropped === 0) return;
    this.count -= dropped;
    this.#moveEntries(dropped, 0, this.count);
  }

  /** An old id stays for `resolve`, which needs no reply. */
  #dropOldReplies(from: number, old: number): void {
    const { replies, count } = this;
    for (let index = from; replies !== undefined && index < count && this.#topAt(index) < old; index++)
      replies[index] = '';
  }

  /**
   * Computes the highest operation id that a key may have dropped (`forgottenRetries`), for a state in format version
   * 1, which does not store that bound. That format keeps at least `SERIAL_OPERATIONS_MIN` operations, so a shorter
   * list is complete above `forgotten`. Otherwise the oldest remembered version is the bound: the node that applied an
   * operation had a clock above its sequence, so all later versions have higher counters.
   */
  inferHighestDroppedId({ forgotten, stampCounter }: SerialHead): number {
    if (forgotten === 0 || this.count < SERIAL_OPERATIONS_MIN) return forgotten;
    let oldest = 0;
    for (let index = 0; index < this.count && oldest === 0; index++) oldest = this.counterAt(index);
    return Math.max(forgotten, oldest || stampCounter);
  }

  #moveEntries(from: number, to: number, count: number): void {
    if (from === to) return;
    this.#bytes.copyWithin(to * ENTRY_BYTES, from * ENTRY_BYTES, (from + count) * ENTRY_BYTES);
    if (this.#hasNumbers) this.numbers.copyWithin(to, from, from + count);
    const { replies } = this;
    if (replies !== undefined) for (let at = 0; at < count; at++) replies[to + at] = replies[from + at];
  }
}
