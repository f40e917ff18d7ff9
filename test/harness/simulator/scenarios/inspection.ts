import { type Client, createClient } from '@memdb/client';
import { clusterLocks, clusterUsage, runOnKey } from '@memdb/client/tools';
import { TEST_KEYS } from '../../support/test-keys.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SIM_PORT, SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';

const FAULTS = ['lost-links', 'move', 'crash', 'move'] as const;
const PLAIN_KEYS = 200;
/** More than one page of `usage` has. */
const ATOMIC_KEYS = 300;
const REPORTS_PER_INCIDENT = 4;
const LOCKS = ['lock:a', 'lock:b', 'lock:c', 'lock:d'];
const LEASE = { leaseMs: 600_000 };
const TIMEOUT_MS = 30_000;

/** An operator asks for `memdb usage` while links break, nodes crash and partitions move. Each report must count each key once, and each listing of locks must have the held ones with their waiters. */
export function simulateInspection(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'inspection', FAULTS.length);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #admin: Client;

  constructor(seed: number) {
    super(seed, 'inspection');
    this.#cluster = new SimCluster(this.world, { nodes: 5 });
    this.#cluster.start();
    this.#cluster.awaitReady();
    const ports = this.world.createPorts('operator', true);
    const seeds = [{ host: 'n1', port: SIM_PORT }];
    this.#admin = createClient({ ports, seeds, key: TEST_KEYS.admin, role: 'admin', timeoutMs: TIMEOUT_MS });
  }

  protected async prepare(): Promise<void> {
    const admin = this.#admin;
    const entries = Array.from({ length: PLAIN_KEYS + 1 }, (_, at) => [`user:${at}`, 'value'] as const);
    await this.settle(admin.setMany(entries));
    await this.settle(admin.delete('user:0'));
    await this.settle(admin.set('user:expired', 'value', { ttlMs: 1 }));
    const writes = Array.from({ length: ATOMIC_KEYS }, (_, at) => ['set', `job:${at}`, 'value']);
    await this.settle(runOnKey(admin, { database: 16, name: new Uint8Array(0) }, writes, true));
    for (const name of LOCKS) await this.settle(admin.lock(name, LEASE));
    void resultOrError(admin.lock(LOCKS[0], LEASE));
    await this.settle(admin.set('lock:copy', (await this.settle(admin.get(LOCKS[1]))) ?? ''));
    // A report reads one replica of each key, so all must have caught up.
    await this.pass(2000);
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const cluster = this.#cluster;
    const fault = FAULTS[count];
    const struck = random.pick(cluster.names);
    const brief = await this.settle(this.#admin.lock('lock:released', LEASE));
    await this.settle(brief.release());
    this.begin(fault, struck);
    world.at(world.nowMs + random.between(0, 10), () => {
      if (fault === 'crash') cluster.crash(struck, { powerLoss: false });
      if (fault === 'lost-links') this.#leaveOnlyLinkTo(struck);
      if (fault !== 'move') return;
      const { number, reconfigurer } = cluster.node(struck);
      reconfigurer?.submit({ kind: 'weigh', node: number, weight: random.pick([0.1, 8]) }, false);
    });
    for (let round = 0; round < REPORTS_PER_INCIDENT || cluster.topology?.pending !== undefined; round++) {
      const { prefixes } = await this.settle(clusterUsage(this.#admin));
      const counted = prefixes
        .filter(({ key }) => key !== 'lock:')
        .map(({ database, key, keys }) => `${database} ${key} ${keys}`)
        .join(', ');
      if (counted !== `16 job: ${ATOMIC_KEYS}, 0 user: ${PLAIN_KEYS}`) return this.fail(`usage has counted ${counted}`);
      await this.#checkLocks();
      await this.pass(random.between(5, 50));
    }
    if (fault === 'crash') cluster.start([struck]);
    await this.pass(2000);
  }

  async #checkLocks(): Promise<void> {
    const { locks, missing } = await this.settle(clusterLocks(this.#admin, Buffer.from('lock:')));
    const listed = locks.map(({ name, waiting }) => `${Buffer.from(name)} ${waiting}`).join();
    const held = LOCKS.map((name, at) => `${name} ${Number(at === 0)}`).join();
    if (missing.length <= 1 && listed !== held) this.fail(`the listed locks are ${listed}`);
  }

  /** For a while the operator can ask only this node, also about the partitions that it does not hold. */
  #leaveOnlyLinkTo(kept: string): void {
    const { world } = this;
    for (const name of this.#cluster.names.filter((name) => name !== kept)) {
      world.cut('operator', name);
      world.reset('operator', name);
    }
    world.at(world.nowMs + 2000, () => world.heal());
  }
}
