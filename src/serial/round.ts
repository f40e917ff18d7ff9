import type { CounterEntryList, WireStamp } from '@memdb/protocol';
import { Namespace } from '@memdb/protocol';
import { Span } from '../model/span.js';
import { QuorumRequest } from '../replicas/quorum-requests.js';
import { OperationList } from './operation.js';

const NO_KEY = new Span();

/** A key's pending operations and their proposal: what others see of a `RoundDriver`, which extends this through `KeyQueue`. */
export abstract class Round extends QuorumRequest {
  /** Whether the round is on a key or on a counter, as a `Namespace` value. */
  namespace: number = Namespace.key;
  hash = 0;
  /** The operations queued for the next Paxos attempt. `batch` has those of the attempt in flight. */
  readonly waiting: OperationList = new OperationList();
  readonly batch: OperationList = new OperationList();
  /** The Lamport counter of the last version that the current proposal writes; 0 if it writes none. */
  stampCounter = 0;
  isOpening = false;
  /** The counter of the decided state that the current proposal continues without a Prepare; otherwise -1. */
  decidedCounter = -1;
  /** While a proposal is built after a Prepare: the entries of its counter, if this node cannot hold them. */
  unheldEntries: CounterEntryList | undefined = undefined;

  /**
   * The LSN of the proposal's log record, if it is sent on the replication streams. `refused` is the bit mask of the
   * replicas that have refused that record.
   */
  lsn = 0;
  refused = 0;
  /**
   * When the current Paxos phase began. `dueMs` is when an opening, once accepted by a majority, stops
   * waiting for the remaining replicas.
   */
  beganMs = 0;
  dueMs = 0;
  /** The linked list that currently contains this round, if any; `earlier` and `later` are its neighbours there. */
  list: RoundList | undefined = undefined;
  earlier: Round | undefined = undefined;
  later: Round | undefined = undefined;

  /** The key of this round. The span points into the buffer of the round's first operation. */
  get key(): Span {
    return (this.batch.first ?? this.waiting.first)?.key ?? NO_KEY;
  }

  get size(): number {
    return this.waiting.size + this.batch.size;
  }

  /** Called when the proposal is decided. `voters` is the bit mask of the replicas that have it on disk. */
  abstract onDecided(voters: number): void;

  /**
   * Called when an opening (a key's first proposal, which needs all replicas to be decided) is on disk at a majority,
   * and the remaining replicas are not worth waiting for.
   */
  abstract onOpeningAtMajority(): void;

  /** Called when the replica at index `at` refuses the proposal, because it has promised the ballot `promised`. */
  abstract onRefused(at: number, promised: WireStamp): void;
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
