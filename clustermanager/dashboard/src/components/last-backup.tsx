import type { Cluster } from '../documents.js';
import { showDay, showDuration } from '../format.js';

/** When the last backup was completed. Shows nothing while no node answers. */
export function LastBackup({ cluster }: { readonly cluster: Cluster | undefined }) {
  if (cluster === undefined || cluster.nodes.up === 0) return null;
  const { lastBackupAtMs, atMs } = cluster;
  return (
    <section class="card" aria-labelledby="backup-title">
      <h2 id="backup-title">Last complete backup</h2>
      <div>
        {lastBackupAtMs === undefined
          ? 'No node knows of one.'
          : `${showDuration(atMs - lastBackupAtMs)} ago: ${showDay(lastBackupAtMs)}`}
      </div>
    </section>
  );
}
