import type { SimCluster } from '../world/sim-cluster.js';

/** `apart`: clients still reach the node, and its peers do not. */
export const LOSSES = ['kill', 'freeze', 'cut', 'apart', 'hung disk'] as const;
export type Loss = (typeof LOSSES)[number];

/** Takes a node away from its peers, and from the machines of `clients`. Returns the function that brings it back. */
export function loseNode(cluster: SimCluster, name: string, loss: Loss, clients: readonly string[]): () => void {
  const { world } = cluster;
  const peers = cluster.names.filter((other) => other !== name);
  const { behaviour } = world.disk(name);
  if (loss === 'kill') cluster.crash(name);
  else if (loss === 'freeze') world.pause(name);
  else if (loss === 'hung disk') behaviour.isHung = true;
  else for (const other of loss === 'cut' ? [...peers, ...clients] : peers) world.cut(name, other);
  return () => {
    behaviour.isHung = false;
    world.heal();
    if (loss === 'kill') cluster.start([name]);
    if (loss === 'freeze') world.resume(name);
  };
}
