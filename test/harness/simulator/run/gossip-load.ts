import { GossipWorld } from '../world/gossip-world.js';

/** Time, per node, until the news of the cluster's start has stopped spreading. */
const SETTLE_MS_PER_NODE = 300;
const MEASURE_MS = 120_000;

/** The messages and bytes that one node sends per second in an idle cluster of `count` nodes. */
export function gossipLoad(count: number): { readonly messages: number; readonly bytes: number } {
  const world = GossipWorld.formed(7, count);
  world.run(world.nowMs + count * SETTLE_MS_PER_NODE);
  const { messages, bytes } = world;
  world.run(world.nowMs + MEASURE_MS);
  const perNode = (sum: number): number => (sum * 1000) / MEASURE_MS / count;
  return { messages: perNode(world.messages - messages), bytes: perNode(world.bytes - bytes) };
}
