import {
  type Ballot,
  compareBallots,
  Namespace,
  NO_BALLOT,
  ownSerialState,
  partitionOfHash,
  type SerialAnswer,
  type SerialState,
  viewOf,
} from '@memdb/protocol';
import { hasAccepted } from '../../../../src/model/acceptor-rules.js';
import { RecordKind } from '../../../../src/model/record.js';
import type { Node } from '../../../../src/node/node.js';
import type { ReplyError } from '../../../../src/requests/replies.js';
import { isReplyError, type OnAnswer } from '../../../../src/serial/acceptor.js';
import { stateAt } from '../../../../src/storage/index/serial-states.js';
import type { Store } from '../../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { bytesOfKey, keyOfBytes } from './hashed-key.js';
import { orderOf, type SeenStamp, stampText } from './history.js';
import type { Journal } from './journal.js';
import { ProposalWatch, promiseOf } from './proposal-watch.js';
import { isPlainVersionOnDisk, replicasOf } from './replica-versions.js';
import { observeStreamedProposals, type Streamed } from './streamed-votes.js';
import { COUNTER, nameOf, VoteWatch } from './vote-watch.js';

/** The highest ballots that one acceptor has reported for one key. */
interface Reported {
  hash: number;
  promised: Ballot;
  /** The accepted ballot that it reported with that promise. It must accept no ballot between the two any more. */
  acceptedBefore: Ballot;
  accepted: Ballot;
  /** The stamp of the accepted content. */
  stamp: SeenStamp;
  /** The LSN of that state in the acceptor's log. */
  lsn: number;
}

const NO_STAMP: SeenStamp = { counter: 0, node: 0 };

/**
 * Checks every answer of every acceptor (docs/design/serial-keys.md#rounds). An acceptor reports only synced state, and
 * still has that state after a restart, unless it was purged. A version that is returned to a client is on a majority
 * of the replicas at that instant.
 */
export class SerialWatch {
  /** Counts openings (first proposals without Prepare), and those that all replicas accepted in time. */
  readonly openings: { made: number; decided: number } = { made: 0, decided: 0 };
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  readonly #journal: Journal | undefined;
  /** By node and key. */
  readonly #reported: Map<string, Map<string, Reported>> = new Map();
  /** By node: the keys and ballots that it has prepared, across restarts. */
  readonly #prepared: Map<string, Set<string>> = new Map();
  readonly #votes: VoteWatch;
  readonly #proposals: ProposalWatch;

  /** `journal`, if given, gets a line for each answer of an acceptor. */
  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises, journal?: Journal) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
    this.#journal = journal;
    this.#votes = new VoteWatch(broken);
    this.#proposals = new ProposalWatch(world, cluster, broken);
  }

  /** Call when a node has entered an epoch. */
  onEpoch(): void {
    this.#proposals.onEpoch();
  }

  /** Hooks into the acceptor of a process that has become a member. */
  listen(name: string, node: Node): void {
    const { store, replication } = node;
    if (store === undefined || replication === undefined) return;
    const { acceptor, coordinator } = replication.serial;
    const prepare = acceptor.prepare.bind(acceptor);
    const accept = acceptor.accept.bind(acceptor);
    const read = acceptor.read.bind(acceptor);
    acceptor.prepare = (namespace, hash, key, ballot, answer) => {
      if (ballot.node === node.number) this.#onOwnBallot(name, nameOf(namespace, key), ballot);
      this.#forwardAndCheck(name, store, namespace, hash, key, ballot, answer, (heard) =>
        prepare(namespace, hash, key, ballot, heard),
      );
    };
    acceptor.read = (namespace, hash, key, answer) => {
      this.#forwardAndCheck(name, store, namespace, hash, key, NO_BALLOT, answer, (heard) =>
        read(namespace, hash, key, heard),
      );
    };
    acceptor.accept = (namespace, hash, key, proposal, answer) => {
      const text = nameOf(namespace, key);
      const { accepted } = proposal;
      // Another acceptor may have relayed the state first. Then this is no new acceptance, whatever was promised.
      const wasAccepted = hasAccepted(store.serial.read(namespace, hash, viewOf(key), 0, key.length), accepted);
      // Copied, because the proposal's buffer may be reused before the answer comes.
      const proposed = { namespace, hash, key: Uint8Array.from(key), proposal: ownSerialState(proposal) };
      const onAccepted = this.#onProposal(name, node, proposed, wasAccepted);
      let lsn: number | undefined;
      let hasFailed = false;
      const heard: OnAnswer = (given) => {
        hasFailed ||= isReplyError(given);
        if (!isReplyError(given) && given.kind === 'accepted') onAccepted(lsn ?? store.lastLsn);
        answer(given);
      };
      this.#forwardAndCheck(name, store, namespace, hash, key, proposal.promised, heard, (again) =>
        accept(namespace, hash, key, proposal, again),
      );
      lsn = store.lastLsn;
      if (hasFailed || this.#world.disk(name).isDamaged) return;
      // By the time of the answer a later Accept may have promised more.
      const held = store.serial.read(namespace, hash, viewOf(key), 0, key.length);
      if (hasAccepted(held, accepted) && compareBallots(held.promised, proposal.promised) < 0) {
        const what = `promises ${stampText(held.promised)} and not ${stampText(proposal.promised)}`;
        this.#broken.add(`${name} has accepted ${stampText(accepted)} and ${what}, which goes with it`, text);
      }
    };
    observeStreamedProposals(store, coordinator, {
      onProposal: (streamed, wasAccepted) => {
        const onAccepted = this.#onProposal(name, node, streamed, wasAccepted);
        return () => onAccepted(store.lastLsn);
      },
      onDecided: ({ namespace, key, proposal }) => {
        if (proposal.base !== undefined) this.openings.decided++;
        if (this.#votes.isDecided(nameOf(namespace, key), proposal)) return;
        this.#broken.add(
          `${name} answers from ${stampText(proposal.accepted)}, which is not decided`,
          nameOf(namespace, key),
        );
      },
    });
  }

  /** Returns what to call if the acceptor has voted for the proposal, with the LSN of its record. */
  #onProposal(name: string, node: Node, streamed: Streamed, wasAccepted: boolean): (lsn: number) => void {
    const { namespace, hash, key, proposal } = streamed;
    const { accepted, promised, stamp, base } = proposal;
    const { store, replication, number: member } = node;
    const text = nameOf(namespace, key);
    this.#votes.onProposed(text, proposal);
    if (store === undefined || replication === undefined) throw new Error(`${name} is no member`);
    const before = this.#reportedBy(name, text, store);
    const [{ epoch }, set] = [replication.sets, replication.sets.ofHash(hash)];
    const onProposed = (): void => this.#proposals.onProposed(text, namespace, hash, key, accepted);
    // The only replica of a key needs no Prepare and sends its proposal nowhere, so a power cut may undo it.
    const isAlone = set.members.length === 1 && set.members[0] === accepted.node;
    if (base === undefined && !isAlone) onProposed();
    else if (base !== undefined && accepted.node === member) this.openings.made++;
    return (lsn) => {
      const isNew = !wasAccepted && !this.#votes.hasVoted(text, proposal, member);
      if (isNew && compareBallots(accepted, before.promised) < 0) {
        this.#broken.add(`${name} accepts ${stampText(accepted)} below what it promised`, text);
      }
      this.#votes.onVote(text, proposal, { member, epoch, set, store, lsn });
      // A repeated vote logs nothing. It ends with its record, which the drop after an aborted move may be erasing.
      const recordLsn = (wasAccepted && lsnOf(store, namespace, hash, key)) || lsn;
      const onSynced = (): void => {
        // A transfer may replace an opening by a newer plain version.
        const kept = base === undefined ? accepted : NO_BALLOT;
        this.#note(name, store, text, hash, {
          promised,
          acceptedBefore: accepted,
          accepted: kept,
          stamp,
          lsn: recordLsn,
        });
        this.#votes.onSynced(text, proposal);
        if (base === undefined && isAlone) onProposed();
      };
      if (lsn <= store.syncedLsn) onSynced();
      else store.whenSynced(onSynced);
    };
  }

  /** A proposer asks its own acceptor once in each round. Two rounds with one ballot could propose two values. */
  #onOwnBallot(name: string, key: string, ballot: Ballot): void {
    const prepared = this.#prepared.get(name) ?? new Set<string>();
    const id = `${key} ${stampText(ballot)}/${ballot.generation}`;
    if (prepared.has(id)) this.#broken.add(`${name} prepares ballot ${stampText(ballot)} twice`, key);
    this.#prepared.set(name, prepared.add(id));
  }

  /** All values that the counter's register may have had after an add. */
  sumsOf(counter: string): ReadonlySet<bigint> {
    return this.#votes.sumsOf(counter);
  }

  /** Call when the disk of a node is wiped. */
  forget(name: string): void {
    this.#reported.delete(name);
    this.#prepared.delete(name);
  }

  /** Call when the next process has read its log. */
  onStart(name: string, node: Node): void {
    const { store } = node;
    if (store === undefined || this.#world.disk(name).isDamaged) return;
    for (const [key, reported] of this.#reported.get(name) ?? []) {
      if (!isDropped(store, reported)) this.#checkHeld(name, key, store, reported, 'after a restart');
      // The LSNs of a lost tail are used again, perhaps for the drop of this partition.
      reported.lsn = Math.min(reported.lsn, store.lastLsn);
    }
  }

  /** An acceptor must hold at least the ballots that it has reported. */
  #checkHeld(name: string, key: string, store: Store, { hash, promised, accepted }: Reported, when: string): void {
    const isCounter = key.startsWith(COUNTER);
    const bytes = bytesOfKey(isCounter ? key.slice(COUNTER.length) : key);
    const namespace = isCounter ? Namespace.counter : Namespace.key;
    const state = store.serial.read(namespace, hash, viewOf(bytes), 0, bytes.length);
    if (compareBallots(promiseOf(store, namespace, hash, state), promised) < 0) {
      const found = `found ${stampText(state.promised)} ${when}`;
      this.#broken.add(`${name} had promised ${stampText(promised)} and ${found}`, key);
    }
    if (compareBallots(state.accepted, accepted) < 0 && !mayBePurged(store, key, hash, accepted)) {
      const found = `found ${stampText(state.accepted)} ${when}`;
      this.#broken.add(`${name} had accepted ${stampText(accepted)} and ${found}`, key);
    }
  }

  /** Call when an operation is reported as not applied. Its value must never be decided. */
  onVoid(key: string, value: string | undefined): void {
    if (value !== undefined) this.#votes.onVoid(key, value);
  }

  /**
   * Call when a version is returned to a client: a majority of the replicas must hold it, or a later one, durably. For
   * a key without a value (`isAbsent`) the stamp may be a purge watermark.
   */
  onAnswered(key: string, stamp: SeenStamp, isAbsent: boolean): void {
    if (stamp.counter === 0) return;
    const replicas = replicasOf(this.#world, this.#cluster, key);
    const holders = replicas.filter((replica) => {
      if (replica === 'down' || this.#world.disk(replica.node).isDamaged) return true;
      const reported = this.#reported.get(replica.node)?.get(key)?.stamp ?? NO_STAMP;
      if (isAbsent && replica.text() === undefined) return true;
      // A purge has reached only some replicas of an expired value. The history shows whether that was too early.
      if (isAbsent && stamp.node === 0 && replica.expires) return true;
      const order = orderOf(replica.stamp, stamp);
      // The deletion of a plain key may be purged, and the stamp is then a watermark.
      if (replica.absent || order > 0 || (order === 0 && replica.durable) || orderOf(reported, stamp) >= 0) return true;
      return order === 0 && this.#hasDurably(replica.node, key, stamp);
    });
    if (holders.length >= Math.floor(replicas.length / 2) + 1) return;
    const what = `a client is told of @${stampText(stamp)}, which ${holders.length} of ${replicas.length} owners hold`;
    this.#broken.add(`${what} durably`, key);
  }

  /** Whether the version is durable in the node's log, even if a later promise on top of it is not yet. */
  #hasDurably(name: string, key: string, stamp: SeenStamp): boolean {
    const { store } = this.#cluster.node(name);
    const cursor = store?.logCursor(0);
    while (cursor?.next() === true) {
      if (cursor.counter === 0 && cursor.kind !== RecordKind.serial) continue;
      const { bytes } = cursor.segment;
      if (keyOfBytes(bytes.subarray(cursor.keyStart, cursor.keyStart + cursor.keyLength)) !== key) continue;
      const isDurable = store !== undefined && cursor.lsn <= store.durableLsn;
      if (isDurable && orderOf(stateAt(cursor.segment, cursor.offset).stamp, stamp) === 0) return true;
    }
    return isPlainVersionOnDisk(this.#world, this.#cluster, name, key, stamp);
  }

  /** Passes a request on to the acceptor, and checks that the state behind its answer is synced. */
  #forwardAndCheck(
    name: string,
    store: Store,
    namespace: number,
    hash: number,
    key: Uint8Array,
    ballot: Ballot,
    answer: OnAnswer,
    ask: (heard: OnAnswer) => void,
  ): void {
    const text = nameOf(namespace, key);
    const before = this.#reportedBy(name, text, store);
    let lsn: number | undefined;
    let end: number | undefined;
    ask((given) => {
      if (!isReplyError(given)) {
        if (given.kind === 'state') this.#checkRemembered(name, text, before, ballot, given.state);
        // The record behind the answer was appended while the request was handled, in the same turn.
        this.#checkSynced(name, text, store, lsn ?? lsnOf(store, namespace, hash, key), given);
        if (given.kind === 'state') {
          const acceptedBefore = given.state.accepted;
          const lastLsn = end ?? store.lastLsn;
          const said = { promised: ballot, acceptedBefore, accepted: NO_BALLOT, stamp: NO_STAMP, lsn: lastLsn };
          this.#note(name, store, text, hash, said);
        }
      }
      this.#journal?.note(text, () => `acceptor ${name} ${answerText(ballot, given)}`);
      answer(given);
    });
    lsn = lsnOf(store, namespace, hash, key);
    end = store.lastLsn;
  }

  /** The ballots that the acceptor has reported for the key, unless it has dropped the partition since. */
  #reportedBy(name: string, key: string, store: Store): Pick<Reported, 'promised' | 'acceptedBefore' | 'accepted'> {
    const reported = this.#reported.get(name)?.get(key);
    if (reported === undefined || isDropped(store, reported)) {
      return { promised: NO_BALLOT, acceptedBefore: NO_BALLOT, accepted: NO_BALLOT };
    }
    return {
      ...reported,
      accepted: mayBePurged(store, key, reported.hash, reported.accepted) ? NO_BALLOT : reported.accepted,
    };
  }

  /**
   * A reported state is no older than one reported before, and no promise is below an earlier one. No vote is for a
   * ballot that an earlier promise ruled out.
   */
  #checkRemembered(
    name: string,
    key: string,
    before: Pick<Reported, 'promised' | 'acceptedBefore' | 'accepted'>,
    ballot: Ballot,
    { accepted, isVote }: SerialState,
  ): void {
    const isBetween =
      compareBallots(accepted, before.acceptedBefore) > 0 && compareBallots(accepted, before.promised) < 0;
    if (isVote && isBetween) {
      const what = `${stampText(accepted)}, which came after it had promised ${stampText(before.promised)}`;
      this.#broken.add(`${name} votes for ${what}`, key);
    }
    if (compareBallots(accepted, before.accepted) < 0) {
      this.#broken.add(`${name} tells ${stampText(accepted)} and had accepted a later one`, key);
    }
    if (ballot.counter !== 0 && compareBallots(ballot, before.promised) < 0) {
      this.#broken.add(`${name} promises ${stampText(ballot)} below what it promised`, key);
    }
  }

  #checkSynced(name: string, key: string, store: Store, lsn: number, given: SerialAnswer): void {
    if (lsn <= store.syncedLsn) return;
    this.#broken.add(`${name} answers ${given.kind} of what is not on its device yet`, key);
  }

  #note(name: string, store: Store, key: string, hash: number, said: Omit<Reported, 'hash'>): void {
    // The record was dropped with its partition since.
    if (isDropped(store, { hash, lsn: said.lsn })) return;
    const keys = this.#reported.getOrInsertComputed(name, () => new Map<string, Reported>());
    const known = keys.get(key);
    const reported =
      known !== undefined && !isDropped(store, known)
        ? known
        : { hash, promised: NO_BALLOT, acceptedBefore: NO_BALLOT, accepted: NO_BALLOT, stamp: NO_STAMP, lsn: 0 };
    keys.set(key, reported);
    reported.lsn = Math.max(reported.lsn, said.lsn);
    if (compareBallots(said.promised, reported.promised) > 0) {
      reported.promised = said.promised;
      reported.acceptedBefore = said.acceptedBefore;
    }
    if (compareBallots(said.accepted, reported.accepted) > 0) reported.accepted = said.accepted;
    if (orderOf(said.stamp, reported.stamp) > 0) reported.stamp = said.stamp;
    if (!this.#world.disk(name).isDamaged) this.#checkHeld(name, key, store, reported, 'when it said so');
  }
}

/** Dropping a partition, on leaving or reentering it, also drops its promises, which belong to an earlier epoch. */
function isDropped(store: Store, { hash, lsn }: Pick<Reported, 'hash' | 'lsn'>): boolean {
  return lsn <= store.droppedLsn(partitionOfHash(hash, store.placement.partitions));
}

/** `PurgeWatch` checks what a purge erases. */
function mayBePurged(store: Store, key: string, hash: number, accepted: Ballot): boolean {
  return (
    accepted.counter <
    (store.serial.watermarkOf(key.startsWith(COUNTER) ? Namespace.counter : Namespace.key, hash).serial?.counter ?? 0)
  );
}

/** Describes an acceptor's answer to a Prepare, an Accept or a read. A read has no ballot. */
function answerText(ballot: Ballot, given: SerialAnswer | ReplyError): string {
  const asked = ballot.counter === 0 ? 'a read' : stampText(ballot);
  if (isReplyError(given)) return `answers ${asked}: ${given.code}`;
  if (given.kind === 'refused') return `refuses ${asked}: it promised ${stampText(given.promised)}`;
  if (given.kind === 'accepted') return `accepted what promises ${asked}`;
  const { accepted, isVote, stamp } = given.state;
  const vote = isVote || accepted.counter === 0 ? '' : ', no vote';
  return `tells ${asked}: accepted ${stampText(accepted)}${vote}, content @${stampText(stamp)}`;
}

function lsnOf(store: Store, namespace: number, hash: number, key: Uint8Array): number {
  const has = unlessEnded(() => store.lookup(hash, viewOf(key), 0, key.length, namespace));
  return has === true ? store.found.lsn : 0;
}
