import { Namespace } from '@memdb/protocol';
import { Span } from '../model/span.js';
import { QuorumRequest } from '../replicas/quorum-requests.js';
import { OperationList } from './operation.js';

const NO_KEY = new Span();

/** The operations in flight on one key, or on the register of one counter, and the proposal that carries them. */
export abstract class Round extends QuorumRequest {
  /** A `Namespace`. */
  namespace: number = Namespace.key;
  hash = 0;
  /** The operations that wait, and those in the attempt in flight. */
  readonly waiting: OperationList = new OperationList();
  readonly batch: OperationList = new OperationList();
  /** The counter of the last version that the proposal makes; 0 if it makes none. */
  stampCounter = 0;
  isOpening = false;

  /** For a proposal on the streams: the LSN of its record, and the replicas that have refused it, as bits. */
  lsn = 0;
  refused = 0;
  /** When the current phase began, and when an opening that a majority holds stops waiting for the other replicas. */
  beganMs = 0;
  dueMs = 0;
  /** Its place in a `RoundList`. */
  list: RoundList | undefined = undefined;
  earlier: Round | undefined = undefined;
  later: Round | undefined = undefined;

  /** The key; it points into the first operation's buffer. */
  get key(): Span {
    return (this.batch.first ?? this.waiting.first)?.key ?? NO_KEY;
  }

  get size(): number {
    return this.waiting.size + this.batch.size;
  }

  /** The replicas `holders` have the proposal on disk, which decides it. */
  abstract onDecided(holders: number): void;

  /** A majority has the opening on disk, and the other replicas are not worth waiting for. */
  abstract onOpeningOnMajority(): void;

  /** The replica at `at` has refused the proposal, for a promise with this counter. */
  abstract onRefused(at: number, promised: number): void;
}

/** Rounds in the order of their LSNs, linked through the rounds themselves. Hot path. */
export class RoundList {
  first: Round | undefined = undefined;
  #last: Round | undefined = undefined;

  push(round: Round): void {
    round.list = this;
    round.earlier = this.#last;
    round.later = undefined;
    if (this.#last === undefined) this.first = round;
    else this.#last.later = round;
    this.#last = round;
  }

  remove(round: Round): void {
    const { earlier, later } = round;
    if (earlier === undefined) this.first = later;
    else earlier.later = later;
    if (later === undefined) this.#last = earlier;
    else later.earlier = earlier;
    round.list = undefined;
  }
}
