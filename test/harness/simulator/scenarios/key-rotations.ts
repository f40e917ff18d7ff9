import { type Client, MemDbError } from '@memdb/client';
import { PEER_KEY_REVOCATION_GRACE_MS } from '../../../../src/model/limits.js';
import { libraryClient } from '../actors/connections.js';
import { NodeKeyFiles } from '../faults/node-key-files.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimZones } from '../world/sim-zones.js';
import { ClientRun, resultOrError } from './client-run.js';

const INCIDENTS = 4;

/** The `node` key is rotated, in haste or slowly, over short and long links, and with a node down. No link may end. */
export function simulateKeyRotations(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'key-rotations', INCIDENTS);
}

class Run extends ClientRun {
  readonly #files = new NodeKeyFiles();
  readonly #cluster: SimCluster;
  readonly #client: Client;

  constructor(seed: number) {
    super(seed, 'key-rotations');
    const tripMs = this.random.pick([1, 70, 200]);
    this.world.network.divideInto(new SimZones([tripMs, tripMs, tripMs]));
    this.#cluster = new SimCluster(this.world, { nodes: this.random.pick([2, 3, 3, 6]), keysOf: this.#files.keysOf });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#client = libraryClient(this.#cluster, this.world.createPorts('client'), { timeoutMs: 5000 });
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#client.ready());
    if (this.#cluster.names.length > 2 && this.random.chance(0.5)) this.#cluster.crash('n3');
    await this.pass(5000);
  }

  protected async incident(): Promise<void> {
    await this.pass(this.random.between(0, 1000));
    const lengthMs = this.random.pick([3, 3000, 15_000]);
    this.begin('rotation', `within ${lengthMs} ms`);
    const links = this.#cluster.names
      .filter((name) => this.world.isRunning(name))
      .flatMap((name) => this.#cluster.node(name).membership?.links ?? []);
    const peers = links.map((link) => link?.peer);
    // The grace covers an operator who simply replaces the key in all files within a second.
    this.#files.rotate(this.#cluster, lengthMs, lengthMs <= 3000 && this.random.chance(0.5));
    const endMs = this.world.nowMs + lengthMs + 2 * PEER_KEY_REVOCATION_GRACE_MS;
    for (let count = 0; this.world.nowMs < endMs; count++) {
      const result = await this.settle(resultOrError(this.#client.set(`key-${count}`, 'value')));
      if (result instanceof MemDbError) this.fail(`a write fails: ${result.message}`);
      await this.pass(100);
    }
    if (links.some((link, at) => link?.peer !== peers[at])) this.fail('a link between two nodes has ended');
    for (const use of this.#files.usesOfRemovedKeys(this.#cluster)) this.fail(use);
  }
}
