import type { Client } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun, resultOrError } from './client-run.js';
import type { RunReport, SimulateOptions } from './simulate.js';

const [INCIDENTS, CALLS] = [20, 16];
const KINDS = ['get', 'get', 'get', 'quorumGet', 'set', 'delete', 'setMany', 'cas'] as const;

/**
 * A client shares its reads among replicas at different distances, and awaits none of its calls. Each read must still
 * return what the last write before it has written (docs/reference/client.md#order-and-sessions).
 */
export function simulateSharedReads(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'shared-reads', INCIDENTS);
}

class Run extends ClientRun {
  readonly #cluster: SimCluster;
  readonly #db: Client;
  /** The value of each key after the calls that have been made. */
  readonly #values: Map<string, string | undefined> = new Map();

  constructor(seed: number) {
    super(seed, 'shared-reads');
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([3, 3, 5]), hasOneOrder: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#db = libraryClient(this.#cluster, this.world.createPorts('program'), {});
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#db.ready());
    // A key changes its connection while the client still dials, and its calls may then change places.
    await this.pass(1000);
  }

  protected async incident(count: number): Promise<void> {
    const { random, world } = this;
    for (const name of this.#cluster.names) world.network.link('program', name).detour(random.pick([0, 5, 30]));
    this.begin('calls', `key-${count}`);
    const calls: Promise<void>[] = [];
    for (let at = 0; at < CALLS; at++) {
      calls.push(this.#call(`key-${count}`, `value-${at}`));
      if (random.chance(0.5)) await this.pass(random.pick([1, 1, 80]));
    }
    await this.settle(Promise.all(calls));
  }

  async #call(key: string, next: string): Promise<void> {
    const [db, kind, before] = [this.#db, this.random.pick(KINDS), this.#values.get(key)];
    const isRead = kind === 'get' || kind === 'quorumGet';
    if (!isRead) this.#values.set(key, kind === 'delete' ? undefined : next);
    const calls = {
      get: () => db.get(key),
      quorumGet: async () => (await db.quorumGet(key)).value,
      set: () => db.set(key, next),
      delete: () => db.delete(key),
      setMany: async () => (await db.setMany([[key, next]]))[0].error,
      cas: () => db.cas(key, before, next),
    };
    const expected = isRead ? before : kind === 'cas' ? true : undefined;
    const result = await resultOrError<unknown>(calls[kind]());
    if (result !== expected) this.fail(`${kind} of ${key} has returned ${result}, and not ${expected}`);
  }
}
