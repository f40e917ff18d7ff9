import type { WireTopology } from '@memdb/protocol';
import { nodeOf } from '../cluster/epochs/epoch-roles.js';

/** Why a node is no longer part of its cluster, for the one who runs it. */
export interface Departure {
  /** It left: it handed over all it had, and ends as it should. Otherwise it was removed. */
  readonly isOrderly: boolean;
  /** It holds no data. */
  readonly isEmpty: boolean;
  readonly message: string;
}

/**
 * What became of a node that an epoch does not name; `last` is the one before, as far as it was known. `isEmpty`: it holds
 * no data. A node that leaves drops what it has handed over, so one that still holds data was removed before it was done.
 */
export function departureOf(number: number, last: WireTopology | undefined, isEmpty: boolean): Departure {
  const standing = last === undefined ? undefined : nodeOf(last, number)?.standing;
  if (standing === 'departing' && isEmpty) {
    return { isOrderly: true, isEmpty, message: 'the node has left the cluster and handed over all it had' };
  }
  if (standing === 'joining') {
    return {
      isOrderly: false,
      isEmpty,
      message: `the change that was to admit this node was aborted; ${START_OVER}`,
    };
  }
  const why = number === 0 ? ', or has left it, or the change that was to admit it was aborted' : '';
  const advice = isEmpty ? `it holds no data; ${START_OVER}` : `${KEEP}, then ${START_OVER}`;
  return { isOrderly: false, isEmpty, message: `this node was removed from the cluster${why}; ${advice}` };
}

const START_OVER = 'empty its data directory to join as a new node';
/** At consistency `one` a write may have been acknowledged by this node alone. */
const KEEP =
  'it did not hand over what it has, and its data directory may hold writes that no other node has: keep it until you have looked for them (memdb log dump FILE prints a file of its log)';
