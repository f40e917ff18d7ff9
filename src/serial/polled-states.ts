import { compareStamps, MemDbError, type QuorumGetResponse, SerialContent, type SerialState } from '@memdb/protocol';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import { outranks } from '../model/acceptor-rules.js';

/** What each member of a replica set has answered to one poll, by its index. */
export type PolledStates = readonly (SerialState | undefined)[];

/**
 * A state that ranks at least as high as any that was decided before the poll began; undefined until a majority has answered. A majority holds
 * a decided state or a later one, and those that have not answered may all be among it.
 */
export function decidedAtMost({ currentMask, majority }: ReplicaSet, states: PolledStates): SerialState | undefined {
  const current = states.filter((_, at) => (currentMask & (1 << at)) !== 0);
  const answers = current.flatMap((state) => state ?? []);
  if (answers.length < majority) return undefined;
  // So many replicas may lack a decided state.
  const minority = current.length - majority;
  return answers.sort((one, other) => Number(outranks(one, other)) - Number(outranks(other, one)))[minority];
}

/** The replicas that hold `wanted` or a later state, as bits. Without one, those that have answered. */
export function holdersOf(states: PolledStates, wanted: SerialState | undefined): number {
  // A majority without the key has never had it, or has purged it, which takes all replicas.
  const isAny = wanted === undefined || wanted.content === SerialContent.never;
  return states.reduce(
    (holders, state, at) =>
      state !== undefined && (isAny || !outranks(wanted, state)) ? holders | (1 << at) : holders,
    0,
  );
}

/** Each current replica's answer, for the reply to a `quorumGet` whose result is `newest`. */
export function responsesOf(
  { members, currentMask }: ReplicaSet,
  states: PolledStates,
  newest: SerialState,
  wallMs: number,
): QuorumGetResponse[] {
  return members.flatMap((node, at): QuorumGetResponse | [] => {
    const state = states[at];
    if ((currentMask & (1 << at)) === 0) return [];
    if (state === undefined) {
      const error = new MemDbError('unavailable', 'this replica did not answer', { outcome: 'not-applied', node });
      return { node, kind: 'error', error };
    }
    const { stamp, content, expiresAtMs, hasRoot, value } = state;
    const isSame = compareStamps(stamp.counter, stamp.node, newest.stamp.counter, newest.stamp.node) === 0;
    if (isSame && content === newest.content) return { node, kind: 'same' };
    const isLive = content === SerialContent.value && hasRoot !== true && (expiresAtMs === 0 || expiresAtMs > wallMs);
    return isLive ? { node, kind: 'value', stamp, bytes: value } : { node, kind: 'absent', stamp };
  });
}
