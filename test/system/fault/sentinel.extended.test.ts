import test, { type ExecutionContext } from 'ava';
import { hold } from './events.js';
import { can } from './machine.js';
import { RealCluster } from './real-cluster.js';
import { agreedNode, namedNode, reportWriters, startWriters, untilAllWrite } from './sentinel-writers.js';
import { TestNetwork } from './test-network.js';

async function untilAnotherIsNamed(t: ExecutionContext, cluster: RealCluster, victim: number): Promise<void> {
  const beganMs = performance.now();
  for (const at of [0, 1, 2].filter((index) => index !== victim))
    while ([victim, -1].includes(await namedNode(cluster, at))) await hold(20);
  t.log(`the sentinels name another node after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
}

test.serial('Redis clients follow Sentinel away from a node that is killed, and back to it', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, sentinel: true });
  const victim = await agreedNode(cluster);
  const writers = await startWriters(t, cluster);
  await cluster.node(victim).kill();
  await untilAnotherIsNamed(t, cluster, victim);
  await untilAllWrite(writers);
  await cluster.node(victim).start();
  t.is(await agreedNode(cluster), victim);
  await untilAllWrite(writers);
  reportWriters(t, writers);
});

test.serial('Redis clients follow Sentinel away from a node that is cut off from the others', async (t) => {
  if (!can(t, 'namespaces')) return;
  const network = new TestNetwork(t, 3);
  const place = (node: number): object => ({ host: network.addressOf(node), through: network.through(node) });
  const cluster = await RealCluster.start(t, { nodes: 3, sentinel: true, place });
  const victim = await agreedNode(cluster);
  const writers = await startWriters(t, cluster);
  for (const other of [0, 1, 2]) if (other !== victim) network.between('cut', victim, other);
  await untilAnotherIsNamed(t, cluster, victim);
  await untilAllWrite(writers);
  reportWriters(t, writers);
});

test.serial('Redis clients with a socket timeout follow Sentinel away from a frozen node', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, sentinel: true });
  const victim = await agreedNode(cluster);
  const writers = await startWriters(t, cluster, 3000);
  cluster.node(victim).program.signal('SIGSTOP');
  await untilAnotherIsNamed(t, cluster, victim);
  await untilAllWrite(writers);
  reportWriters(t, writers);
});

test.serial('a rolling restart fails no command of ioredis, which resends, and counts none twice', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, sentinel: true });
  await agreedNode(cluster);
  const writers = await startWriters(t, cluster);
  for (const node of [...cluster.nodes, ...cluster.nodes]) {
    node.program.signal('SIGTERM');
    t.is((await node.program.ended).code, 0);
    await node.start();
    await agreedNode(cluster);
    await untilAllWrite(writers);
  }
  reportWriters(t, writers);
  const [{ errors, counts }] = writers;
  t.deepEqual(errors, []);
  t.is(counts[counts.length - 1] - counts[0], counts.length - 1);
});
