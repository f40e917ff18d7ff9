import test, { type ExecutionContext } from 'ava';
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

export async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}
