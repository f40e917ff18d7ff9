import { type Client, MemDbError } from '@memdb/client';
import { clusterLocks } from '@memdb/client/tools';
import { partitionOfHash, type WireTopology } from '@memdb/protocol';
import { BackupContents } from '../../../../../src/backup/contents/backup-contents.js';
import { History, type Target } from '../../../../../src/backup/history/history.js';
import { withLocalBackup } from '../../../../../src/backup/history/read-restore-point.js';
import { backUp } from '../../../../../src/backup/take/back-up.js';
import type { Loss } from '../../../../../src/cluster/reconfiguration/promotion.js';
import { restoreMarginOf } from '../../../../../src/migrate/target/raise-stamps.js';
import { rootKeyOf } from '../../../../../src/model/root-keys.js';
import { Applications } from '../../../../../src/provisioning/applications.js';
import { CliError } from '../../../../../src/terminal/cli-error.js';
import { MemoryBucket, memoryScratchFile } from '../../../support/memory-store.js';
import type { SimCluster } from '../../world/sim-cluster.js';
import type { SimPorts } from '../../world/sim-world.js';
import { applicationClient, operatorOptions } from './application-access.js';

const DATABASES = [0, 1, 2, 3];
const LIMIT = 64 * 1024;
const VALUE = 'x'.repeat(4096);

/** An application at its limit and a schedule of backups, which both sides of a promotion have. */
export class PromotedNeighbours {
  readonly #cluster: SimCluster;
  readonly #ports: SimPorts;
  readonly #fail: (text: string) => void;
  readonly #target: Target = { name: 'bucket', store: new MemoryBucket().store() };
  #shop!: Client;
  #runs = 0;

  /** `ports` are those of a machine that stays with the survivors. */
  constructor(cluster: SimCluster, ports: SimPorts, fail: (text: string) => void) {
    this.#cluster = cluster;
    this.#ports = ports;
    this.#fail = fail;
  }

  /** Call before the first fault. */
  async prepare(db: Client): Promise<void> {
    const options = operatorOptions(this.#cluster, this.#ports, 10_000);
    const access = await new Applications(options).create('shop', { memory: LIMIT, databases: DATABASES.length });
    await options.client.close();
    this.#shop = applicationClient(this.#cluster, this.#ports, access);
    for (const database of DATABASES) await this.#shop.atomic(database).set('order', 'paid');
    await this.#shop.lock('lock', { leaseMs: 86_400_000 });
    await this.#fill('early');
    if (!(await this.backUp(db))) this.#fail('a sound cluster cannot be backed up');
  }

  /** False if the backup fails, as it may amid faults, and must on the old side. */
  async backUp(client: Client): Promise<boolean> {
    try {
      await backUp({ ...this.#shared, client, target: this.#target, timeoutMs: 2000 });
      return true;
    } catch (error) {
      if (error instanceof CliError || error instanceof MemDbError) return false;
      throw error;
    }
  }

  /** `preview` is what the command has printed, and `db` reaches the survivors, who have no fault any more. */
  async check(db: Client, base: WireTopology, { empty }: Loss, preview: string): Promise<void> {
    const { first = 0 } = base.applications?.all[0] ?? {};
    for (const database of DATABASES) {
      const isLost = empty.includes(partitionOfHash(rootKeyOf(first + database, base.hashSeed).hash, base.partitions));
      if (isLost && !preview.includes(`shop/${database}`)) this.#fail(`shop/${database} was emptied unannounced`);
      if (!isLost && (await this.#shop.atomic(database).get('order')) !== 'paid')
        this.#fail(`shop/${database} is lost`);
    }
    await this.#fill('late');
    await this.#checkLockIsListed();
    const history = await History.read(this.#target);
    const epochs = (await history.points()).flatMap((point) => ('epoch' in point ? point.epoch : []));
    if (epochs.some((epoch, at) => epoch < epochs[at - 1])) this.#fail(`the old side has added a backup: ${epochs}`);
    const { logs } = await withLocalBackup(history, await history.choose({ id: 1 }), this.#shared, async (backup) => {
      return new BackupContents(backup, this.#shared);
    });
    if (logs.highestCounter + restoreMarginOf(logs.topology?.highestNumber ?? 0) <= db.session.token)
      this.#fail('tokens would fall after a restore of the backup from before the promotion');
  }

  /** The lock is gone if its partition was lost. */
  async #checkLockIsListed(): Promise<void> {
    const held = Number((await this.#shop.get('lock')) !== undefined);
    const { client } = operatorOptions(this.#cluster, this.#ports, 10_000);
    const { locks, missing } = await clusterLocks(client, Buffer.from('shop:'));
    await client.close();
    for (const { node, reason } of missing) this.#fail(`node ${node} lists no locks: ${reason}`);
    if (locks.length !== held) this.#fail(`${locks.length} locks are listed, and ${held} held`);
  }

  async #fill(prefix: string): Promise<void> {
    for (let count = 0; count < (2 * LIMIT) / VALUE.length; count++) {
      const error = await this.#shop.set(prefix + count, VALUE, { consistency: 'all' }).catch((thrown) => thrown);
      // The client repeats a refused write, and its deadline may pass amid an attempt.
      if (error?.code === 'memory-full' || (error?.code === 'timeout' && (await this.#isFull()))) return;
      if (error instanceof Error) throw error;
      await new Promise<void>((go) => this.#ports.timers.start(20, go));
    }
    this.#fail(`the limit of the application does not hold (${prefix})`);
  }

  async #isFull(): Promise<boolean> {
    const { usedBytes } = (await this.#shop.admin.status()).ownApplication as { usedBytes: { shop: number } };
    return usedBytes.shop >= LIMIT;
  }

  get #shared() {
    const [nowMs, nothing] = [() => this.#ports.clock.wallMs(), (): void => {}];
    return { run: `${++this.#runs}`, nowMs, onProgress: nothing, onWarning: nothing, openSpool: memoryScratchFile };
  }
}
