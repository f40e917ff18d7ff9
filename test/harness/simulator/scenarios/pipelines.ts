import { Pipeline } from '../actors/pipeline.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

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
  return new Run(options.seed).report(options, 'pipelines', BURSTS);
}

class Run extends IncidentRun<SimWorld> {
  constructor(seed: number) {
    super(new SimWorld(seed), 'pipelines');
  }

  protected execute(): void {
    const { world, random } = this;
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
    this.note(`${nodes} nodes, ${replicationFactor} copies, ${pipelines.length} clients`);
    for (let burst = 0; burst < BURSTS; burst++) {
      for (const pipeline of pipelines) pipeline.send(random.below(BURST_MAX));
      world.run(world.nowMs + random.pick([0, 0.2, 1, 5, 50]));
    }
    const areAnswered = (): boolean => pipelines.every(({ asked, answered }) => asked === answered);
    if (!world.runUntil(areAnswered, world.nowMs + ANSWERED_MS)) this.fail('some operations are not answered');
    this.counted.operations = pipelines.reduce((sum, { answered }) => sum + answered, 0);
    for (const { wrong } of pipelines) for (const text of wrong) this.fail(text);
    for (const text of cluster.fatalTexts()) this.fail(text);
  }
}
