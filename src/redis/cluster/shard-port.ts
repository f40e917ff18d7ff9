import { PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import { DatabaseRange } from '../../model/database-range.js';
import { type Rights, rangeOf } from '../../model/rights.js';
import { parseAddress } from '../../ports/address.js';
import type { InfoSections } from '../commands/core/command-context.js';
import { MASTER, type NodeRole, replicationInfo } from '../commands/core/node-role.js';

/** The port at which MemDB appears as a Redis Cluster with one shard (docs/design/cluster-mode.md). */
export interface ShardPort {
  /** The "host:port" by which the map names this node. All nodes behind one load balancer have the same. */
  readonly address: string;
  /** The port that it listens on. */
  readonly tcpPort: number;
  readonly isEncrypted: boolean;
  /** Whether this node takes clients now. */
  readonly isServing: () => boolean;
  /** The addresses that the map names for a database, the master's first. Empty if this node knows of none that serves. */
  readonly addressesOf: (database: number) => readonly string[];
}

/** The one database that a key reaches at this port: its first atomic one. */
export function shardOf(rights: Rights | undefined): DatabaseRange {
  const { isAll, first } = rangeOf(rights);
  return new DatabaseRange(isAll ? PARTITIONED_DATABASES : first, 1);
}

/** The role that the map of a database gives to this node. */
export function roleInMap({ address, addressesOf }: ShardPort, database: number): NodeRole {
  const master = addressesOf(database).at(0);
  if (master === address) return MASTER;
  return { name: 'replica', master: master === undefined ? undefined : parseAddress(master) };
}

/** INFO as a node of Redis Cluster has it. */
export function inClusterMode(sections: InfoSections, { tcpPort }: ShardPort, role: NodeRole): InfoSections {
  return {
    ...sections,
    Server: () => ({ ...sections.Server(), redis_mode: 'cluster', tcp_port: tcpPort }),
    Replication: () => replicationInfo(role),
    Cluster: () => ({ cluster_enabled: 1 }),
  };
}
