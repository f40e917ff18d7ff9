import { capabilitiesOf, formatOf, type WireTopology } from '@memdb/protocol';
import { holdsForMajority } from '../../model/majority.js';
import { joiningNodesOf, preferenceListOf } from '../epochs/epoch-roles.js';

/**
 * Turns the epoch that begins a reconfiguration into a connecting one, which moves nothing yet, if a quorum would
 * depend on joining nodes: no member has a connection to those (docs/design/membership.md#connecting-first).
 */
export function connectingFirstIfNeeded(next: WireTopology, reachable: (node: number) => boolean): WireTopology {
  const { pending, owners, replicas, partitions } = next;
  // An earlier release would commit a connecting epoch as it is.
  if (pending === undefined || !capabilitiesOf(formatOf(next)).connectingEpochs) return next;
  const joiners = joiningNodesOf(next);
  const hasQuorum = (list: Uint16Array): boolean =>
    holdsForMajority([...list], (node) => !joiners.includes(node) && reachable(node));
  for (let partition = 0; partition < partitions; partition++) {
    const then = preferenceListOf(pending.owners, pending.replicas, partition);
    const needsJoiners = !hasQuorum(then) && then.some((node) => joiners.includes(node));
    if (needsJoiners && hasQuorum(preferenceListOf(owners, replicas, partition)))
      return { ...next, pending: { ...pending, owners, replicas } };
  }
  return next;
}
