import { Consistency, Opcode } from '@memdb/protocol';
import type { Link } from '../connection/link.js';
import type { Turn } from '../connection/turn.js';
import { BUCKETS, bucketOf } from '../order/call-order.js';
import type { Call } from '../request/call.js';
import type { Routes } from './routes.js';

/** The reads of one turn go to one replica, and share a message. After so many, the next replica takes over. */
const TURN_READS_MAX = 128;
/**
 * The next turns keep to that replica, since answers from several would split the callers into ever smaller batches. After so many
 * reads a turn begins with the next one, so that a few busy clients do not stay on one node.
 */
const RUN_READS_MAX = 65_536;

/**
 * Shares a client's quorum reads of keys among the replicas of its nearest zone, so that the first replica does not answer them all
 * (docs/design/placement.md#one-order). Hot path.
 */
export class SharedReads {
  readonly #turn: Turn;
  /** Whether the client has made a serial write in a bucket. A `quorumGet` at another replica might take such a key from its proposer. */
  readonly #hasSerialWrite: Uint8Array = new Uint8Array(BUCKETS);
  /** Another replica may lack such a write even after its answer. */
  #hasWrittenAtOne = false;
  #run: number;
  #runTurn = 0;
  #turnReads = 0;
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

  /** The connection for a read that follows no other call. Undefined if it must take its key's usual one. */
  pick(read: Call, routes: Routes): Link | undefined {
    if (read.failures !== 0 || this.#hasWrittenAtOne) return undefined;
    // The level of a `quorumGet` is a number of replies, and 0 stands for a majority.
    const isQuorum =
      read.request.opcode === Opcode.quorumGet
        ? read.context.level === 0 && this.#hasSerialWrite[bucketOf(read.hash)] === 0
        : read.context.level === Consistency.quorum;
    const link = isQuorum ? routes.pickReader(read.hash, this.#nextRun()) : undefined;
    return link?.isSilent === false && link.hasCapacity && link.queue.length === 0 ? link : undefined;
  }

  #nextRun(): number {
    const isNewTurn = this.#runTurn !== this.#turn.number;
    if (isNewTurn ? this.#runReads >= RUN_READS_MAX : this.#turnReads === TURN_READS_MAX) {
      this.#turnReads = this.#runReads = 0;
      this.#run = (this.#run + 1) & 0xffff;
    } else if (isNewTurn) this.#turnReads = 0;
    this.#runTurn = this.#turn.number;
    this.#turnReads++;
    this.#runReads++;
    return this.#run;
  }
}
