import {
  CounterEntryList,
  counterHash,
  decodeCounterName,
  encodeCounterEntries,
  Opcode,
  readCounterMerge,
} from '@memdb/protocol';
import { type Replies, type ReplyTarget, refusal } from '../requests/replies.js';
import type { Store } from '../storage/store.js';
import { TOO_MANY_UNSYNCED_REPLIES_ERROR } from './errors.js';
import { storeEntries } from './store-entries.js';

/** The most replies to peers' counter reads that may wait for a log sync: typically 4096 × 3 × 36 bytes = 450 KB. */
const COUNTER_REPLIES_AWAITING_SYNC_MAX = 4096;

export interface CounterReplicaOptions {
  readonly store: Store;
  readonly replies: Replies;
  readonly hashSeed: number;
  readonly onOwnWritesRecovered: () => void;
}

/**
 * The replica side of counter reads: reports a counter's per-node entries to coordinators, and stores entries that this
 * node lacks.
 *
 * Invariant: an answer leaves only after its entries are synced, whatever `storage.durability` is.
 */
export class CounterReplica {
  readonly #store: Store;
  readonly #replies: Replies;
  readonly #hashSeed: number;
  readonly #onOwnWritesRecovered: () => void;
  readonly #scratchEntries: CounterEntryList = new CounterEntryList();
  /** Number of replies that are waiting for a log sync. */
  #repliesAwaitingSync = 0;

  constructor({ store, replies, hashSeed, onOwnWritesRecovered }: CounterReplicaOptions) {
    this.#store = store;
    this.#replies = replies;
    this.#hashSeed = hashSeed;
    this.#onOwnWritesRecovered = onOwnWritesRecovered;
  }

  /**
   * Handles a `counterEntries` request: replies with the local entries of the named counter, and the ballot of its register. Throws `ProtocolError` if
   * the body, `bytes[body, end)`, is malformed.
   */
  onEntriesRequest(
    target: ReplyTarget,
    correlation: number,
    bytes: Uint8Array,
    view: DataView,
    body: number,
    end: number,
  ): void {
    const { start, length } = decodeCounterName(view, body, end);
    const hash = counterHash(bytes, view, start, length, this.#hashSeed);
    const entries = this.#scratchEntries;
    const { entries: own } = this.#store;
    entries.clear();
    own.collectEntries(hash, view, start, length, entries);
    const answer = encodeCounterEntries(entries, own.vote);
    this.#replyOnceSynced(target, Opcode.counterEntries, correlation, answer, own.lastLsn);
  }

  /**
   * Handles a `counterMerge` request (read repair): stores the sent counter entries that are newer than the local ones.
   * Throws `ProtocolError` if the body, `bytes[body, end)`, is malformed.
   */
  onMergeRequest(
    target: ReplyTarget,
    correlation: number,
    bytes: Uint8Array,
    view: DataView,
    body: number,
    end: number,
  ): void {
    const { start, length } = readCounterMerge(view, body, end, this.#scratchEntries);
    const hash = counterHash(bytes, view, start, length, this.#hashSeed);
    const name = Uint8Array.prototype.slice.call(bytes, start, start + length);
    const outcome = storeEntries(this.#store, hash, name, this.#scratchEntries, this.#onOwnWritesRecovered);
    if (outcome === 'full') {
      this.#replies.error(
        target,
        Opcode.counterMerge,
        correlation,
        refusal('overloaded', 'no free space in the log of this node'),
      );
      return;
    }
    const { entries: own } = this.#store;
    this.#scratchEntries.clear();
    own.collectEntries(hash, view, start, length, this.#scratchEntries);
    this.#replyOnceSynced(
      target,
      Opcode.counterMerge,
      correlation,
      outcome === 'ended' ? Uint8Array.of(1) : NO_BYTES,
      own.lastLsn,
    );
  }

  #replyOnceSynced(target: ReplyTarget, opcode: number, correlation: number, body: Uint8Array, lsn: number): void {
    if (lsn <= this.#store.syncedLsn) this.#replies.body(target, opcode, 0, correlation, body);
    else if (this.#repliesAwaitingSync >= COUNTER_REPLIES_AWAITING_SYNC_MAX)
      this.#replies.error(target, opcode, correlation, TOO_MANY_UNSYNCED_REPLIES_ERROR);
    else {
      this.#repliesAwaitingSync++;
      this.#store.whenSynced(() => {
        this.#repliesAwaitingSync--;
        this.#replies.body(target, opcode, 0, correlation, body);
      });
    }
  }
}

const NO_BYTES = new Uint8Array(0);
