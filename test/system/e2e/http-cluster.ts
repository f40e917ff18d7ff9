import type { ExecutionContext } from 'ava';
import type { ClusterFileHttp } from '../../../src/cli/cluster/cluster-file.js';
import { startDev } from './dev-process.js';
import { temporaryDirectory } from './memdb-process.js';

/** A cluster of one node, with the manager that serves its data. */
export async function startHttp(
  t: ExecutionContext,
): Promise<ClusterFileHttp & { readonly directory: string; readonly clientUrl: string }> {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory, { words: ['--nodes', '1'] });
  const { http, clientUrl } = dev.cluster();
  if (http === undefined) throw new Error('the cluster serves no data over HTTP');
  return { ...http, directory, clientUrl };
}
