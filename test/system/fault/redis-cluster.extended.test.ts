import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import test, { type ExecutionContext } from 'ava';
import { Redis } from 'ioredis';
import { parseAddress } from '../../../src/ports/address.js';
import { clusterCli, startClusterWriters } from './cluster-writers.js';
import { hold } from './events.js';
import { RealCluster } from './real-cluster.js';
import { reportWriters, untilAllWrite } from './sentinel-writers.js';

const passwordOf = (cluster: RealCluster): string => new URL(cluster.redisUrl(0)).password;

/** The index of the node that the map names as the master, once each map has all three. */
async function masterOf(cluster: RealCluster): Promise<number> {
  let master = -1;
  for (const address of cluster.clusterAddresses) {
    const redis = new Redis(`redis://${address}`, { password: passwordOf(cluster) });
    const listed = async () => ((await redis.cluster('SLOTS').catch(() => [[]]))[0] as unknown[][]).slice(2);
    while ((await listed()).length < 3) await hold(20);
    master = cluster.clusterAddresses.indexOf((await listed())[0].slice(0, 2).join(':'));
    redis.disconnect();
  }
  return master;
}

/** Leads each connection to the first address that takes it. */
async function startBalancer(t: ExecutionContext, addresses: string[]): Promise<string> {
  const lead = (client: Socket, at: number): void => {
    if (at === addresses.length) return void client.destroy();
    const node = connect(parseAddress(addresses[at]));
    node.once('error', () => lead(client, at + 1));
    node.once('connect', () => {
      node.removeAllListeners('error').on('error', () => {});
      node.on('close', () => client.end());
      client
        .on('close', () => node.destroy())
        .pipe(node)
        .pipe(client);
    });
  };
  const server = createServer((client) =>
    lead(
      client.on('error', () => {}),
      0,
    ),
  ).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.serial('clients of Redis Cluster go on when the master of their map is killed, twice', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, redisCluster: '' });
  const first = await masterOf(cluster);
  const addresses = [0, 1, 2].map((at) => cluster.clusterAddresses[(first + at) % 3]);
  const writers = await startClusterWriters(t, addresses, passwordOf(cluster));
  // The map names the proposer, so the master need not be the same after its return.
  for (let kills = 0, victim = first; kills < 2; kills++) {
    await cluster.node(victim).kill();
    await untilAllWrite(writers);
    await cluster.node(victim).start();
    victim = await masterOf(cluster);
    await untilAllWrite(writers);
  }
  reportWriters(t, writers);
});

test.serial('clients of Redis Cluster with timeouts go on when the master of their map freezes', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3, redisCluster: '' });
  const master = await masterOf(cluster);
  const writers = await startClusterWriters(t, cluster.clusterAddresses, passwordOf(cluster));
  cluster.node(master).program.signal('SIGSTOP');
  await untilAllWrite(writers);
  reportWriters(t, writers);
});

test.serial('clients of Redis Cluster behind a load balancer go on when their node is killed', async (t) => {
  const targets: string[] = [];
  const balancer = await startBalancer(t, targets);
  const cluster = await RealCluster.start(t, { nodes: 3, redisCluster: `cluster_advertise = "${balancer}"\n` });
  targets.push(...cluster.clusterAddresses);
  const writers = await startClusterWriters(t, [balancer], passwordOf(cluster));
  await cluster.node(0).kill();
  await untilAllWrite(writers);
  reportWriters(t, writers);
});

test.serial(
  'clients of Redis Cluster go on through a rolling restart, and its tool finds the map in order',
  async (t) => {
    const cluster = await RealCluster.start(t, { nodes: 3, redisCluster: '' });
    await masterOf(cluster);
    const writers = await startClusterWriters(t, cluster.clusterAddresses, passwordOf(cluster));
    for (const node of cluster.nodes) {
      node.program.signal('SIGTERM');
      t.is((await node.program.ended).code, 0);
      await node.start();
      await masterOf(cluster);
      await untilAllWrite(writers);
    }
    reportWriters(t, writers);
    const cli = clusterCli(t);
    if (cli === undefined) return;
    const words = ['--no-auth-warning', '-a', passwordOf(cluster), '--cluster', 'check', cluster.clusterAddresses[0]];
    t.regex(execFileSync(cli, words, { encoding: 'utf8' }), /All nodes agree.*All 16384 slots covered/s);
  },
);
