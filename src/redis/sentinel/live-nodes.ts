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

/** What a sentinel knows of a client. */
export interface SentinelClient {
  readonly host: string;
  /** For an application's login: the UUID of the node that proposes for its database 0. */
  readonly proposer: string | undefined;
}

/** The master names that a sentinel lists: the cluster's name, and `NAME.ZONE` for each zone. */
export function masterNames({ clusterName, zones }: SentinelView): string[] {
  return [clusterName, ...zones.map((zone) => `${clusterName}.${zone}`)];
}

export function isMasterName({ clusterName }: SentinelView, name: string): boolean {
  return name === clusterName || name.startsWith(`${clusterName}.`);
}

/**
 * The node that a client is to use under a master name; undefined if none lives. Without a proposer, rendezvous hashing
 * makes all sentinels agree, and a node that comes or goes moves only its own clients.
 */
export function masterFor(view: SentinelView, name: string, { host, proposer }: SentinelClient): LiveNode | undefined {
  const inZone = view.nodes.filter(({ zone }) => name === `${view.clusterName}.${zone}`);
  const candidates = inZone.length === 0 ? view.nodes : inZone;
  const preferred = candidates.find(({ uuid }) => uuid === proposer);
  if (preferred !== undefined) return preferred;
  // A listener on every IPv6 interface sees IPv4 clients with this prefix.
  const client = host.replace(/^::ffff:/, '');
  let best: LiveNode | undefined;
  let bestScore = '';
  for (const node of candidates) {
    const score = createHash('sha1').update(`${client} ${node.data}`).digest('hex');
    if (score > bestScore) [best, bestScore] = [node, score];
  }
  return best;
}

export function otherSentinels({ nodes, selfUuid }: SentinelView): LiveNode[] {
  return nodes.filter(({ uuid, sentinel }) => uuid !== selfUuid && sentinel !== '');
}
