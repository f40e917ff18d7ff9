import { compareBallots, compareStamps, SerialContent, type SerialState, type WireStamp } from '@memdb/protocol';
import { kindOfContent } from '../model/acceptor-rules.js';
import { compareVersions } from '../model/version-order.js';

/**
 * The plain version on which a quorum of acceptors without promises agrees. A serial read answers it at once, and the
 * key stays plain. Undefined if some have promised, or their versions differ; then a round decides.
 *
 * Deletions agree even if some acceptors have purged them. An acceptor without a version, whose purge watermark is the
 * highest stamp of all, knows that every owner held the deletions below (docs/design/copies.md#purging-deletions).
 */
export function agreedVersion(states: readonly SerialState[]): SerialState | undefined {
  if (states.some(({ promised }) => promised.counter !== 0)) return undefined;
  const [first, ...others] = states;
  if (others.every(({ content, stamp }) => content === first.content && order(stamp, first.stamp) === 0)) return first;
  if (states.some(({ content }) => content === SerialContent.value)) return undefined;
  return states.find(({ content, stamp }) => {
    return content === SerialContent.never && states.every((other) => order(other.stamp, stamp) <= 0);
  });
}

/** The state with the highest accepted ballot, or if there is none the newest plain version or purge watermark. */
export function newestOf(states: readonly SerialState[]): SerialState {
  return states.reduce((newest, state) => {
    const accepted = compareBallots(state.accepted, newest.accepted);
    if (accepted !== 0) return accepted > 0 ? state : newest;
    if (state.accepted.counter !== 0) return newest;
    const order = compareVersions(
      state.stamp.counter,
      state.stamp.node,
      kindOfContent(state.content),
      newest.stamp.counter,
      newest.stamp.node,
      kindOfContent(newest.content),
    );
    // A deletion beats a purge watermark with the same stamp, because it has the id of its operation.
    return order > 0 || (order === 0 && newest.content === SerialContent.never) ? state : newest;
  });
}

function order(one: WireStamp, other: WireStamp): number {
  return compareStamps(one.counter, one.node, other.counter, other.node);
}
