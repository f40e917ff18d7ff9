import {
  type Ballot,
  Consistency,
  compareBallots,
  encodeSerialState,
  listOperations,
  Namespace,
  NO_BALLOT,
  ownSerialState,
  partitionOfHash,
  type SerialAnswer,
  SerialContent,
  type SerialState,
  SerialVerdict,
} from '@memdb/protocol';
import { isEnough, quorumOf } from '../../../src/cluster/epochs/quorum.js';
import type { ReplicaSets } from '../../../src/cluster/epochs/replica-sets.js';
import { hasAccepted } from '../../../src/model/acceptor-rules.js';
import { RecordKind } from '../../../src/model/record.js';
import { viewOf } from '../../../src/model/view-of.js';
import type { Node } from '../../../src/node/node.js';
import type { ReplyError } from '../../../src/replies/replies.js';
import { isReplyError, type OnAnswer } from '../../../src/serial/acceptor.js';
import { RememberedOperations } from '../../../src/serial/remembered-operations.js';
import { stateAt } from '../../../src/storage/index/serial-states.js';
import type { Store } from '../../../src/storage/store.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromises } from './broken-promise.js';
import { orderOf, type SeenStamp, stampText } from './history.js';
import type { Journal } from './journal.js';
import { ownersOf } from './owner-versions.js';

/** What the acceptor of one node has said of one key. */
interface Told {
  hash: number;
  promised: Ballot;
  /** What it told as accepted along with that promise: between the two it accepts nothing any more. */
  acceptedBefore: Ballot;
  accepted: Ballot;
  /** Of the content that was accepted. */
  stamp: SeenStamp;
  /** Where in its log that stands. */
  lsn: number;
}

/** In front of names of counters; no key of the loads begins so. */
const COUNTER = 'counter ';
const NO_STAMP: SeenStamp = { counter: 0, node: 0 };

/**
 * Hears what every acceptor answers (docs/design/serial-keys.md#rounds): it speaks of nothing that is not on its
 * device, what it said is found again after a restart, one ballot of one key has one value, and what a client is told
 * of a serial key stands on a majority of its owners at that instant. Each value that clients write is decided at most
 * once, and never when they were told that it was not.
 */
export class SerialWatch {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  readonly #journal: Journal | undefined;
  /** By node and key. */
  readonly #told: Map<string, Map<string, Told>> = new Map();
  /** By key and ballot: what was proposed, and who has accepted it. */
  readonly #values: Map<string, Uint8Array> = new Map();
  readonly #voters: Map<string, Set<string>> = new Map();
  /** By epoch, key and ballot: the members that accepted it. */
  readonly #votes: Map<string, Set<number>> = new Map();
  /** Values that a majority accepted, with their stamps, and those that clients take for never written. */
  readonly #decided: Map<string, SeenStamp> = new Map();
  readonly #void: Set<string> = new Set();
  /** By name of a counter: what its register held after each add in a state that an acceptor was asked to accept. */
  readonly #sums: Map<string, Set<bigint>> = new Map();

  /** `journal`: where each answer of an acceptor is noted. */
  constructor(world: SimWorld, cluster: SimCluster, broken: BrokenPromises, journal?: Journal) {
    this.#world = world;
    this.#cluster = cluster;
    this.#broken = broken;
    this.#journal = journal;
  }

  /** A process of the node has become a member: listens at its acceptor from now on. */
  listen(name: string, node: Node): void {
    const { store, replication } = node;
    if (store === undefined || replication === undefined) return;
    const { acceptor } = replication.serial;
    const prepare = acceptor.prepare.bind(acceptor);
    const accept = acceptor.accept.bind(acceptor);
    const read = acceptor.read.bind(acceptor);
    acceptor.prepare = (namespace, hash, key, ballot, answer) => {
      this.#hear(name, store, namespace, hash, key, ballot, answer, (heard) =>
        prepare(namespace, hash, key, ballot, heard),
      );
    };
    acceptor.read = (namespace, hash, key, answer) => {
      this.#hear(name, store, namespace, hash, key, NO_BALLOT, answer, (heard) => read(namespace, hash, key, heard));
    };
    acceptor.accept = (namespace, hash, key, proposal, answer) => {
      const text = nameOf(namespace, key);
      const { accepted, stamp } = proposal;
      // The answer comes when the buffer in which the proposal stands may hold something else.
      const proposed = ownSerialState(proposal);
      const ballot = `${text} ${accepted.counter}/${accepted.node}/${accepted.generation}`;
      const value = encodeSerialState(proposal);
      if (namespace === Namespace.counter && !this.#values.has(ballot)) this.#onRegister(text, proposal);
      const known = this.#values.get(ballot) ?? value;
      this.#values.set(ballot, known);
      if (Buffer.compare(known, value) !== 0) {
        this.#broken.add(`ballot ${accepted.counter}/${accepted.node} was proposed with two values`, text);
      }
      const before = this.#toldBy(name, text, store);
      // A copy of it may have come first, from another acceptor: then this is no other acceptance, whatever it promised since.
      const wasAccepted = hasAccepted(store.serial.read(namespace, hash, viewOf(key), 0, key.length), accepted);
      let lsn: number | undefined;
      let hasFailed = false;
      const heard: OnAnswer = (given) => {
        hasFailed ||= isReplyError(given);
        const isAccepted = !isReplyError(given) && given.kind === 'accepted';
        if (isAccepted) {
          const isNew = !wasAccepted && this.#voters.get(ballot)?.has(name) !== true;
          if (isNew && compareBallots(accepted, before.promised) < 0) {
            this.#broken.add(`${name} accepts ${accepted.counter}/${accepted.node} below what it promised`, text);
          }
          const { promised } = proposal;
          const said = { promised, acceptedBefore: accepted, accepted, stamp, lsn: lsn ?? store.lastLsn };
          this.#note(name, store, text, hash, said);
          this.#voters.set(ballot, (this.#voters.get(ballot) ?? new Set()).add(name));
          this.#onVote(replication.sets, node.number, text, hash, ballot, proposed);
        }
        answer(given);
      };
      this.#hear(name, store, namespace, hash, key, proposal.promised, heard, (again) =>
        accept(namespace, hash, key, proposal, again),
      );
      lsn = store.lastLsn;
      if (hasFailed || this.#world.disk(name).isDamaged) return;
      // By the time of the answer a later Accept may have promised more.
      const held = store.serial.read(namespace, hash, viewOf(key), 0, key.length);
      if (hasAccepted(held, accepted) && compareBallots(held.promised, proposal.promised) < 0) {
        const what = `promises ${ballotText(held.promised)} and not ${ballotText(proposal.promised)}`;
        this.#broken.add(`${name} has accepted ${ballotText(accepted)} and ${what}, which goes with it`, text);
      }
    };
  }

  /** What the register of the counter may have held after an add: no add that counts has led to another value. */
  sumsOf(counter: string): ReadonlySet<bigint> {
    return this.#sums.get(`${COUNTER}${counter}`) ?? new Set();
  }

  #onRegister(name: string, proposal: SerialState): void {
    const sums = this.#sums.get(name) ?? new Set();
    this.#sums.set(name, sums);
    const remembered = new RememberedOperations(Namespace.counter, proposal, 0);
    for (const [index, { verdict }] of listOperations(remembered.operations).entries()) {
      if (verdict === SerialVerdict.applied || verdict === SerialVerdict.repeated) sums.add(remembered.resultAt(index));
    }
  }

  /** The disk of a node is empty from now on: it comes back as another one. */
  forget(name: string): void {
    this.#told.delete(name);
  }

  /** The next process has recovered what it found. */
  onStart(name: string, node: Node): void {
    const { store } = node;
    if (store === undefined || this.#world.disk(name).isDamaged) return;
    for (const [key, told] of this.#told.get(name) ?? []) {
      if (!isDropped(store, told)) this.#checkHeld(name, key, store, told, 'after a restart');
    }
  }

  /** What an acceptor has said is what it holds, or less. */
  #checkHeld(name: string, key: string, store: Store, { hash, promised, accepted }: Told, when: string): void {
    const isCounter = key.startsWith(COUNTER);
    const bytes = Buffer.from(isCounter ? key.slice(COUNTER.length) : key);
    const namespace = isCounter ? Namespace.counter : Namespace.key;
    const state = store.serial.read(namespace, hash, viewOf(bytes), 0, bytes.length);
    if (compareBallots(state.promised, promised) < 0) {
      const found = `found ${ballotText(state.promised)} ${when}`;
      this.#broken.add(`${name} had promised ${ballotText(promised)} and ${found}`, key);
    }
    if (compareBallots(state.accepted, accepted) < 0) {
      const found = `found ${ballotText(state.accepted)} ${when}`;
      this.#broken.add(`${name} had accepted ${ballotText(accepted)} and ${found}`, key);
    }
  }

  /** A client was told that an operation had no effect: what it would have written is never to be decided. */
  onVoid(key: string, value: string | undefined): void {
    if (value === undefined) return;
    this.#void.add(value);
    if (this.#decided.has(value)) this.#broken.add(`${value} was decided and answered as not applied`, key);
  }

  /** A member accepted: what a quorum of one epoch accepts is decided. */
  #onVote(
    sets: ReplicaSets,
    member: number,
    key: string,
    hash: number,
    ballot: string,
    { content, value, stamp }: SerialState,
  ): void {
    const name = `${sets.epoch} ${ballot}`;
    const votes = this.#votes.get(name) ?? new Set();
    this.#votes.set(name, votes.add(member));
    const set = sets.ofHash(hash);
    const bits = set.members.reduce((sum, each, at) => (votes.has(each) ? sum | (1 << at) : sum), 0);
    if (!isEnough(set, bits, quorumOf(set, Consistency.quorum))) return;
    const text = Buffer.from(value).toString();
    if (content !== SerialContent.value || text === '' || key.startsWith(COUNTER)) return;
    const known = this.#decided.get(text) ?? stamp;
    this.#decided.set(text, known);
    if (orderOf(known, stamp) !== 0) {
      this.#broken.add(`${text} was written twice, @${stampText(known)} and @${stampText(stamp)}`, key);
    }
    if (this.#void.has(text)) this.#broken.add(`${text} is decided, and was answered as not applied`, key);
  }

  /**
   * A client is told of a version of the key: a majority of its owners hold it, or a later one, durably. Of a key without a
   * value (`isAbsent`) it may be told the floor.
   */
  onAnswered(key: string, stamp: SeenStamp, isAbsent: boolean): void {
    if (stamp.counter === 0) return;
    const owners = ownersOf(this.#world, this.#cluster, key);
    const holders = owners.filter((owner) => {
      if (owner === 'down' || this.#world.disk(owner.node).isDamaged) return true;
      const told = this.#told.get(owner.node)?.get(key)?.stamp ?? NO_STAMP;
      if (isAbsent && owner.text() === undefined) return true;
      const order = orderOf(owner.stamp, stamp);
      // A deletion of a plain key may be purged: absence answers with a floor.
      if (owner.absent || order > 0 || (order === 0 && owner.durable) || orderOf(told, stamp) >= 0) return true;
      return order === 0 && this.#hasDurably(owner.node, key, stamp);
    });
    if (holders.length >= Math.floor(owners.length / 2) + 1) return;
    const what = `a client is told of @${stampText(stamp)}, which ${holders.length} of ${owners.length} owners hold`;
    this.#broken.add(`${what} durably`, key);
  }

  /** Whether the version stands in the node's log durably: a promise that was put over it since may not be yet. */
  #hasDurably(name: string, key: string, stamp: SeenStamp): boolean {
    const { store } = this.#cluster.node(name);
    const cursor = store?.logCursor(0);
    while (cursor?.next() === true) {
      if (cursor.counter === 0 && cursor.kind !== RecordKind.serial) continue;
      const { bytes } = cursor.segment;
      if (Buffer.from(bytes.subarray(cursor.keyStart, cursor.keyStart + cursor.keyLength)).toString() !== key) continue;
      const isDurable = store !== undefined && cursor.lsn <= store.durableLsn;
      if (isDurable && orderOf(stateAt(cursor.segment, cursor.offset).stamp, stamp) === 0) return true;
    }
    return false;
  }

  /** Passes a question on, and looks at the answer: nothing that it rests on may be lost any more. */
  #hear(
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
    const before = this.#toldBy(name, text, store);
    let lsn: number | undefined;
    let end: number | undefined;
    ask((given) => {
      if (!isReplyError(given)) {
        if (given.kind === 'state') this.#checkRemembered(name, text, before, ballot, given.state);
        // Whatever it rests on was appended by the time that the question was dealt with, and in the same turn.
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

  /** What it has said of the key so far, and its log may still be asked about. */
  #toldBy(name: string, key: string, store: Store): Pick<Told, 'promised' | 'acceptedBefore' | 'accepted'> {
    const told = this.#told.get(name)?.get(key);
    if (told !== undefined && !isDropped(store, told)) return { ...told };
    return { promised: NO_BALLOT, acceptedBefore: NO_BALLOT, accepted: NO_BALLOT };
  }

  /**
   * A state that it tells is no older than what it told before, no promise goes below one that it gave, and nothing counts as
   * its vote that it cannot have accepted since.
   */
  #checkRemembered(
    name: string,
    key: string,
    before: Pick<Told, 'promised' | 'acceptedBefore' | 'accepted'>,
    ballot: Ballot,
    { accepted, isVote }: SerialState,
  ): void {
    const isBetween =
      compareBallots(accepted, before.acceptedBefore) > 0 && compareBallots(accepted, before.promised) < 0;
    if (isVote && isBetween) {
      const what = `${ballotText(accepted)}, which came after it had promised ${ballotText(before.promised)}`;
      this.#broken.add(`${name} votes for ${what}`, key);
    }
    if (compareBallots(accepted, before.accepted) < 0) {
      this.#broken.add(`${name} tells ${accepted.counter}/${accepted.node} and had accepted a later one`, key);
    }
    if (ballot.counter !== 0 && compareBallots(ballot, before.promised) < 0) {
      this.#broken.add(`${name} promises ${ballot.counter}/${ballot.node} below what it promised`, key);
    }
  }

  #checkSynced(name: string, key: string, store: Store, lsn: number, given: SerialAnswer): void {
    if (lsn <= store.syncedLsn) return;
    this.#broken.add(`${name} answers ${given.kind} of what is not on its device yet`, key);
  }

  #note(name: string, store: Store, key: string, hash: number, said: Omit<Told, 'hash'>): void {
    // It was dropped with its partition since.
    if (isDropped(store, { hash, lsn: said.lsn })) return;
    const keys = this.#told.get(name) ?? new Map<string, Told>();
    this.#told.set(name, keys);
    const known = keys.get(key);
    const told =
      known !== undefined && !isDropped(store, known)
        ? known
        : { hash, promised: NO_BALLOT, acceptedBefore: NO_BALLOT, accepted: NO_BALLOT, stamp: NO_STAMP, lsn: 0 };
    keys.set(key, told);
    told.lsn = Math.max(told.lsn, said.lsn);
    if (compareBallots(said.promised, told.promised) > 0) {
      told.promised = said.promised;
      told.acceptedBefore = said.acceptedBefore;
    }
    if (compareBallots(said.accepted, told.accepted) > 0) told.accepted = said.accepted;
    if (orderOf(said.stamp, told.stamp) > 0) told.stamp = said.stamp;
    if (!this.#world.disk(name).isDamaged) this.#checkHeld(name, key, store, told, 'when it said so');
  }
}

/** A partition that was left, or entered anew, takes its promises with it: they were those of an earlier epoch. */
function isDropped(store: Store, { hash, lsn }: Pick<Told, 'hash' | 'lsn'>): boolean {
  return lsn <= store.droppedLsn(partitionOfHash(hash, store.placement.partitions));
}

/** A counter and a key of one name do not meet. */
function nameOf(namespace: number, key: Uint8Array): string {
  const name = Buffer.from(key).toString();
  return namespace === Namespace.key ? name : `${COUNTER}${name}`;
}

/** What an acceptor answers, to a Prepare of a ballot, to an Accept that promises it, or to a read, which has none. */
function answerText(ballot: Ballot, given: SerialAnswer | ReplyError): string {
  const asked = ballot.counter === 0 ? 'a read' : ballotText(ballot);
  if (isReplyError(given)) return `answers ${asked}: ${given.code}`;
  if (given.kind === 'refused') return `refuses ${asked}: it promised ${ballotText(given.promised)}`;
  if (given.kind === 'accepted') return `accepted what promises ${asked}`;
  const { accepted, isVote, stamp } = given.state;
  const vote = isVote || accepted.counter === 0 ? '' : ', no vote';
  return `tells ${asked}: accepted ${ballotText(accepted)}${vote}, content @${stampText(stamp)}`;
}

function ballotText({ counter, node }: Ballot): string {
  return `${counter}/${node}`;
}

function lsnOf(store: Store, namespace: number, hash: number, key: Uint8Array): number {
  const has = unlessEnded(() => store.lookup(hash, viewOf(key), 0, key.length, namespace));
  return has === true ? store.found.lsn : 0;
}
