/**
 * After a node's restart or a repeated write, each sender is refused once, and repeats its write at once
 * (docs/design/quorum.md). That is a step of the protocol, so it counts neither as a failure nor as a client's error.
 */

export const LEASE_EXHAUSTED_MESSAGE = 'the node is extending its clock lease; try again in a moment';
export const PAST_BOUND_MESSAGE = 'the logical time of the cluster has passed the bound of this write; try again';

export function isRoutineRefusal({ message }: { readonly message?: string }): boolean {
  return message === PAST_BOUND_MESSAGE || message === LEASE_EXHAUSTED_MESSAGE;
}
