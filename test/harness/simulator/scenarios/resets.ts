import { type Client, MemDbError } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';

const INCIDENTS = 2;
const WORKERS = 3;
/** Longer than any restart, so that calls in flight live to see the new cluster. */
const TIMEOUT_MS = 40_000;
/** Time to notice vanished machines, to dial each in vain, and to find the new cluster. */
const FOLLOWED_MS = 20_000;

/**
 * All nodes of a diskless cluster restart, in any order, while a client adds to counters and watches. The client must
 * move to the new cluster, announce the reset before any result from it, and retry nothing there that it had sent to
 * the former one.
 */
export function simulateResets(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'resets', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #db: Client;
  #resets = 0;
  #gaps = 0;
  /** The keys and values that the watch has reported. */
  readonly #view: Map<string, string> = new Map();

  constructor(seed: number) {
    super(seed, 'resets');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([1, 3, 3]), durability: 'none' });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#db = libraryClient(this.#cluster, this.world.createPorts('program'), { timeoutMs: TIMEOUT_MS });
    this.#db.on('reset', () => this.#resets++);
    this.#db.on('error', ({ message }) => this.fail(`an error event: ${message}`));
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#db.ready());
    this.#watch().catch((error) => this.fail(`the watch ended: ${error}`));
  }

  protected async incident(count: number): Promise<void> {
    const { world, random } = this;
    const db = this.#db;
    const { names } = this.#cluster;
    const marker = `marker/${count}`;
    await this.settle(db.set(marker, 'here'));
    // As in a cluster that has run for long: a new node refuses a counter that is this far ahead.
    const isOld = random.chance(0.5);
    for (let step = 0; isOld && step < 2; step++) {
      db.session.observe(db.session.counter + 2 ** 32 - 1000);
      for (let key = 0; key < 8; key++) await this.settle(db.set(`other/${key}`, '', { consistency: 'all' }));
    }
    let isOver = false;
    const workers = Array.from({ length: WORKERS }, (_, index) => this.#add(`${count}/${index}`, () => isOver));
    await this.pass(random.between(100, 300));

    const gaps = this.#gaps;
    const machineDown = random.chance(0.3);
    this.begin(machineDown ? 'machines-vanish' : 'processes-die');
    for (const name of names) this.#cluster.crash(name, { machineDown });
    const reads = this.#read(marker, count, () => isOver);
    const started = names.map((name) => {
      const atMs = world.nowMs + random.pick([0, 100, 3000]) + random.between(1, 500);
      world.at(atMs, () => this.#cluster.start([name]));
      return atMs;
    });
    if (!isOld) await this.#overtake(count);
    const endMs = Math.max(...started) + FOLLOWED_MS;
    while (world.nowMs < endMs && (this.#resets === count || this.#gaps === gaps)) await this.pass(100);
    await this.pass(100);
    isOver = true;
    await this.settle(Promise.all([...workers, reads]));

    if (this.#resets !== count + 1) this.fail(`${this.#resets} reset events after ${count + 1} restarts`);
    if (this.#gaps === gaps || this.#view.size > 0)
      this.fail(`the watch kept [${[...this.#view.keys()]}] without a gap`);
    await this.settle(db.set('marker/new', 'here'));
    await this.pass(500);
    if (!this.#view.has('marker/new')) this.fail('the watch missed a write to the new cluster');
  }

  /** Another client reaches the new cluster first, and advances its clock past the ids of the calls in flight. */
  async #overtake(count: number): Promise<void> {
    for (const name of this.#cluster.names) this.world.cut('program', name);
    const options = { token: 2 ** 24 * (count + 1), timeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS };
    const other = libraryClient(this.#cluster, this.world.createPorts(`other-${count}`), options);
    await this.settle(other.set('other', '', { consistency: 'all' }).then(() => other.close()));
    this.world.heal();
  }

  /** Keeps adding 1. Sums must be consecutive per cluster, and an add in flight must not count in the new one. */
  async #add(name: string, isOver: () => boolean): Promise<void> {
    const counter = this.#db.counter(name);
    let sum = 0n;
    let resets = this.#resets;
    while (!isOver()) {
      const begunMs = this.world.nowMs;
      const call = resultOrError(counter.add(1n, { consistency: 'serial' }));
      const wasSent = this.#db.stats.queued === 0 && this.#db.stats.connections > 0;
      const result = await call;
      const hasCrossed = resets !== this.#resets;
      if (hasCrossed) [sum, resets] = [0n, this.#resets];
      if (result instanceof MemDbError) {
        this.counted[result.outcome] = (this.counted[result.outcome] ?? 0) + 1;
        if (!hasCrossed || result.outcome !== 'unknown') this.fail(`${name}: ${result.outcome}: ${result.message}`);
        const resolution = await this.#db.resolve(result.operationId ?? '');
        if (resolution !== 'unknown')
          this.fail(`${name}: the new cluster calls an add of the former one ${resolution}`);
      } else if (result !== ++sum) this.fail(`${name}: the sum is ${result} instead of ${sum}`);
      else if (hasCrossed && wasSent)
        this.fail(`${name}: an add that was sent at ${begunMs} ms counts in the new cluster`);
      await new Promise<void>((resolve) => this.world.at(this.world.nowMs + this.random.between(0, 20), resolve));
    }
  }

  /** The marker is only in the former cluster, so a read that misses it must come after the event. */
  async #read(marker: string, resets: number, isOver: () => boolean): Promise<void> {
    while (!isOver() && this.#resets === resets) {
      const value = await resultOrError(this.#db.get(marker, { timeoutMs: 300 }));
      if (value === undefined && this.#resets === resets) this.fail('the new cluster answered before the event');
      if (this.broken.length > 0) return;
    }
  }

  async #watch(): Promise<void> {
    for await (const { kind, key, value } of this.#db.watch({ prefix: 'marker/' })) {
      if (kind === 'put') this.#view.set(key, value);
      if (kind !== 'gap') continue;
      this.#gaps++;
      this.#view.clear();
    }
  }
}
