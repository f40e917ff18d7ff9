import { capabilitiesOf, Namespace, Opcode, type OperationId } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { databaseAt, isAtomicDatabase } from '../model/database-prefix.js';
import type { LamportClock } from '../model/lamport-clock.js';
import type { Turn } from '../ports/turn.js';
import type { Zones } from '../replicas/zones.js';
import type { Forwarder, PaxosForwardingCallbacks } from '../requests/forwarder.js';
import type { LongKeys } from '../requests/long-keys.js';
import type { ReplyContext, Request } from '../requests/request.js';
import { CLOCK_LEASE_EXHAUSTED } from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';
import { AnsweredIds } from './answered-ids.js';
import type { Ballots } from './ballots.js';
import type { MissingPageFetcher } from './collections/page-pulls.js';
import type { SerialCoordinator } from './coordinator.js';
import { KeyUse } from './key-use.js';
import { CONNECTION_NUMBER_MAX, SerialOperation } from './operation.js';
import { setOperationId, writeOperation } from './operation-codec.js';

export interface SerialRouterOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly zones: Zones;
  readonly store: Store;
  readonly lamport: LamportClock;
  readonly turn: Turn;
  readonly ballots: Ballots;
  readonly forwarder: Forwarder<SerialOperation>;
  readonly coordinator: SerialCoordinator;
  readonly pulls: MissingPageFetcher;
  readonly longKeys: LongKeys;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/**
 * Sends a serial operation to its key's current proposer, so that operations share rounds and do not preempt each other
 * (docs/design/serial-keys.md#who-drives-a-key). If that node is lost, the operation is retried here or at another
 * replica, under the same id.
 */
export class SerialRouter implements PaxosForwardingCallbacks<SerialOperation> {
  readonly #options: SerialRouterOptions;
  readonly #template: SerialOperation = new SerialOperation();
  readonly #answered: AnsweredIds;
  readonly #keyUse: KeyUse = new KeyUse();
  /**
   * The number assigned to each client connection. Operation ids include this number, so that a replica can detect a
   * retry that arrives after a later write of the same connection.
   */
  readonly #connectionNumbers: WeakMap<object, number> = new WeakMap();
  #lastNumber = 0;

  constructor(options: SerialRouterOptions) {
    this.#options = options;
    this.#answered = new AnsweredIds(options.lamport.current);
    options.forwarder.sender = this;
    options.coordinator.forwardToPageSource = (hash, take) => {
      const source = this.#livePageSourceOf(hash);
      if (source !== 0) for (const operation of take()) this.submit(operation, source);
      return source !== 0;
    };
  }

  /**
   * The live replica from which this node is fetching the collection pages of the key with this hash; 0 if none. Hot
   * path.
   */
  #livePageSourceOf(hash: number): number {
    const source = this.#options.pulls.pageSourceOf(hash);
    return source !== 0 && this.isLiveReplica(source, hash) ? source : 0;
  }

  sweep(): void {
    if (this.#followsZones) this.#keyUse.sweep(this.#options.store.lastLsn);
  }

  /** Queues an operation for a local round if `member`, its chosen proposer, is this node, or else forwards it. Hot path. */
  submit(operation: SerialOperation, member: number): void {
    const { self, coordinator } = this.#options;
    if (this.#followsZones && operation.isWrite) this.#noteWriter(operation);
    if (member === self) coordinator.add(operation);
    else if (operation.target === undefined) coordinator.pool.release(operation);
    else this.#forwardToProposer(operation, member);
  }

  /**
   * Whether operations are routed by zone. Before format 3 a replica may be of a release that proposes whatever it is
   * sent, so all nodes must send a key's operations to the same one.
   */
  get #followsZones(): boolean {
    return this.#options.zones.areSeveral && capabilitiesOf(this.#options.sets.format).zoneMoves;
  }

  /** The member that forwarded the operation here; 0 if it came from a client. */
  #senderOf({ target }: SerialOperation): number {
    return this.#options.zones.memberOf(target?.identity);
  }

  #noteWriter(operation: SerialOperation): void {
    const sender = this.#senderOf(operation);
    this.#keyUse.onWrite(operation.hash, this.#isDistant(sender) ? sender : 0, this.#options.turn.nowMs);
  }

  #isDistant(member: number): boolean {
    return this.#options.links[member]?.isLong === true;
  }

  /** The replicas of a key, in the order in which this node tries them while it is none of them. */
  #replicasToForwardTo(hash: number): Uint16Array {
    const { zones, sets } = this.#options;
    return this.#followsZones ? zones.nearestReplicasOfHash(hash) : sets.preferenceListOfHash(hash);
  }

  #forwardToProposer(operation: SerialOperation, member: number): void {
    const { self, sets, lamport, forwarder, coordinator } = this.#options;
    if (operation.isWrite && operation.sequence === 0) {
      operation.sequence = lamport.next(0);
      if (operation.sequence === 0) {
        coordinator.refuse(operation, CLOCK_LEASE_EXHAUSTED);
        return;
      }
      operation.sessionLow = self;
      operation.sessionHigh = this.#connectionNumberOf(operation.target?.session ?? this);
      this.#answered.trackOperation(operation);
    }
    if (!capabilitiesOf(sets.format).streamedProposals) operation.answeredUpTo = 0;
    forwarder.forwardPaxosOperation(operation, member);
  }

  readonly write: PaxosForwardingCallbacks<SerialOperation>['write'] = writeOperation;

  onEnded(operation: SerialOperation, isAnswered: boolean): void {
    if (this.#isIdAssignedByThisNode(operation))
      this.#answered.onOperationEnded(operation.sequence, isAnswered && !operation.isRepeated);
    this.#options.coordinator.pool.release(operation);
  }

  nextReplica({ hash, key }: SerialOperation, lost: number): number {
    const { self, sets, forwarder } = this.#options;
    if (!sets.ofHash(hash).coordinates) return forwarder.chooseReplica(this.#replicasToForwardTo(hash), lost);
    // Rivals for an atomic database would each replay its journal, and again after the other's round.
    return isAtomicDatabase(databaseAt(key.view, key.start, key.length)) ? this.preferredReplica(hash, lost) : self;
  }

  onLost(operation: SerialOperation, next: number): void {
    if (this.#isIdAssignedByThisNode(operation)) this.#answered.onOperationEnded(operation.sequence, false);
    operation.isRepeated = true;
    operation.isElsewhere = true;
    this.submit(operation, next);
  }

  #isIdAssignedByThisNode({ sequence, sessionLow, sessionHigh }: SerialOperation): boolean {
    return sequence !== 0 && sessionHigh > 0 && sessionLow === this.#options.self;
  }

  /** Converts an ordinary get, set or delete request into a pooled operation that runs through Paxos. Hot path. */
  createOperationFromRequest(request: Request): SerialOperation {
    const { opcode, keyValue } = request;
    const { bytes, view, hash } = keyValue;
    const isWrite = opcode === Opcode.set || opcode === Opcode.delete;
    const template = this.#template;
    if (isWrite) template.resetToSetOrDelete(opcode, keyValue.expiresAtMs);
    else template.reset('read', Namespace.key);
    if (opcode === Opcode.set) template.change.value.point(bytes, view, keyValue.valueStart, keyValue.valueLength);
    template.key.point(bytes, view, keyValue.keyStart, keyValue.keyLength);
    template.hash = hash;
    return this.#options.coordinator.pool.copyOf(template.setReplyContext(request));
  }

  /** Creates a pooled operation for a linearizable read of a key or of a counter. */
  createReadOperation(replyTo: ReplyContext, namespace: number, key: Uint8Array, hash: number): SerialOperation {
    const template = this.#template.reset(namespace === Namespace.key ? 'read' : 'sum', namespace);
    template.key.pointToWholeArray(key);
    template.hash = hash;
    return this.#options.coordinator.pool.copyOf(template.setReplyContext(replyTo));
  }

  /**
   * Resubmits a plain (non-Paxos) write through Paxos. `id` is set if the write was already replicated and may have
   * taken effect. Hot path.
   */
  resubmitWriteThroughPaxos(request: Request, id: OperationId | undefined): void {
    const operation = this.createOperationFromRequest(request);
    if (id !== undefined) {
      setOperationId(operation, id);
      operation.isRepeated = true;
      operation.isElsewhere = true;
      // This node may not know the key's current proposer yet.
      this.#options.ballots.markContended(operation.hash, this.#options.turn.nowMs);
    }
    this.submit(operation, this.chooseProposer(operation, false));
  }

  /**
   * Finishes a counter's quorum read: reads the Paxos-managed part of its value, and adds `entries`, the sum of its
   * non-Paxos adds.
   */
  submitCounterRead(replyTo: ReplyContext, key: Uint8Array, hash: number, entries: bigint): void {
    const operation = this.createReadOperation(replyTo, Namespace.counter, key, hash);
    operation.amount = entries;
    // It stays here, because another node would read the entries again.
    this.submit(operation, this.chooseProposer(operation, true));
  }

  /**
   * Chooses the member that should act as Paxos proposer for an operation. `isChosen` is true if the operation was
   * already routed to this node. Hot path.
   */
  chooseProposer(operation: SerialOperation, isChosen: boolean): number {
    const { self, sets, store, turn, ballots, forwarder, coordinator } = this.#options;
    const { hash, key } = operation;
    const set = sets.ofHash(hash);
    if (!set.coordinates) return forwarder.chooseReplica(this.#replicasToForwardTo(hash));
    // A serial quorumGet has no encoding in which it could be forwarded.
    if (set.members.length === 1 || operation.opcode === Opcode.quorumGet) return self;
    const source = operation.namespace === Namespace.key ? this.#livePageSourceOf(hash) : 0;
    if (source !== 0 && coordinator.roundDriverOf(operation) === undefined) return source;
    const chosen = isChosen ? this.#proposerOfRoutedOperation(operation) : 0;
    if (chosen !== 0) return chosen;
    // A round of another node would make that work worthless.
    const worker = operation.namespace === Namespace.key ? this.#options.longKeys.workerOf(hash) : 0;
    if (worker !== 0 && this.isLiveReplica(worker, hash) && coordinator.roundDriverOf(operation) === undefined)
      return worker;
    const supportsOpenings = capabilitiesOf(sets.format).streamedProposals;
    if (supportsOpenings && ballots.isContended(hash, turn.nowMs)) return this.#proposerOfContendedKey(operation);
    if (coordinator.roundDriverOf(operation) !== undefined) return self;
    if (!supportsOpenings) return this.preferredReplica(hash);
    if (!store.lookup(hash, key.view, key.start, key.length, operation.namespace) || !store.found.serial) return self;
    const driver = store.found.head.promisedNode;
    if (driver === self) return self;
    if (this.#takesKeyFrom(driver, operation, store.found.lsn)) return self;
    return this.isLiveReplica(driver, hash) ? driver : this.preferredReplica(hash);
  }

  /**
   * The replica on which competing proposers agree. A collection goes to the most preferred of its bidders, since another
   * replica may have returned without its pages. Release 0.3.0 takes the highest bidder.
   */
  #proposerOfContendedKey({ hash, key, namespace }: SerialOperation): number {
    const { store, sets, ballots, turn } = this.#options;
    const isSerial = store.lookup(hash, key.view, key.start, key.length, namespace) && store.found.serial;
    if (!isSerial || !store.found.head.hasRoot) return this.preferredReplica(hash);
    const isBidder = (member: number): boolean => ballots.hasBid(hash, member, turn.nowMs) && this.#isLive(member);
    const agreed = capabilitiesOf(sets.format).agreedBidder
      ? sets.preferenceListOfHash(hash).find(isBidder)
      : undefined;
    const bidder = agreed ?? store.found.head.promisedNode;
    return this.isLiveReplica(bidder, hash) ? bidder : this.preferredReplica(hash);
  }

  /** The proposer of an operation that was routed to this replica; 0 if it has yet to be chosen. Hot path. */
  #proposerOfRoutedOperation(operation: SerialOperation): number {
    const { self, ballots, turn } = this.#options;
    const { hash, task } = operation;
    const sender = this.#followsZones && task !== 'sum' ? this.#senderOf(operation) : 0;
    if (sender === 0) return self;
    // A node without a copy of the key does not know its proposer, and has only chosen the nearest replica.
    if (!this.#isCurrentReplica(sender, hash)) return 0;
    // Sent back, the operation makes its sender the proposer.
    const isSoleWriter = this.#keyUse.soleWriterOf(hash, turn.nowMs) === sender;
    return isSoleWriter && !ballots.isContended(hash, turn.nowMs) && this.#isLive(sender) ? sender : self;
  }

  /** Whether this replica runs the operation itself, though the key's record at `lsn` names the proposer `driver`. */
  #takesKeyFrom(driver: number, { hash, isFromClient }: SerialOperation, lsn: number): boolean {
    const { self, sets } = this.#options;
    // A Prepare takes no longer than forwarding over a long link, and the next write needs neither.
    if (this.#followsZones && this.#isDistant(driver)) return this.#keyUse.isIdle(lsn);
    // MemDB's clients send to the preferred replica, so it becomes the proposer again instead of forwarding forever.
    return isFromClient && sets.preferenceListOfHash(hash)[0] === self;
  }

  /** Whether the member is a live replica of a key with this hash. Hot path. */
  isLiveReplica(member: number, hash: number): boolean {
    return this.#isCurrentReplica(member, hash) && this.#isLive(member);
  }

  #isCurrentReplica(member: number, hash: number): boolean {
    const { members, currentMask } = this.#options.sets.ofHash(hash);
    const at = members.indexOf(member);
    return at !== -1 && (currentMask & (1 << at)) !== 0;
  }

  /**
   * The first live replica in the preference list of the key with this hash. This node must be one of the key's
   * replicas.
   */
  preferredReplica(hash: number, except = 0): number {
    const { self, sets } = this.#options;
    return sets.preferenceListOfHash(hash).find((member) => member !== except && this.#isLive(member)) ?? self;
  }

  #isLive(member: number): boolean {
    const { self, links, forwarder } = this.#options;
    return member === self || (links[member]?.isUp === true && forwarder.isResponsive(member));
  }

  #connectionNumberOf(session: object): number {
    const known = this.#connectionNumbers.get(session);
    if (known !== undefined) return known;
    this.#lastNumber = (this.#lastNumber % CONNECTION_NUMBER_MAX) + 1;
    this.#connectionNumbers.set(session, this.#lastNumber);
    return this.#lastNumber;
  }
}
