import { type Client, connect } from '@memdb/client';
import { type Context, profileFolder } from '../context.js';
import { type MemdbOptions, type MemdbPeer, withMemdb } from './memdb.js';

export const PATIENT = { timeoutMs: 60_000, connectTimeoutMs: 60_000 };

/** Three nodes that sync, with a client in this process. `row` names the folder of their profiles. */
export function withCluster<Result>(
  context: Context,
  row: string,
  use: (db: Client, memdb: MemdbPeer) => Promise<Result>,
  more: Partial<MemdbOptions> = {},
): Promise<Result> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, row), ...more } as const;
  return withMemdb(context.children, options, async (memdb) => {
    const db = await connect(memdb.url, PATIENT);
    return use(db, memdb).finally(() => db.close());
  });
}
