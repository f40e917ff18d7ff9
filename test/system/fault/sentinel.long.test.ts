import test from 'ava';
import { RealCluster } from './real-cluster.js';
import { agreedNode, reportWriters, startWriters, untilAllWrite } from './sentinel-writers.js';

test('Redis clients with default settings follow Sentinel to another node when theirs is killed', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, sentinel: true });
  const victim = await agreedNode(cluster);
  const writers = await startWriters(t, cluster);
  await cluster.node(victim).kill();
  await untilAllWrite(writers);
  reportWriters(t, writers);
});
