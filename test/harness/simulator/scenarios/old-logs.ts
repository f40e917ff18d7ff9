import { keyPrefixOf } from '@memdb/protocol';
import { type HashedKey, keyWithReplicas } from '../checks/hashed-key.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { RedisRun } from './redis-run.js';

/**
 * A node becomes a replica while its stream from another node lags behind keys whose deletions are purged. It must get
 * none of them.
 */
export function simulateOldLogs(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'old-logs', 1);
}

class Run extends RedisRun {
  #deleted: HashedKey[] = [];

  constructor(seed: number) {
    super(seed, 'old-logs', () => ({ nodes: 4 }));
  }

  protected async prepare(): Promise<void> {
    const { world, cluster } = this;
    await this.drawApplication(16 * 1024);
    const prefix = this.application === undefined ? '' : keyPrefixOf(this.application.name);
    const lagging = keyWithReplicas(
      cluster,
      (replicas) => replicas.includes('n1') && replicas.includes('n4'),
      `${prefix}lag`,
    );
    this.#deleted = Array.from({ length: 20 }, (_, at) =>
      keyWithReplicas(cluster, (replicas) => !replicas.includes('n4'), `${prefix}deleted${at}`),
    );
    await this.pass(1000);
    world.cut('n1', 'n4');
    world.reset('n1', 'n4');
    for (const { key } of [lagging, ...this.#deleted]) await this.call('n1', 0, ['SET', key, 'v']);
    await this.call('n2', 0, ['DEL', ...this.#deleted.map(({ key }) => key)]);
    await this.demand('the deletions are purged', () =>
      ['n1', 'n2', 'n3'].every((name) => this.#deletedAt(name).length === 0),
    );
  }

  protected async incident(): Promise<void> {
    const { world, cluster } = this;
    this.begin('leave');
    const { reconfigurer, number } = cluster.node('n2');
    reconfigurer?.submit({ kind: 'leave', node: number }, false);
    await this.demand('the move has begun', () => cluster.node('n1').topology?.pending !== undefined);
    world.heal();
    await this.demand('the move has ended', () => cluster.node('n4').topology?.nodes.length === 3);
    await this.pass(1000);
    const keys = this.#deletedAt('n4');
    if (keys.length !== 0) this.fail(`n4 has the deleted keys ${keys}`);
    await this.checkApplication();
  }

  #deletedAt(name: string): string[] {
    const { store } = this.cluster.node(name);
    return this.#deleted
      .filter(({ hash, view, bytes }) => store?.lookup(hash, view, 0, bytes.length))
      .map(({ key }) => key);
  }
}
