import type { Choice } from './choose-proposer.js';
import type { SerialOperation } from './operation.js';

/** Says where a key's operations go. Each answer is a member's number, which may be that of this node. */
export interface ProposerRule {
  /**
   * Returns the next hop, or 0 if no replica can be reached, and notes the `choice` in the operation. Any operation may take its
   * key from a slow holder; from another, only one that `hasJustCome`.
   */
  route(operation: SerialOperation, isForwarded: boolean, hasJustCome: boolean): number;
  /** Where to retry an operation that was forwarded to `lost`; 0 for nowhere. */
  afterLoss(operation: SerialOperation, lost: number): number;
  /** Where a driver must send its operations instead of bidding; 0 if it goes on. It may bid against `displaced`. */
  rivalOf(operation: SerialOperation, displaced: number): number;
  /** False while a Prepare of this node could only unseat another proposer, and not win. */
  mayBid(operation: SerialOperation): boolean;
  /** Who runs the rounds that no client asks for, given the promise in the key's record at `lsn`. */
  caretakerOf(hash: number, promisedNode: number, lsn: number): number;
}

/** Decides the bids that no client waits for. */
export interface BidRule {
  /** Whether this node makes the bid for which a peer has asked. */
  mayRebid(hash: number): boolean;
  /** The choice for a busy database that this node serves, though its record at `lsn` has another's promise. */
  chooseClaim(hash: number, promisedNode: number, lsn: number): Choice;
}
