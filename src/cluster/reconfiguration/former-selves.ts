import type { WireNode, WireRequest, WireTopology } from '@memdb/protocol';

/**
 * Rules for nodes that share an address (docs/design/membership.md#former-selves). Only one of them can be alive, so the
 * others are its former selves.
 */

type JoinRequest = Extract<WireRequest, { readonly kind: 'join' }>;

/**
 * Leaves out the joins at an address that may still be another node's: one that seems reachable, or one that asks to
 * join too. The dead one is soon found out, or its request expires.
 */
export function withoutContestedJoins(
  { nodes }: WireTopology,
  requests: readonly WireRequest[],
  isAnsweringAt: (node: WireNode, address: string) => boolean,
): WireRequest[] {
  const contested = contestedAddresses(requests);
  return requests.filter((request) => {
    if (request.kind !== 'join') return true;
    const { address } = request.record;
    return !contested.includes(address) && !nodes.some((node) => isAnsweringAt(node, address));
  });
}

/** The address of each node that asks to join. */
export function joiningAddresses(requests: readonly WireRequest[]): string[] {
  return joinsAmong(requests).map(({ record }) => record.address);
}

/** The addresses at which several nodes ask to join. */
export function contestedAddresses(requests: readonly WireRequest[]): string[] {
  const addresses = joiningAddresses(requests);
  return [...new Set(addresses.filter((address, at) => addresses.indexOf(address) !== at))];
}

/** The unreachable nodes whose address a later node has: one with a higher number, or one that asks to join. */
export function formerSelvesOf(
  { nodes }: WireTopology,
  requests: readonly WireRequest[],
  reachable: (node: number) => boolean,
): WireNode[] {
  const latestAt = new Map(nodes.map(({ address, number }) => [address, number]));
  for (const { record } of joinsAmong(requests)) latestAt.delete(record.address);
  return nodes.filter(({ number, address }) => latestAt.get(address) !== number && !reachable(number));
}

/**
 * For a cluster without disks: adds the requests that take out former selves. They stand in for an operator's requests
 * about those nodes, such as a `leave`, which would wait for a handover for ever.
 */
export function withRemovalsOfFormerSelves(
  topology: WireTopology,
  requests: readonly WireRequest[],
  reachable: (node: number) => boolean,
): WireRequest[] {
  const gone = formerSelvesOf(topology, requests, reachable);
  const removals = gone.map(({ number, standing, address }): WireRequest => {
    // The successor of a joining node joins in the next reconfiguration.
    if (standing === 'joining') return { kind: 'abort' };
    const hasSuccessor = joinsAmong(requests).some(({ record }) => record.address === address);
    const isReplaced = hasSuccessor && standing === 'member' && topology.pending === undefined;
    return { kind: isReplaced ? 'replace' : 'remove', node: number };
  });
  const others = requests.filter(
    (request) => !('node' in request && gone.some(({ number }) => number === request.node)),
  );
  return [...others, ...removals];
}

function joinsAmong(requests: readonly WireRequest[]): JoinRequest[] {
  return requests.filter((request) => request.kind === 'join');
}
