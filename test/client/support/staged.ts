import test, { type ExecutionContext } from 'ava';
import { FORMAT_OLDEST } from '../../../src/model/cluster-format.js';
import { BackupStage } from '../../backup/backup-stage.js';
import type { SimClusterOptions } from '../../harness/simulator/world/sim-cluster.js';

/** A test whose body runs as a program beside a simulated cluster. */
export function staged(
  title: string,
  options: Partial<SimClusterOptions>,
  body: (t: ExecutionContext, stage: BackupStage) => Promise<void>,
): void {
  test.serial(title, async (t) => {
    const stage = new BackupStage(1, { awaits: true, ...options });
    await stage.settle(stage.db.ready().then(() => body(t, stage)));
    t.deepEqual(stage.cluster.fatalTexts(), []);
  });
}

/** How many moments of spaces the running nodes keep. */
export function pinsIn({ cluster, world }: BackupStage): number {
  const running = cluster.names.filter((name) => world.isRunning(name));
  return running.reduce(
    (sum, name) => sum + (cluster.node(name).replication?.serial.coordinator.options.commands.pins.size ?? 0),
    0,
  );
}

/** The node that keeps a moment. */
export function pinningNode({ cluster }: BackupStage): string {
  const hasPin = (name: string) => cluster.node(name).replication?.serial.coordinator.options.commands.pins.size;
  return cluster.names.find(hasPin) as string;
}

/** Options for a cluster of the previous format, and a function that upgrades it. */
export function beforeUpgrade(): { options: Partial<SimClusterOptions>; upgrade(stage: BackupStage): Promise<void> } {
  const formats = new Map([['n3', FORMAT_OLDEST]]);
  const upgrade = async (stage: BackupStage): Promise<void> => {
    formats.clear();
    stage.cluster.stop('n3');
    stage.cluster.start(['n3']);
    while (stage.db.topology?.format === FORMAT_OLDEST) await stage.pause(100);
  };
  return { options: { nodes: 3, formats }, upgrade };
}
