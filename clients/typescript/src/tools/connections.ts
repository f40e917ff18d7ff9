import type { ReportedConnection } from '@memdb/protocol';
import type { Client } from '../client.js';
import type { OperationOptions } from '../options.js';
import { askNodes, type MissingNode } from './ask-nodes.js';

export type OpenConnection = Pick<ReportedConnection, keyof ReportedConnection> & { readonly node: number };

export type ClusterConnections = {
  /** By client key, and then the one with most requests first. */
  readonly connections: OpenConnection[];
  readonly missing: MissingNode[];
};

export async function clusterConnections(client: Client, options?: OperationOptions): Promise<ClusterConnections> {
  const { answers, missing } = await askNodes(client, (node) => client.admin.connections(node, options));
  const connections = answers.flatMap(({ node, answer }) => answer.map((connection) => ({ node, ...connection })));
  connections.sort((one, other) => one.clientKey.localeCompare(other.clientKey) || other.requests - one.requests);
  return { connections, missing };
}
