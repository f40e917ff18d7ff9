import { summarizeDatabases } from '@memdb/protocol';
import type { z } from 'zod';
import type { databasesSchema } from '../requests/database-schemas.js';
import { isServing } from './health.js';
import type { NodeView } from './node-view.js';
import { Owners } from './owners.js';

/** Builds the response of `GET /databases` from the last status of each node that serves. */
export function describeDatabases(nodes: readonly NodeView[]): z.infer<typeof databasesSchema> {
  const reports = nodes.filter(isServing).flatMap(({ status }) => status?.databases ?? []);
  const missing = nodes.flatMap((node) => {
    if (!isServing(node)) return { node: node.number, reason: `it is ${node.state}` };
    return node.status?.databases ? [] : { node: node.number, reason: 'its release does not report databases' };
  });
  return { databases: new Owners(nodes).withStores(summarizeDatabases(reports)), missing };
}
