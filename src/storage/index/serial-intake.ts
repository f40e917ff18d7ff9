import { compareStamps, FRESH_SERIAL_STATE, Namespace, SerialContent, type SerialState, viewOf } from '@memdb/protocol';
import { NO_BASE, SerialHead } from '@memdb/protocol/internal';
import {
  acceptProposal,
  acceptStateFromRepair,
  canAcceptOpening,
  handleDuplicateAccept,
  hasAccepted,
  isNewer,
  mergeTransferredPaxosState,
  outranks,
  stateWithExpiryApplied,
} from '../../model/acceptor-rules.js';
import { isStatePurgedBy } from '../../model/purge-rules.js';
import {
  isPaxosRecordKind,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  recordCounter,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import { collectionRootOffset, readPaxosHeaderIntoScratch, readSerialHead } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { KeyDirectory } from './key-directory.js';
import { LaggingKeys } from './lagging-keys.js';
import { type SerialStates, stateAt } from './serial-states.js';

/** The buffer that holds a peer's records. */
type Records = Pick<Segment, 'bytes' | 'view'>;

/**
 * Called when a peer's Paxos state of a collection cannot be stored because some of its tree pages are missing here. If
 * `isRelayed` (it came by an Accept or a repair, not a transfer), the state may be stored under the usual Accept rules
 * once the pages arrive. `key` and `state` are valid during the call only.
 */
export type MissingPagesCallback = (hash: number, key: Uint8Array, state: SerialState, isRelayed: boolean) => void;

/** Applies the Paxos acceptor rules to the serial states in a peer's records (docs/design/serial-keys.md#rounds). */
export class IncomingPaxosStates {
  readonly #directory: KeyDirectory;
  readonly #states: SerialStates;
  readonly #proposal: SerialHead = new SerialHead();
  readonly lagging: LaggingKeys;
  /** Lamport counter of the promised ballot that made the last `handleAccept` call refuse a proposal. */
  promisedCounter = 0;
  promisedNode = 0;
  onPagesAbsent: MissingPagesCallback = () => {};
  /** Number of peers' Paxos states that were not stored because pages of their collection were missing here. */
  statesWithoutPages = 0;

  constructor(directory: KeyDirectory, states: SerialStates) {
    this.#directory = directory;
    this.#states = states;
    this.lagging = new LaggingKeys(states);
  }

  /**
   * Fast path of `handleAccept` for the two usual cases: the proposal at `at` is the first for an absent key, or has
   * exactly the promised ballot. If true, the caller stores the record unchanged. Hot path.
   */
  isAcceptedOnFastPath(view: DataView, at: number, hash: number): boolean {
    const { index, segments, watermarks } = this.#directory;
    const proposal = this.#proposal;
    readSerialHead(proposal, view, at);
    const namespace = namespaceOf(kindOf(recordKindLength(view, at)));
    const held = this.#directory.locate(hash, view, at + RECORD_HEADER_BYTES, recordKeyLength(view, at), namespace);
    if (!proposal.isVote) return false;
    const { pages } = this.#directory;
    const root = proposal.hasRoot ? collectionRootOffset(view, at) : 0;
    if (held === 0) {
      if (root !== 0 && !pages.hasAllDescendantPages(view, root)) return false;
      const isAboveWatermark = proposal.acceptedCounter >= watermarks.serialCounters[index.foundPartition];
      return isAboveWatermark && proposal.baseContent === SerialContent.never;
    }
    const segment = segments.segmentAt(held);
    const offset = segments.offsetAt(held);
    if (proposal.baseContent !== NO_BASE || !isPaxosRecordKind(segment.kindAt(offset))) return false;
    verifyRecord(segment, offset);
    if (root !== 0) {
      const heldRoot = collectionRootOffset(segment.view, offset);
      const isWhole =
        heldRoot === 0
          ? pages.hasAllDescendantPages(view, root)
          : pages.hasAllPagesOfNextRoot(segment.view, heldRoot, view, root);
      if (!isWhole) return false;
    }
    const own = readPaxosHeaderIntoScratch(segment.view, offset);
    return (
      own.promisedCounter === proposal.acceptedCounter &&
      own.promisedNode === proposal.acceptedNode &&
      own.promisedGeneration === proposal.acceptedGeneration &&
      own.acceptedCounter < proposal.acceptedCounter
    );
  }

  /** Handles the verified record at `at`, streamed by its proposer, as a Paxos Accept. False if it is refused. */
  handleAccept(records: Records, at: number, hash: number, wallMs: number): boolean {
    const { namespace, key } = namespaceAndKeyAt(records, at);
    const proposal = stateAt(records, at);
    const own = this.#readLocalState(namespace, hash, key);
    const watermark = this.#states.watermarkOf(namespace, hash).serial?.counter ?? 0;
    const isAgain = hasAccepted(own, proposal.accepted);
    const isBarred =
      proposal.base !== undefined && !canAcceptOpening(stateWithExpiryApplied(own, wallMs), proposal.base);
    const next = isAgain
      ? handleDuplicateAccept(own, proposal)
      : isBarred
        ? undefined
        : acceptProposal(own, proposal, watermark);
    this.promisedCounter = own.promised.counter || watermark;
    this.promisedNode = own.promised.node;
    if (next !== undefined && this.requestPagesIfMissing(hash, key, next, true)) return false;
    if (next !== undefined) this.#states.appendState(namespace, hash, key, next, own);
    if (next !== undefined || isAgain) return true;
    this.#markLaggingIfNewer(namespace, hash, key, own, proposal);
    return false;
  }

  /**
   * Merges the Paxos state in a peer's verified record at `at` into the local one. It cannot simply be copied, because
   * this acceptor must keep its own promise (docs/design/serial-keys.md#relayed-states-obey-promises).
   */
  mergePeerPaxosState(records: Records, at: number, hash: number, isTransfer: boolean): void {
    const { namespace, key } = namespaceAndKeyAt(records, at);
    const received = stateAt(records, at);
    if (isTransfer) this.storeTransferredState(namespace, hash, key, received);
    else this.storeRelayedState(namespace, hash, key, received);
  }

  /** Stores a Paxos state that another replica passed on, treating it like a late Accept. */
  storeRelayedState(namespace: number, hash: number, key: Uint8Array, received: SerialState): void {
    const own = this.#readLocalState(namespace, hash, key);
    if (received.accepted.counter !== 0) {
      const next = acceptStateFromRepair(own, received, this.#states.watermarkOf(namespace, hash).serial?.counter);
      if (next === undefined) this.#markLaggingIfNewer(namespace, hash, key, own, received);
      else if (!this.requestPagesIfMissing(hash, key, next, true))
        this.#states.appendState(namespace, hash, key, next, own);
    } else if (own.promised.counter === 0 && replacesLocalState(received, own)) {
      // The sender has accepted nothing, so only the plain version under its promise counts.
      this.#states.appendPlainVersion(hash, key, received);
    }
  }

  /**
   * Merges a key's Paxos state, transferred to this node as a new replica, into the local one. A state that the purge
   * watermark covers counts as absent.
   */
  storeTransferredState(namespace: number, hash: number, key: Uint8Array, sent: SerialState): void {
    const watermark = this.#states.watermarkOf(namespace, hash);
    const unlessPurged = (state: SerialState): SerialState =>
      isStatePurgedBy(watermark, state) ? { ...FRESH_SERIAL_STATE, promised: state.promised } : state;
    const held = this.#readLocalState(namespace, hash, key);
    const [own, received] = [unlessPurged(held), unlessPurged(sent)];
    // The watermark already rejects the ballots that such a promise would.
    const isKept =
      received.content === SerialContent.never && received.promised.counter < (watermark.serial?.counter ?? 0);
    if (isKept && received.accepted.counter === 0 && held.promised.counter === 0) return;
    const next = mergeTransferredPaxosState(own, received, replacesLocalState(received, own));
    if (next === undefined || this.requestPagesIfMissing(hash, key, next, false)) return;
    this.#states.appendState(namespace, hash, key, next, held);
  }

  /**
   * Whether pages of the collection in this Paxos state are missing here, so that the state must not be stored yet. If
   * so, starts fetching them.
   */
  requestPagesIfMissing(hash: number, key: Uint8Array, state: SerialState, isRelayed: boolean): boolean {
    if (state.hasRoot !== true || this.#directory.pages.hasAllPagesOfRoot(state.value)) return false;
    this.statesWithoutPages++;
    this.onPagesAbsent(hash, key, state, isRelayed);
    return true;
  }

  /**
   * Call when a plain (non-Paxos) write was refused because its key is managed by Paxos. Notes the key as lagging if
   * it has only a promise, or if the other replicas may have purged its deletion or expiring value.
   */
  onNonPaxosWriteRefused(records: Records, at: number, hash: number, isRelayed: boolean): void {
    const { key } = namespaceAndKeyAt(records, at);
    const own = this.#readLocalState(Namespace.key, hash, key);
    if (own.accepted.counter === 0) this.#markLaggingIfNewer(Namespace.key, hash, key, own, stateAt(records, at));
    else if (isRelayed && (own.content !== SerialContent.value || own.expiresAtMs !== 0)) {
      // A plain version above the ballot may follow a purge that this replica has missed. No later purge is agreed
      // while the replicas differ, so it takes a round.
      const counter = recordCounter(records.view, at);
      const awaited = { ...FRESH_SERIAL_STATE, accepted: { ...FRESH_SERIAL_STATE.accepted, counter } };
      if (isNewer(awaited, own)) this.lagging.markLagging(Namespace.key, key, hash, awaited);
    }
  }

  /**
   * Notes a key that has a Paxos promise but nothing accepted as lagging. If its proposer died, it would otherwise
   * differ from the other replicas forever.
   */
  onPromiseWithoutAccept(hash: number, records: Records, at: number): void {
    const { namespace, key } = namespaceAndKeyAt(records, at);
    this.lagging.markLagging(namespace, key, hash, { ...FRESH_SERIAL_STATE, accepted: stateAt(records, at).promised });
  }

  #markLaggingIfNewer(namespace: number, hash: number, key: Uint8Array, own: SerialState, received: SerialState): void {
    if (!isNewer(received, own) || isStatePurgedBy(this.#states.watermarkOf(namespace, hash), received)) return;
    this.lagging.markLagging(namespace, key, hash, received);
  }

  #readLocalState(namespace: number, hash: number, key: Uint8Array): SerialState {
    return this.#states.read(namespace, hash, viewOf(key), 0, key.length);
  }
}

function namespaceAndKeyAt(
  { bytes, view }: Records,
  at: number,
): { readonly namespace: number; readonly key: Uint8Array } {
  const keyStart = at + RECORD_HEADER_BYTES;
  const key = bytes.subarray(keyStart, keyStart + recordKeyLength(view, at));
  return { namespace: namespaceOf(kindOf(recordKindLength(view, at))), key };
}

/**
 * Whether a state from a peer is newer than the local one. If the key is absent here, a plain (non-Paxos) version must
 * be above the purge watermark.
 */
function replacesLocalState(received: SerialState, held: SerialState): boolean {
  if (received.accepted.counter === 0 && received.content === SerialContent.never) return false;
  if (held.accepted.counter !== 0 || held.content !== SerialContent.never) return outranks(received, held);
  if (received.accepted.counter !== 0) return true;
  return compareStamps(received.stamp.counter, received.stamp.node, held.stamp.counter, held.stamp.node) > 0;
}
