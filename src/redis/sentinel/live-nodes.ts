import { createHash } from 'node:crypto';
import type { RedisPorts } from '@memdb/protocol/internal';

/** A node that takes Redis clients now. */
export interface LiveNode extends RedisPorts {
  readonly uuid: string;
  readonly zone: string;
}

/** What one sentinel knows of the cluster at one moment. */
export interface SentinelView {
  readonly clusterName: string;
  readonly selfUuid: string;
  /** The zones of all members, live or not. */
  readonly zones: readonly string[];
  /** Empty while this node cannot reach a majority, since its knowledge is then worthless. */
  readonly nodes: readonly LiveNode[];
}

/** The master names that a sentinel lists: the cluster's name, and `NAME.ZONE` for each zone. */
export function masterNames({ clusterName, zones }: SentinelView): string[] {
  return [clusterName, ...zones.map((zone) => `${clusterName}.${zone}`)];
}

export function isMasterName({ clusterName }: SentinelView, name: string): boolean {
  return name === clusterName || name.startsWith(`${clusterName}.`);
}

/**
 * The node that the client at `clientHost` is to use under a master name; undefined if none lives. Rendezvous hashing
 * makes all sentinels agree, and a node that comes or goes moves only its own clients.
 */
export function masterFor(view: SentinelView, name: string, clientHost: string): LiveNode | undefined {
  const inZone = view.nodes.filter(({ zone }) => name === `${view.clusterName}.${zone}`);
  // A listener on every IPv6 interface sees IPv4 clients with this prefix.
  const client = clientHost.replace(/^::ffff:/, '');
  let best: LiveNode | undefined;
  let bestScore = '';
  for (const node of inZone.length === 0 ? view.nodes : inZone) {
    const score = createHash('sha1').update(`${client} ${node.data}`).digest('hex');
    if (score > bestScore) [best, bestScore] = [node, score];
  }
  return best;
}

export function otherSentinels({ nodes, selfUuid }: SentinelView): LiveNode[] {
  return nodes.filter(({ uuid, sentinel }) => uuid !== selfUuid && sentinel !== '');
}
