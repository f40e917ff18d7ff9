import { Namespace } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Health } from '../cluster/health/health.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Turn } from '../ports/turn.js';
import type { Reach } from '../replicas/reach.js';
import type { Zones } from '../replicas/zones.js';
import type { LongKeys } from '../requests/long-keys.js';
import { hopsOf } from '../requests/replies.js';
import type { Store } from '../storage/store.js';
import type { Ballots } from './ballots.js';
import type { Choice } from './choose-proposer.js';
import { chooseProposer, HOPS_MAX } from './choose-proposer.js';
import type { SerialCoordinator } from './coordinator.js';
import type { KeyUse } from './key-use.js';
import type { SerialOperation } from './operation.js';
import type { ProposerRule } from './proposer-rule.js';
import type { Spreader } from './spreading/spreader.js';
import type { StatePages } from './state-machine.js';

export interface ProposerDirectoryOptions {
  readonly self: number;
  readonly generation: number;
  readonly sets: ReplicaSets;
  readonly zones: Zones;
  readonly store: Store;
  readonly turn: Turn;
  readonly ballots: Ballots;
  readonly reach: Reach;
  readonly health: Health;
  readonly coordinator: SerialCoordinator;
  readonly pulls: StatePages;
  readonly longKeys: LongKeys;
  readonly links: readonly (PeerLink | undefined)[];
  readonly keyUse: KeyUse;
  readonly spreader: Spreader;
}

/** Gathers what this node knows of a key for `chooseProposer`. */
export class ProposerDirectory implements ProposerRule {
  readonly #options: ProposerDirectoryOptions;
  readonly #choice: Choice;

  constructor(options: ProposerDirectoryOptions) {
    this.#options = options;
    const paths = { fit: [], useful: [], firstHops: [] };
    this.#choice = { self: options.self, replicas: [], paths, holder: 0, sender: 0, wanted: 0, hops: 0 };
  }

  /** Hot path. */
  choose(operation: SerialOperation, _isForwarded: boolean, hasJustCome: boolean): number {
    const { self, sets, zones, coordinator, pulls, health, spreader, links } = this.#options;
    const { hash, target } = operation;
    const set = sets.ofHash(hash);
    if (!set.coordinates) {
      const replicas = zones.areSeveral ? zones.nearestReplicasOfHash(hash) : sets.preferenceListOfHash(hash);
      const proposer = spreader.proposerOf(hash);
      const choice = this.#choiceOf(hash, links[proposer]?.isLong === false ? proposer : 0, hopsOf(target));
      choice.replicas = replicas;
      const next = chooseProposer(choice) || health.bestOf(replicas);
      return choice.paths.firstHops[this.#relieverOf(hash, next, choice)] ?? next;
    }
    if (set.members.length === 1 || !operation.isForwardable) return self;
    const isDriven = coordinator.roundDriverOf(operation)?.isYielding === false;
    // The driver itself finds out if it must let go.
    if (isDriven && !zones.areSeveral) return self;
    const holder = isDriven ? self : this.#holderOf(operation);
    const choice = this.#choiceOf(hash, holder, hopsOf(target));
    if (holder !== 0 && pulls.pageSourceOf(hash) === 0) {
      const reliever = this.#relieverOf(hash, holder, choice);
      operation.mustBid = reliever === self;
      choice.wanted ||= reliever;
      if (hasJustCome && (holder === self || !this.#mayBeLate(hash, choice))) {
        choice.sender = zones.memberOf(target?.identity);
        choice.wanted ||=
          holder === self ? this.#heirOf(hash, choice.sender) : this.#takesKey(operation, choice) ? self : 0;
      }
    }
    operation.displaced = choice.wanted === self || choice.sender === holder ? holder : 0;
    return isDriven && choice.wanted === 0 ? self : this.#next(choice);
  }

  afterLoss(operation: SerialOperation, lost: number): number {
    const { self, sets } = this.#options;
    const next = this.choose(operation, false, false);
    return next !== lost ? next : sets.ofHash(operation.hash).coordinates ? self : 0;
  }

  rivalOf(operation: SerialOperation, displaced: number): number {
    const { self, sets, pulls } = this.#options;
    const { hash } = operation;
    if (sets.ofHash(hash).members.length === 1 && sets.ofHash(hash).coordinates) return 0;
    const holder = this.#holderOf(operation);
    const isTaking = holder === displaced && pulls.pageSourceOf(hash) === 0;
    const next = this.#next(this.#choiceOf(hash, isTaking ? self : holder, 0));
    return next === self ? 0 : next;
  }

  mayBid(operation: SerialOperation): boolean {
    const { self, sets, reach } = this.#options;
    return reach.hearsMajorityOf(sets.ofHash(operation.hash)) || [0, self].includes(this.#holderOf(operation));
  }

  caretakerOf(hash: number, promisedNode: number, lsn: number): number {
    return this.#next(this.#choiceOf(hash, this.#options.ballots.rivalSince(hash, lsn) || promisedNode, 0));
  }

  /** While no replica seems fit, as when all disks hang, a key stays where it is. */
  #next(choice: Choice): number {
    const next = chooseProposer(choice);
    if (next !== 0) return next;
    const { self, holder, hops, replicas } = choice;
    return hops === 0 && Array.from(replicas).includes(holder) && this.#options.health.reaches(self, holder)
      ? holder
      : self;
  }

  #choiceOf(hash: number, holder: number, hops: number): Choice {
    const { sets, reach, spreader } = this.#options;
    const choice = this.#choice;
    choice.replicas = sets.preferenceListOfHash(hash);
    choice.paths = reach.pathsTo(sets.ofHash(hash));
    choice.holder = holder;
    choice.sender = 0;
    choice.wanted = spreader.handOvers.heirOf(hash);
    choice.hops = hops;
    return choice;
  }

  /** Leaves the key's record in `store.found`. Hot path. */
  #holderOf({ hash, key, namespace }: SerialOperation): number {
    const { self, generation, store, ballots, pulls, reach } = this.#options;
    const isSerial = store.lookup(hash, key.view, key.start, key.length, namespace) && store.found.serial;
    const source = namespace === Namespace.key ? pulls.pageSourceOf(hash) : 0;
    if (source !== 0 || !isSerial) return source;
    const { head, lsn } = store.found;
    const holder = ballots.rivalSince(hash, lsn) || head.promisedNode;
    const isOutdated = holder === self && head.promisedGeneration !== generation && head.hasRoot && !reach.isSteady;
    return isOutdated ? this.#otherReplicaOf(hash) : holder;
  }

  /** One that has seen what became of a key while this node was away. */
  #otherReplicaOf(hash: number): number {
    const { self, sets, health } = this.#options;
    return sets.preferenceListOfHash(hash).find((member) => member !== self && health.reaches(self, member)) ?? self;
  }

  /** A move would waste a long command, or follow another move at once. */
  #mayMove(hash: number): boolean {
    const { ballots, longKeys, turn } = this.#options;
    return longKeys.workerOf(hash) === 0 && !ballots.isContended(hash, turn.nowMs);
  }

  /**
   * Whether the holder may have sent the operation before it took the key from this node, and so does not let go by that.
   * It gets the operation back, and shows what it means by sending it again. A node with bad links never insists. Hot path.
   */
  #mayBeLate(hash: number, { self, hops }: Choice): boolean {
    const { ballots, reach, turn } = this.#options;
    return reach.isSuspect(self) || (hops < HOPS_MAX - 2 && ballots.isContended(hash, turn.nowMs));
  }

  /**
   * The replica that takes the keys of another node whose links are bad; or 0. All nodes name the same, so that only one bids.
   * They may differ for a moment, so only the first node of an operation sends it there. Hot path.
   */
  #relieverOf(hash: number, holder: number, { self, replicas, paths, hops }: Choice): number {
    const { reach } = this.#options;
    if (holder === self || !reach.isSuspect(holder) || !this.#mayMove(hash)) return 0;
    const isSound = (member: number): boolean =>
      paths.firstHops[member] !== undefined && reach.troubles.mayRelieve(member, holder);
    const reliever = Array.from(replicas).find(isSound) ?? 0;
    return hops === 0 || reliever === self ? reliever : 0;
  }

  /** The replica in a distant zone to which this node gives its key, since nobody else writes it; or 0. */
  #heirOf(hash: number, sender: number): number {
    const { keyUse, turn, reach } = this.#options;
    const isSoleWriter = sender !== 0 && keyUse.soleWriterOf(hash, turn.nowMs) === sender;
    return isSoleWriter && this.#mayMove(hash) && !reach.troubles.isLasting(sender) ? sender : 0;
  }

  /** Whether the key in `store.found` is better off here than with its holder (docs/design/proposers.md#moves). */
  #takesKey(operation: SerialOperation, { holder, sender, replicas, paths }: Choice): boolean {
    const { self, reach, links, keyUse, store, sets, spreader } = this.#options;
    const { hash, isFromClient, isWrite } = operation;
    if (paths.firstHops[holder] === undefined || !this.#mayMove(hash) || !reach.isSteady) return false;
    // A Prepare takes no longer than forwarding over a long link, and the next write needs neither.
    if (links[holder]?.isLong === true) return keyUse.isIdle(store.found.lsn);
    // MemDB's clients and the nodes without a copy send to the first replica, which would otherwise forward for ever.
    if (replicas[0] !== self || (!isWrite && store.found.head.hasRoot)) return false;
    if (!spreader.isIndifferentTo(operation.key, holder)) return false;
    return isFromClient || (sender !== 0 && !sets.ofHash(hash).members.includes(sender));
  }
}
