import { copyBytes, Flag, Opcode, STAMP_BYTES, writeStamp } from '@memdb/protocol';
import { timesOfRoot } from '../model/field-times.js';
import { collectionSummaryOfRoot } from '../model/page.js';
import { expiryBytes, RecordKind, writeExpiry } from '../model/record.js';
import type { Turn } from '../ports/turn.js';
import type { HeldReplies } from '../requests/held-replies.js';
import { TOO_MANY_REPLIES_AWAIT_DISK } from '../requests/read-errors.js';
import { expiryToIncludeInReply, type Replies } from '../requests/replies.js';
import type { Request } from '../requests/request.js';
import type { Store } from '../storage/store.js';

export interface LocalReadsOptions {
  readonly store: Store;
  readonly replies: Replies;
  readonly held: HeldReplies;
  readonly turn: Turn;
}

/** Answers reads of consistency `one` from this replica. */
export class LocalReads {
  readonly #options: LocalReadsOptions;

  constructor(options: LocalReadsOptions) {
    this.#options = options;
  }

  /** Answers a `get` or `contains` request from the local store, without asking other replicas. Hot path. */
  read(request: Request): void {
    const { hash, view, keyStart, keyLength } = request.keyValue;
    this.answerWithFound(request, this.#options.store.lookup(hash, view, keyStart, keyLength));
  }

  /** The same after a lookup of its key, which has returned `has`. Hot path. */
  answerWithFound(request: Request, has: boolean): void {
    const { target, opcode, correlation, isPatient } = request;
    const { store, replies, held } = this.#options;
    if (!has) {
      replies.stamp(target, opcode, Flag.absent, correlation, store.found.counter, store.found.node);
      return;
    }
    const { found } = store;
    const absent =
      found.kind === RecordKind.tombstone ||
      (found.expiresAtMs !== 0 && found.expiresAtMs <= this.#options.turn.wallMs);
    const answersValue = !absent && opcode === Opcode.get;
    if (answersValue && found.serial && found.head.hasRoot) {
      found.verify();
      this.#replyWithCollectionSummary(request);
      return;
    }
    const valueLength = answersValue ? found.valueLength : 0;
    const saturation = valueLength === 0 ? undefined : target.saturation;
    if (saturation !== undefined) {
      replies.error(target, opcode, correlation, saturation);
      return;
    }
    // Verify tombstones too: one may be a value with a flipped bit.
    if (answersValue) found.verify();
    else found.verifyForPart(this.#options.turn.nowMs);
    const expiresAtMs = answersValue ? expiryToIncludeInReply(target, found.expiresAtMs) : 0;
    const flags = absent ? Flag.absent : expiresAtMs === 0 ? 0 : Flag.expires;
    const bodyBytes = STAMP_BYTES + valueLength + expiryBytes(expiresAtMs);
    const { durable } = found;
    if (!durable && held.full && (!isPatient || request.isForwarded)) {
      replies.error(target, opcode, correlation, TOO_MANY_REPLIES_AWAIT_DISK);
      return;
    }
    const at = durable
      ? replies.begin(target, opcode, flags, correlation, bodyBytes)
      : held.holdReply(store.lastLsn, request, target, opcode, flags, correlation, bodyBytes);
    const out = durable ? target.out : held.out;
    writeStamp(out.view, at, found.counter, found.node);
    copyBytes(out.bytes, out.view, at + STAMP_BYTES, found.bytes, found.view, found.valueStart, valueLength);
    if (expiresAtMs !== 0) writeExpiry(out.view, at + STAMP_BYTES + valueLength, expiresAtMs);
  }

  /**
   * Answers a `get` of the collection (hash, set, sorted set or list) just looked up in `store.found`, once its root
   * record is durable.
   */
  #replyWithCollectionSummary({ target, opcode, correlation }: Request): void {
    const { store, replies } = this.#options;
    const { bytes, view, valueStart, counter, node, durable } = store.found;
    const expiresAtMs = timesOfRoot(view, valueStart)?.keyMs ?? store.found.expiresAtMs;
    const summary = Uint8Array.from(collectionSummaryOfRoot(bytes, view, valueStart));
    const answer = (): void => replies.collection(target, opcode, correlation, { counter, node, expiresAtMs }, summary);
    if (durable) answer();
    else store.whenSynced(answer);
  }
}
