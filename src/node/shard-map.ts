import { keyHash, viewOf } from '@memdb/protocol';
import { nodeOf } from '../cluster/epochs/epoch-roles.js';
import { databaseKeyPrefix } from '../model/database-prefix.js';
import { formatAddress } from '../ports/address.js';
import type { Address } from '../ports/transport.js';
import type { ShardPort } from '../redis/cluster/shard-port.js';
import type { LiveNode } from '../redis/sentinel/live-nodes.js';
import type { ShardPortOptions } from './options.js';
import { reachesMajority } from './readiness.js';
import type { NodeState } from './status.js';

/** What the port for clients of Redis Cluster knows of the cluster (docs/design/cluster-mode.md#the-map). */
export function shardPortOf(
  node: NodeState,
  { advertise, isBalanced, isEncrypted }: ShardPortOptions,
  bound: Address,
  liveNodes: () => readonly LiveNode[],
): ShardPort {
  const address = formatAddress({ ...advertise, port: advertise.port || bound.port });
  return {
    address,
    tcpPort: bound.port,
    isEncrypted,
    isServing: () => reachesMajority(node),
    addressesOf: (database) => (isBalanced ? [address] : addressesOf(replicasOf(node, database), liveNodes())),
  };
}

/** The live replicas in their order. Any other node forwards, so it stands in if no replica has the port. */
function addressesOf(replicas: readonly (string | undefined)[], live: readonly LiveNode[]): string[] {
  const withPort = live.filter(({ cluster }) => cluster !== '');
  const ofReplicas = replicas.flatMap((replica) => withPort.filter(({ uuid }) => uuid === replica));
  return [...new Set((ofReplicas.length === 0 ? withPort : ofReplicas).map(({ cluster }) => cluster))];
}

/** The UUIDs of a database's replicas, the preferred one first. */
function replicasOf({ topology, replication }: NodeState, database: number): (string | undefined)[] {
  if (topology === undefined || replication === undefined) return [];
  const key = databaseKeyPrefix(database);
  const hash = keyHash(key, viewOf(key), 0, key.length, replication.hashSeed);
  return [...replication.sets.preferenceListOfHash(hash)].map((number) => nodeOf(topology, number)?.uuid);
}
