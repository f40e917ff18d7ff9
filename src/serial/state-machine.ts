import type { SerialState } from '@memdb/protocol';
import type { Page } from '../model/page.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';
import type { Round } from './round.js';

/** `later`: the operation waits for the next attempt. `round`: a read has to write. Neither has changed the draft. */
export type Progress = 'done' | 'later' | 'round';
/** Where an operation is applied: in a proposal, on a decided state, or on one that a poll of full disks has proved. */
export type Attempt = 'round' | 'read' | 'poll';

/** Interprets what Paxos only orders: commands, and the values that they make (docs/design/serial-keys.md#the-state-machine). */
export interface StateMachine {
  /** The state on which the methods work. The caller loads it. */
  readonly draft: ProposalDraft;
  /** Begins a proposal. `clock` is below the stamps that its operations will get. */
  begin(round: Round, clock: number): void;
  /** Whether a write of any kind must wait for a later round. */
  holdsBack(write: SerialOperation): boolean;
  /** Applies a `query`, `execute`, `maintain` or `forget`, or a `change` of a lock's line, and sets its result. */
  apply(operation: SerialOperation, attempt: Attempt): Progress;
  /** The write that was applied last has its stamp, and so many bytes of its reply are kept for retries. */
  onStamped(keptBytes: number): void;
  /** The proposal is complete, and about to be sent. */
  finish(round: Round): void;
  /** The proposal is decided, or abandoned. An abandoned one may yet be decided by another round. */
  onEnded(round: Round, isDecided: boolean): void;
  /** Whether the key's next attempt must wait. The driver asks again at each sweep, and when `askAgain` is called. */
  pauses(round: Round, askAgain: () => void): boolean;
  /** Whether the arrival of this operation may end a pause. */
  endsPause(operation: SerialOperation): boolean;
}

/** The pages to which a state refers. A node may accept a state, or build on it, only if it has them all. */
export interface StatePages {
  /** Whether they are here. If not, they are fetched, first from `member`. */
  ensurePagesOfState(hash: number, state: SerialState, member: number): boolean;
  /** The member from which a key's pages are being fetched; 0 for none. */
  pageSourceOf(hash: number): number;
  /** Ends the fetching of a key's pages, because this node has all those of a state that replaces theirs. */
  endSupersededPull(hash: number): void;
  /** Keeps the state that waits for a key's pages from being stored. */
  dropDeferredPaxosState(hash: number): void;
  /** Sends pages ahead of an Accept that does not travel on the streams. */
  push(member: number, hash: number, pages: readonly Page[]): void;
}
