import { withSetting } from '../../../../src/cluster/reconfiguration/epoch-transitions.js';
import type { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';

/** Proposes epochs that change only a setting, until `untilMs`: at random times and nodes, sometimes two at once. */
export function proposeSettings(cluster: SimCluster, journal: Journal, intervalMs: number, untilMs: number): void {
  const { world } = cluster;
  const random = world.random.fork('operator');
  let proposals = 0;
  world.repeat(random, intervalMs, untilMs, () => {
    for (let count = random.pick([1, 1, 2]); count > 0; count--) {
      const name = random.pick(cluster.names);
      if (!world.isRunning(name)) continue;
      const { epochs, phase } = cluster.node(name);
      if (epochs === undefined || phase !== 'running') continue;
      const value = String(++proposals);
      journal.note(undefined, () => `${name} proposes epoch ${epochs.current.epoch + 1}, with ${value}`);
      epochs.propose(withSetting(epochs.current, 'simulated', value));
    }
  });
}
