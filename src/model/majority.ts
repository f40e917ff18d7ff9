import { serversOf, type WireNode } from '@memdb/protocol';

/** The fewest of `count` that are more than half. */
export function majorityOf(count: number): number {
  return Math.floor(count / 2) + 1;
}

export function holdsForMajority<Member>(members: readonly Member[], holds: (member: Member) => boolean): boolean {
  return members.filter(holds).length >= majorityOf(members.length);
}

/** The nodes that vote on epochs: the first process of each server that is a full member. */
export function votersAmong<Node extends Pick<WireNode, 'uuid' | 'standing'>>(nodes: readonly Node[]): Node[] {
  return serversOf(nodes.filter(({ standing }) => standing === 'member')).map(([first]) => first);
}
