import { capabilitiesOf, databaseAt, isAtomicDatabase, Namespace, Opcode } from '@memdb/protocol';
import { hopsOf } from '../../requests/replies.js';
import { HOPS_MAX } from '../choose-proposer.js';
import type { SerialOperation } from '../operation.js';
import type { ProposerDirectoryOptions } from '../proposer-directory.js';
import type { ProposerRule } from '../proposer-rule.js';

/** Who proposes below cluster format 5, where a replica runs whatever it is sent, and all nodes must choose as release 0.4.0 does. */
export class UnrelayedRule implements ProposerRule {
  readonly #options: ProposerDirectoryOptions;

  constructor(options: ProposerDirectoryOptions) {
    this.#options = options;
  }

  rivalOf({ hash, namespace }: SerialOperation): number {
    return namespace === Namespace.key ? this.#livePageSourceOf(hash) : 0;
  }

  mayBid(): boolean {
    return true;
  }

  caretakerOf(hash: number, promisedNode: number): number {
    return this.#isLiveReplica(promisedNode, hash) ? promisedNode : this.#preferredReplica(hash);
  }

  /**
   * Chooses the member that should act as Paxos proposer for an operation. `isChosen` is true if the operation was
   * already routed to this node. Hot path.
   */
  route(operation: SerialOperation, isChosen: boolean): number {
    const { self, sets, store, turn, ballots, health, coordinator } = this.#options;
    const { hash, key } = operation;
    const set = sets.ofHash(hash);
    if (!set.coordinates) return health.bestOf(this.#replicasToForwardTo(hash));
    // A serial quorumGet has no encoding in which it could be forwarded.
    if (set.members.length === 1 || operation.opcode === Opcode.quorumGet) return self;
    // Two replicas may each expect the key's pages from the other.
    if (hopsOf(operation.target) >= HOPS_MAX) return self;
    const source = operation.namespace === Namespace.key ? this.#livePageSourceOf(hash) : 0;
    if (source !== 0 && coordinator.roundDriverOf(operation) === undefined) return source;
    const chosen = isChosen ? this.#proposerOfRoutedOperation(operation) : 0;
    if (chosen !== 0) return chosen;
    // A round of another node would make that work worthless.
    const worker = operation.namespace === Namespace.key ? this.#options.longKeys.workerOf(hash) : 0;
    if (worker !== 0 && this.#isLiveReplica(worker, hash) && coordinator.roundDriverOf(operation) === undefined)
      return worker;
    const supportsOpenings = capabilitiesOf(sets.format).streamedProposals;
    if (supportsOpenings && ballots.isContended(hash, turn.nowMs)) return this.#proposerOfContendedKey(operation);
    if (coordinator.roundDriverOf(operation) !== undefined) return self;
    if (!supportsOpenings) return this.#preferredReplica(hash);
    if (!store.lookup(hash, key.view, key.start, key.length, operation.namespace) || !store.found.serial) return self;
    const driver = store.found.head.promisedNode;
    if (driver === self) return self;
    if (this.#takesKeyFrom(driver, operation, store.found.lsn)) return self;
    return this.#isLiveReplica(driver, hash) ? driver : this.#preferredReplica(hash);
  }

  afterLoss({ hash, key }: SerialOperation, lost: number): number {
    const { self, sets, health } = this.#options;
    if (!sets.ofHash(hash).coordinates) return health.bestOf(this.#replicasToForwardTo(hash), lost);
    // Rivals for an atomic database would each replay its journal, and again after the other's round.
    return isAtomicDatabase(databaseAt(key.view, key.start, key.length)) ? this.#preferredReplica(hash, lost) : self;
  }

  /**
   * The live replica from which this node is fetching the collection pages of the key with this hash; 0 if none. Hot
   * path.
   */
  #livePageSourceOf(hash: number): number {
    const source = this.#options.pulls.pageSourceOf(hash);
    return source !== 0 && this.#isLiveReplica(source, hash) ? source : 0;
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

  #isDistant(member: number): boolean {
    return this.#options.links[member]?.isLong === true;
  }

  /** The replicas of a key, in the order in which this node tries them while it is none of them. */
  #replicasToForwardTo(hash: number): Uint16Array {
    const { zones, sets } = this.#options;
    return this.#followsZones ? zones.nearestReplicasOfHash(hash) : sets.preferenceListOfHash(hash);
  }

  /**
   * The replica on which competing proposers agree. A collection goes to the most preferred of its bidders, since another
   * replica may have returned without its pages. Release 0.3.0 takes the highest bidder.
   */
  #proposerOfContendedKey({ hash, key, namespace }: SerialOperation): number {
    const { store, sets, ballots, turn } = this.#options;
    const isSerial = store.lookup(hash, key.view, key.start, key.length, namespace) && store.found.serial;
    if (!isSerial || !store.found.head.hasRoot) return this.#preferredReplica(hash);
    const isBidder = (member: number): boolean => ballots.hasBid(hash, member, turn.nowMs) && this.#isLive(member);
    const agreed = capabilitiesOf(sets.format).agreedBidder
      ? sets.preferenceListOfHash(hash).find(isBidder)
      : undefined;
    const bidder = agreed ?? store.found.head.promisedNode;
    return this.#isLiveReplica(bidder, hash) ? bidder : this.#preferredReplica(hash);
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
    const isSoleWriter = this.#options.keyUse.soleWriterOf(hash, turn.nowMs) === sender;
    return isSoleWriter && !ballots.isContended(hash, turn.nowMs) && this.#isLive(sender) ? sender : self;
  }

  /** Whether this replica runs the operation itself, though the key's record at `lsn` names the proposer `driver`. */
  #takesKeyFrom(driver: number, { hash, isFromClient }: SerialOperation, lsn: number): boolean {
    const { self, sets } = this.#options;
    // A Prepare takes no longer than forwarding over a long link, and the next write needs neither.
    if (this.#followsZones && this.#isDistant(driver)) return this.#options.keyUse.isIdle(lsn);
    // MemDB's clients send to the preferred replica, so it becomes the proposer again instead of forwarding forever.
    return isFromClient && sets.preferenceListOfHash(hash)[0] === self;
  }

  /** Whether the member is a live replica of a key with this hash. Hot path. */
  #isLiveReplica(member: number, hash: number): boolean {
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
  #preferredReplica(hash: number, except = 0): number {
    const { self, sets } = this.#options;
    return sets.preferenceListOfHash(hash).find((member) => member !== except && this.#isLive(member)) ?? self;
  }

  #isLive(member: number): boolean {
    const { self, links, health } = this.#options;
    return member === self || (links[member]?.isUp === true && health.isResponsive(member));
  }
}
