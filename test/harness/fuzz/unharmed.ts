import type { SimCluster } from '../simulator/world/sim-cluster.js';

/** Throws if a node has ended, or has closed a peer's link for a request that the peer has forwarded. */
export function checkUnharmed(cluster: SimCluster): void {
  const [problem] = cluster.fatal.values();
  if (problem !== undefined) throw problem;
  for (const name of cluster.names)
    for (const { event, fields } of cluster.ports(name).telemetry.lines)
      if (event === 'session-malformed' && cluster.names.includes(`${fields.remote}`.split(':')[0]))
        throw new Error(`${name} has closed the link of ${fields.remote}: ${fields.reason}`);
}
