import {
  Consistency,
  encodeSerialState,
  listOperations,
  Namespace,
  REGISTER_NUMBER_BYTES,
  SerialContent,
  type SerialState,
  SerialVerdict,
  viewOf,
} from '@memdb/protocol';
import { isQuorum, quorumOf } from '../../../../src/cluster/epochs/quorum.js';
import type { ReplicaSet } from '../../../../src/cluster/epochs/replica-sets.js';
import type { Store } from '../../../../src/storage/store.js';
import type { BrokenPromises } from './broken-promise.js';
import { keyOfBytes } from './hashed-key.js';
import { orderOf, type SeenStamp, stampText } from './history.js';
import { isRedisKey } from './redis-history.js';
import { isRestoredKey } from './restored-keys.js';

/** Prefix for the names of counters. No key of any load begins with it. */
export const COUNTER = 'counter ';

/** Keeps a counter apart from a key of the same name. */
export function nameOf(namespace: number, key: Uint8Array): string {
  const name = keyOfBytes(key);
  return namespace === Namespace.key ? name : `${COUNTER}${name}`;
}

/** An acceptor has stored a proposal, at or before `lsn` of its log. */
export interface Vote {
  readonly member: number;
  readonly epoch: number;
  readonly set: ReplicaSet;
  readonly store: Store;
  readonly lsn: number;
}

/**
 * Counts the votes of all acceptors, and so knows which proposals are decided. One ballot of a key has one value. Each
 * written value is decided at most once, and never if it was reported as not applied.
 */
export class VoteWatch {
  readonly #broken: BrokenPromises;
  /** By key and ballot. */
  readonly #values: Map<string, Uint8Array> = new Map();
  readonly #votes: Map<string, Vote[]> = new Map();
  /** Values that were decided, with their stamps; and values that were answered as not applied. */
  readonly #decided: Map<string, SeenStamp> = new Map();
  readonly #void: Set<string> = new Set();
  /** By counter: the value of its register after each add, over all proposed states. */
  readonly #sums: Map<string, Set<bigint>> = new Map();

  constructor(broken: BrokenPromises) {
    this.#broken = broken;
  }

  onProposed(key: string, proposal: SerialState): void {
    const ballot = ballotOf(key, proposal);
    const value = encodeSerialState(proposal);
    if (key.startsWith(COUNTER) && !this.#values.has(ballot)) this.#onRegister(key, proposal);
    const known = this.#values.getOrInsert(ballot, value);
    if (Buffer.compare(known, value) === 0) return;
    this.#broken.add(`ballot ${stampText(proposal.accepted)} was proposed with two values`, key);
  }

  hasVoted(key: string, proposal: SerialState, member: number): boolean {
    return this.#votes.get(ballotOf(key, proposal))?.some((vote) => vote.member === member) === true;
  }

  /** The vote counts once it is synced. */
  onVote(key: string, proposal: SerialState, vote: Vote): void {
    const ballot = ballotOf(key, proposal);
    this.#votes.set(ballot, [...(this.#votes.get(ballot) ?? []), vote]);
  }

  /** Call when a vote for the proposal is synced. */
  onSynced(key: string, proposal: SerialState): void {
    const { content, value, stamp } = proposal;
    const text = Buffer.from(value).toString();
    // The values of counters, of Redis keys, of restored keys and of roots are not unique.
    if (
      content !== SerialContent.value ||
      text === '' ||
      key.startsWith(COUNTER) ||
      isRedisKey(key) ||
      isRestoredKey(key)
    )
      return;
    if (proposal.hasRoot === true || !this.isDecided(key, proposal)) return;
    const known = this.#decided.getOrInsert(text, stamp);
    // The repeat of a plain write renews the expiry of the value that it finds.
    const mayBeRenewed = proposal.isPlainValue === true && proposal.expiresAtMs !== 0;
    if (orderOf(known, stamp) !== 0 && !mayBeRenewed) {
      this.#broken.add(`${text} was written twice, @${stampText(known)} and @${stampText(stamp)}`, key);
    }
    if (this.#void.has(text)) this.#broken.add(`${text} is decided, and was answered as not applied`, key);
  }

  /** Whether a quorum of one epoch has synced the proposal; for an opening, all replicas. */
  isDecided(key: string, proposal: SerialState): boolean {
    const votes = (this.#votes.get(ballotOf(key, proposal)) ?? []).filter(({ store, lsn }) => lsn <= store.syncedLsn);
    return votes.some(({ epoch, set }) => {
      const voters = votes.filter((vote) => vote.epoch === epoch).map(({ member }) => member);
      const bits = set.members.reduce((sum, member, at) => (voters.includes(member) ? sum | (1 << at) : sum), 0);
      return isQuorum(set, bits, quorumOf(set, proposal.base === undefined ? Consistency.quorum : Consistency.all));
    });
  }

  /** Call when an operation is reported as not applied. Its value must never be decided. */
  onVoid(key: string, value: string): void {
    this.#void.add(value);
    if (this.#decided.has(value)) this.#broken.add(`${value} was decided and answered as not applied`, key);
  }

  /** All values that the counter's register may have had after an add. */
  sumsOf(counter: string): ReadonlySet<bigint> {
    return this.#sums.get(`${COUNTER}${counter}`) ?? new Set();
  }

  #onRegister(name: string, { operations, value }: SerialState): void {
    const sums = this.#sums.getOrInsertComputed(name, () => new Set());
    for (const [index, { verdict }] of listOperations(operations).entries()) {
      if (verdict !== SerialVerdict.applied && verdict !== SerialVerdict.repeated) continue;
      if (value.length !== 0) sums.add(viewOf(value).getBigInt64((index + 1) * REGISTER_NUMBER_BYTES, true));
    }
  }
}

function ballotOf(key: string, { accepted }: SerialState): string {
  return `${key} ${accepted.counter}/${accepted.node}/${accepted.generation}`;
}
