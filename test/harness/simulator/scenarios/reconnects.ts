import type { Client } from '@memdb/client';
import { libraryClient } from '../actors/connections.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const INCIDENTS = 2;
/** Time allowed in addition to all handshakes, for a client's last backoff and last failed attempt. */
const SPARE_MS = 40_000;
const POLL_MS = 100;
/** Handshakes allowed per dial. A client needs one, but may time out while the node is computing it. */
const HANDSHAKES_MAX = 2;
/** By then every client has noticed that it lost its connection. */
const NOTICED_MS = 50;

/**
 * Many clients lose a node and redial it at the same time. The handshakes together take the node longer than a client
 * waits for one. All clients must get in, at the cost of few more handshakes than there are clients.
 */
export function simulateReconnects(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'reconnects', INCIDENTS);
}

class Run extends IncidentRun<SimWorld> {
  readonly #cluster: SimCluster;
  readonly #clients: Client[] = [];
  readonly #count: number;
  readonly #handshakeMs: number;

  constructor(seed: number) {
    super(new SimWorld(seed), 'reconnects');
    this.#count = 100 + this.random.below(60);
    // All handshakes together take two to four times a client's first timeout.
    this.#handshakeMs = this.random.between(6000, 12_000) / this.#count;
    this.#cluster = new SimCluster(this.world, {
      nodes: this.random.pick([1, 3]),
      handshakeMs: this.#handshakeMs,
    });
  }

  protected execute(): void {
    const cluster = this.#cluster;
    cluster.start();
    cluster.awaitReady();
    for (let index = 0; index < this.#count; index++) {
      const ports = this.world.createPorts(`client-${index}`);
      this.#clients.push(libraryClient(cluster, ports, { connectTimeoutMs: 10 * SPARE_MS }));
    }
    // A new client dials the seeds as well as the nodes.
    this.#allGetIn('the first start', 2 * cluster.names.length);
    for (let count = 0; count < INCIDENTS; count++) {
      const kind = this.random.pick(['one', 'all', 'broken']);
      this.begin(kind);
      const hit = kind === 'all' ? cluster.names : [this.random.pick(cluster.names)];
      if (kind === 'broken') this.#breakConnections(hit[0]);
      else {
        for (const name of hit) cluster.crash(name, { powerLoss: false });
        this.world.run(this.world.nowMs + this.random.pick([NOTICED_MS, 500, 10_000]));
        cluster.start(hit);
      }
      this.#allGetIn(kind, hit.length);
    }
  }

  #breakConnections(name: string): void {
    for (let index = 0; index < this.#count; index++) this.world.reset(`client-${index}`, name);
    this.world.run(this.world.nowMs + NOTICED_MS);
  }

  /** Waits until all clients are connected. `dials`: the successful dials that each client may need. */
  #allGetIn(what: string, dials: number): void {
    const { world } = this;
    const startMs = world.nowMs;
    const pairsBefore = this.#cluster.keyPairs;
    const nodes = this.#cluster.names.length;
    const workMs = this.#count * this.#handshakeMs;
    const missing = (): number => this.#clients.filter(({ stats }) => stats.connections < nodes).length;
    while (missing() > 0 && world.nowMs < startMs + 2 * workMs + SPARE_MS) world.run(world.nowMs + POLL_MS);
    const pairs = this.#cluster.keyPairs - pairsBefore;
    const text = `${what}: ${this.#count} clients of ${nodes} nodes dial ${dials} times, their handshakes with one take ${workMs.toFixed(0)} ms: ${missing()} are not in after ${(world.nowMs - startMs).toFixed(0)} ms and ${pairs} handshakes`;
    this.note(text);
    if (missing() > 0 || pairs > HANDSHAKES_MAX * this.#count * dials) this.fail(text);
  }
}
