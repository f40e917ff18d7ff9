import { Pipeline } from '../actors/pipeline.js';
import { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { runIncidents } from './run-incidents.js';
import type { RunReport, SimulateOptions } from './simulate.js';

/** Named as a kind of load: `npm run sim -- --workload pipelines`. It is never drawn. */
export const PIPELINES_WORKLOAD = 'pipelines';

const BURSTS = 40;
const BURST_MAX = 24;
const FAR_MS_MAX = 50;
/** Time for a healthy cluster to answer all operations. */
const ANSWERED_MS = 20_000;

/**
 * Clients pipeline reads, plain writes and serial operations on a few keys, each on its own connection to any node.
 * There are no faults. Nothing may be refused, and every answer must equal that of a map which runs the operations in
 * order.
 */
export function simulatePipelines(options: SimulateOptions): RunReport {
  return runIncidents(options, PIPELINES_WORKLOAD, BURSTS, new Run(options.seed));
}

class Run {
  readonly world: SimWorld;
  readonly broken: string[] = [];
  readonly lines: string[] = [];
  readonly counted: Record<string, number> = {};
  readonly #random: SimRandom;

  constructor(seed: number) {
    this.world = new SimWorld(seed);
    this.#random = this.world.random.fork('pipelines');
  }

  execute(): void {
    const { world } = this;
    const random = this.#random;
    const nodes = random.pick([1, 3, 3, 5]);
    const replicationFactor = random.pick([1, 3, 3, 3]);
    const cluster = new SimCluster(world, { nodes, replicationFactor: Math.min(nodes, replicationFactor) });
    cluster.start();
    cluster.awaitReady();
    const syncMsMax = random.pick([3, 20]);
    for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMax });
    // One slow link: its messages arrive later than their effects through the other nodes.
    if (random.chance(0.5)) {
      world.network.link(random.pick(cluster.names), random.pick(cluster.names)).detour(random.between(1, FAR_MS_MAX));
    }
    const pipelines = Array.from({ length: 1 + random.below(4) }, (_, index) => {
      const name = `client-${index}`;
      const node = random.pick(cluster.names);
      const keys = Array.from({ length: 1 + random.below(4) }, (_, key) => `${name}-${key}`);
      const connection = new SimSession(cluster, name).to(node);
      return new Pipeline(`${name} at ${node}`, random.fork(name), connection, keys, random.pick([0, 0.1, 0.5, 1]));
    });
    this.lines.push(`${nodes} nodes, ${replicationFactor} copies, ${pipelines.length} clients`);
    for (let burst = 0; burst < BURSTS; burst++) {
      for (const pipeline of pipelines) pipeline.send(random.below(BURST_MAX));
      world.run(world.nowMs + random.pick([0, 0.2, 1, 5, 50]));
    }
    const areAnswered = (): boolean => pipelines.every(({ asked, answered }) => asked === answered);
    if (!world.runUntil(areAnswered, world.nowMs + ANSWERED_MS)) this.broken.push('some operations are not answered');
    this.counted.operations = pipelines.reduce((sum, { answered }) => sum + answered, 0);
    for (const { wrong } of pipelines) this.broken.push(...wrong);
    for (const [name, error] of cluster.fatal) this.broken.push(`${name} ended: ${error.stack ?? error.message}`);
  }
}
