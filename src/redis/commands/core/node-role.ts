import type { Address } from '../../../ports/transport.js';
import type { Reply } from './reply.js';

/** What a node is to a Redis client. `HELLO`, `ROLE` and `INFO` all say this. A replica that is cut off knows no master. */
export type NodeRole = { readonly name: 'master' } | { readonly name: 'replica'; readonly master: Address | undefined };

export const MASTER: NodeRole = { name: 'master' };

/** A master lists no replicas: libraries would compare their number with the answer to `WAIT`, which is 0. */
export function roleReply(role: NodeRole): Reply {
  if (role.name === 'master') return ['master', 0, []];
  const { host = '?', port = 0 } = role.master ?? {};
  return ['slave', host, port, role.master === undefined ? 'connect' : 'connected', 0];
}

/** The section `Replication` of INFO. */
export function replicationInfo(role: NodeRole): Record<string, string | number> {
  if (role.name === 'master') return { role: 'master', connected_slaves: 0 };
  const { host = '?', port = 0 } = role.master ?? {};
  const link = role.master === undefined ? 'down' : 'up';
  return { role: 'slave', master_host: host, master_port: port, master_link_status: link, connected_slaves: 0 };
}
