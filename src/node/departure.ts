import type { WireTopology } from '@memdb/protocol';
import { nodeOf } from '../cluster/epochs/epoch-roles.js';

/** Why a node is no longer part of its cluster, for its operator. */
export interface Departure {
  /** True if the node left after handing over all its data; false if it was removed. */
  readonly isOrderly: boolean;
  /** Whether the departed node holds no data. */
  readonly isEmpty: boolean;
  readonly message: string;
}

/**
 * Explains to the operator why this node is missing from the new topology. `last` is the previous topology, if known. A
 * node that leaves in order erases its data as it hands it over, so one that is not empty was removed before it had
 * finished.
 */
export function describeDeparture(number: number, last: WireTopology | undefined, isEmpty: boolean): Departure {
  const standing = last === undefined ? undefined : nodeOf(last, number)?.standing;
  if (standing === 'departing' && isEmpty) {
    return { isOrderly: true, isEmpty, message: 'the node has left the cluster and handed over all it had' };
  }
  if (standing === 'joining') {
    return {
      isOrderly: false,
      isEmpty,
      message: `the change that was to admit this node was aborted; ${REJOIN_ADVICE}`,
    };
  }
  const why = number === 0 ? ', or has left it, or the change that was to admit it was aborted' : '';
  const advice = isEmpty ? `it holds no data; ${REJOIN_ADVICE}` : `${KEEP_DIRECTORY_ADVICE}, then ${REJOIN_ADVICE}`;
  return { isOrderly: false, isEmpty, message: `this node was removed from the cluster${why}; ${advice}` };
}

const REJOIN_ADVICE = 'empty its data directory to join as a new node';
/**
 * Advice to keep a removed node's data directory, since it may hold the only copy of writes made at consistency `one`.
 */
const KEEP_DIRECTORY_ADVICE =
  'it did not hand over what it has, and its data directory may hold writes that no other node has: keep it until you have looked for them (memdb log dump FILE prints a file of its log)';

export const FENCED_DEPARTURE: Departure = {
  isOrderly: false,
  isEmpty: false,
  message: `this node was removed from the cluster, which has gone on without it (memdb promote, or remove --accept-loss); its data directory may hold writes that the cluster lacks, and memdb salvage saves them; afterwards, while it can reach the nodes that have gone on, ${REJOIN_ADVICE}`,
};
