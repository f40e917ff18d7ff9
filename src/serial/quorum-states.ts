import {
  compareBallots,
  compareStamps,
  FRESH_SERIAL_STATE,
  type SerialAnswer,
  SerialContent,
  type SerialState,
  type WireStamp,
} from '@memdb/protocol';
import { isFirmState, outranks } from '../model/acceptor-rules.js';
import { isStatePurgedBy } from '../model/purge-rules.js';

/** A Paxos acceptor's reply to a read or a Prepare, which carries its state of the key. */
export type AcceptorStateReply = SerialAnswer & { readonly kind: 'state' };

/**
 * The state that a linearizable read may return without running a Paxos round, given a quorum's answers
 * (docs/design/serial-keys.md#serial-reads). Undefined if the answers show no decided state, or if the value has
 * expired by this node's clock, since only a round may delete it.
 */
export function decidedStateOfQuorum(answers: readonly AcceptorStateReply[], wallMs: number): SerialState | undefined {
  const states = answers.map(({ state }) => state);
  const [first] = states;
  // If a quorum has voted for one ballot, its state is decided. Higher promises do not matter.
  const isDecided = states.every((state) => {
    return state.isVote && isFirmState(state) && compareBallots(state.accepted, first.accepted) === 0;
  });
  const state = isDecided ? first : agreedNonPaxosVersion(states);
  return state !== undefined && state.expiresAtMs !== 0 && state.expiresAtMs <= wallMs ? undefined : state;
}

/**
 * The plain (non-Paxos) version on which a quorum of acceptors without promises agrees. A serial read returns it at
 * once, and the key stays plain. Undefined if some have promised, or their versions differ; then a round decides.
 *
 * Deletions agree even if some acceptors have purged them. An acceptor without a version, whose purge watermark is the
 * highest stamp of all, proves that every replica held the deletions below it
 * (docs/design/replication.md#purging-deletions).
 */
function agreedNonPaxosVersion(states: readonly SerialState[]): SerialState | undefined {
  if (states.some(({ promised }) => promised.counter !== 0)) return undefined;
  const [first, ...others] = states;
  if (others.every(({ content, stamp }) => content === first.content && compareWireStamps(stamp, first.stamp) === 0))
    return first;
  if (states.some(({ content }) => content === SerialContent.value)) return undefined;
  return states.find(({ content, stamp }) => {
    return content === SerialContent.never && states.every((other) => compareWireStamps(other.stamp, stamp) <= 0);
  });
}

/**
 * Picks the state on which a Paxos proposal builds, from the answers to its Prepare. Also returns the highest operation
 * id that a purge of deleted keys may have erased. A state that any of the acceptors has purged is ignored, since plain
 * (non-Paxos) writes may have followed it.
 */
export function chooseProposalBase(answers: readonly AcceptorStateReply[]): {
  readonly state: SerialState;
  readonly forgotten: number;
} {
  const watermarks = answers.flatMap(({ floor }) => floor ?? []);
  const states = answers.map(({ state }) => {
    return watermarks.some((watermark) => isStatePurgedBy(watermark, state)) ? FRESH_SERIAL_STATE : state;
  });
  return {
    state: states.reduce((best, state) => (outranks(state, best) ? state : best)),
    forgotten: Math.max(0, ...watermarks.map(({ serial }) => serial?.forgotten ?? 0)),
  };
}

function compareWireStamps(one: WireStamp, other: WireStamp): number {
  return compareStamps(one.counter, one.node, other.counter, other.node);
}
