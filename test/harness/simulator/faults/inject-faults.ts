import { FORMAT_HIGHEST } from '../../../../src/model/cluster-format.js';
import { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';
import { BitRot } from './bit-rot.js';
import { type FaultKind, FaultPlan } from './fault-plan.js';
import { OlderNodes } from './older-nodes.js';

/** Injects random faults into the cluster of a scenario, and heals them at `untilMs`. Returns their kinds. */
export function injectFaults(
  cluster: SimCluster,
  members: number,
  untilMs: number,
  intervalMs: number,
): readonly FaultKind[] {
  const { world } = cluster;
  const journal = new Journal(world, false);
  const older = new OlderNodes(world, cluster.names, members, { first: FORMAT_HIGHEST, upgrades: false });
  const bitRot = new BitRot(world, cluster, journal);
  const plan = new FaultPlan(
    world,
    cluster,
    { powerLoss: true, hasMoves: true, mayHaveOneClock: false, intervalMs, kinds: undefined, bitRot, older },
    journal,
  );
  plan.run(untilMs);
  world.at(untilMs, () => plan.heal());
  return plan.kinds;
}
