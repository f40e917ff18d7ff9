import { Consistency, Opcode } from '@memdb/protocol';
import type { Link } from '../connection/link.js';
import type { Turn } from '../connection/turn.js';
import type { Operation } from '../request/operation.js';
import type { Routes } from './routes.js';
import { BUCKETS, bucketOf } from './write-order.js';

/** The reads of one turn go to one replica, and share a message. After so many, the next replica takes over. */
const RUN_READS_MAX = 128;
/** A connection that still owes so many replies to recalled reads gets no further shared one. */
const ABANDONED_READS_MAX = 1024;

/**
 * Shares a client's quorum reads of keys among the replicas of its nearest zone, so that the first replica does not answer them all
 * (docs/design/placement.md#one-order). All other calls take the key's **usual** connection.
 *
 * Invariant: the unfinished calls of a bucket of keys are either all shared reads on one connection, or none is. Before any other call,
 * the shared reads are **recalled**, and sent again on the usual connection. So a key's calls keep their order, and no write waits. Hot path.
 */
export class SharedReads {
  readonly #turn: Turn;
  /** The latest unfinished shared read of each bucket. It links to the earlier ones. */
  readonly #latest: (Operation | undefined)[] = new Array(BUCKETS).fill(undefined);
  /** How many unfinished calls of each bucket are on the usual connection, apart from plain writes. */
  readonly #usual: Uint32Array = new Uint32Array(BUCKETS);
  /** Whether the client has made a serial write in a bucket. A `quorumGet` at another replica might take such a key from its proposer. */
  readonly #hasSerialWrite: Uint8Array = new Uint8Array(BUCKETS);
  /** Another replica may lack such a write even after its answer. */
  #hasWrittenAtOne = false;
  #run: number;
  #runTurn = 0;
  #runReads = 0;

  /** `firstRun` is random, so that short-lived clients begin with different replicas. */
  constructor(turn: Turn, firstRun: number) {
    this.#turn = turn;
    this.#run = firstRun & 0xffff;
  }

  noteWrite(level: number): void {
    if (level === Consistency.one) this.#hasWrittenAtOne = true;
  }

  noteSerialWrite(hash: number): void {
    this.#hasSerialWrite[bucketOf(hash)] = 1;
  }

  /** Enters a read whose bucket has no unfinished plain write, and returns its connection. Undefined if it must take the usual one. */
  share(read: Operation, routes: Routes): Link | undefined {
    const bucket = bucketOf(read.hash);
    if (this.#usual[bucket] !== 0 || read.attempts !== 0 || this.#hasWrittenAtOne) return undefined;
    // The level of a `quorumGet` is a number of replies, and 0 stands for a majority.
    const isQuorum =
      read.opcode === Opcode.quorumGet
        ? read.level === 0 && this.#hasSerialWrite[bucket] === 0
        : read.level === Consistency.quorum;
    if (!isQuorum) return undefined;
    const earlier = this.#latest[bucket];
    const link = (earlier?.link as Link | undefined) ?? routes.pickReader(read.hash, this.#nextRun());
    if (link === undefined || link.isSilent || link.pending.abandoned >= ABANDONED_READS_MAX) return undefined;
    // Behind an earlier one it must wait, or all of those would be recalled.
    if (earlier === undefined && (!link.hasCapacity || link.queue.length > 0)) return undefined;
    read.route = 'shared';
    read.earlierShared = earlier;
    if (earlier !== undefined) earlier.laterShared = read;
    this.#latest[bucket] = read;
    return link;
  }

  /** The earliest unfinished shared read of this hash's bucket. */
  earliestOf(hash: number): Operation | undefined {
    let read = this.#latest[bucketOf(hash)];
    while (read?.earlierShared !== undefined) read = read.earlierShared;
    return read;
  }

  /** Counts a call on the usual connection until `leaveUsual`. */
  enterUsual(hash: number): void {
    (this.#usual[bucketOf(hash)] as number)++;
  }

  leaveUsual(hash: number): void {
    (this.#usual[bucketOf(hash)] as number)--;
  }

  leaveShared(read: Operation): void {
    const { earlierShared, laterShared } = read;
    if (earlierShared !== undefined) earlierShared.laterShared = laterShared;
    if (laterShared === undefined) this.#latest[bucketOf(read.hash)] = earlierShared;
    else laterShared.earlierShared = earlierShared;
    read.earlierShared = read.laterShared = undefined;
  }

  #nextRun(): number {
    if (this.#runTurn !== this.#turn.number || this.#runReads === RUN_READS_MAX) {
      this.#runTurn = this.#turn.number;
      this.#runReads = 0;
      this.#run = (this.#run + 1) & 0xffff;
    }
    this.#runReads++;
    return this.#run;
  }
}
