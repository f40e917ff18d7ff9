import { History, type Target } from '../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../src/backup/history/read-restore-point.js';
import { restoreBackup } from '../../../../src/backup/restore/restore-backup.js';
import { backUp } from '../../../../src/backup/take/back-up.js';
import { registerPromote } from '../../../../src/cli/commands/promote.js';
import { MemoryBucket, memoryScratchFile } from '../../support/memory-store.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimPorts } from '../world/sim-world.js';
import { operatorOptions } from './client/application-access.js';
import { runCommand } from './command-line.js';

const [TIMEOUT_MS, STEP_MS_MAX] = [10_000, 120_000];

/**
 * Backs up a cluster, loses all its disks, and restores the backup into the new cluster of its founders. Throws unless all data is
 * back. Programs need new clients afterwards. It drives the world, so call it outside `settle`.
 */
export async function restoreIntoNewCluster(
  cluster: SimCluster,
  ports: SimPorts,
  founders: readonly string[],
): Promise<void> {
  const { world } = cluster;
  const settle = <Result>(work: Promise<Result>): Promise<Result> => world.settle(work, world.nowMs + STEP_MS_MAX);
  const target: Target = { name: 'bucket', store: new MemoryBucket().store() };
  const { client: oldClient, pause } = operatorOptions(cluster, ports, TIMEOUT_MS);
  const [nowMs, nothing] = [() => ports.clock.wallMs(), (): void => {}];
  const shared = { nowMs, pause, timeoutMs: TIMEOUT_MS, onProgress: nothing, onWarning: nothing };
  const reading = { ...shared, run: '1', openSpool: memoryScratchFile };
  await settle(oldClient.ready());
  await settle(backUp({ ...reading, client: oldClient, target }));
  await settle(oldClient.close());

  cluster.startAnew(founders);
  cluster.awaitReady();
  const { client } = operatorOptions(cluster, ports, TIMEOUT_MS);
  await settle(client.ready());
  const history = await History.require(target);
  const manifest = await history.choose(undefined);
  const { shortfalls } = await settle(
    restoreBackup(
      { manifest, open: (work) => withLocalBackup(history, manifest, reading, work) },
      { ...reading, client, existing: 'refuse', keepsSecrets: true },
    ),
  );
  await settle(client.close());
  if (shortfalls.length > 0) throw new Error(`the restore is not complete: ${shortfalls.join('; ')}`);
}

/** Runs `memdb promote --yes` with these further options. */
export function promote(
  cluster: SimCluster,
  ports: SimPorts,
  ...options: string[]
): Promise<{ code: number; text: string }> {
  const connect = async () => {
    const { client } = operatorOptions(cluster, ports, TIMEOUT_MS);
    await client.ready();
    return client;
  };
  return runCommand(ports, connect, [registerPromote], ['promote', '--yes', ...options]);
}
