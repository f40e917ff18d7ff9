import type { Client } from '@memdb/client';
import test from 'ava';
import type { RequestKind } from '../../src/server/replication-components.js';
import { pass, withClient } from '../client/support/client-stage.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { BareConnections } from '../harness/simulator/actors/connections.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';

type Call = (db: Client, cluster: SimCluster) => Promise<unknown>;

const BARE = new WeakMap<SimCluster, BareConnections>();

/** A plain add at `quorum`, which only older clients make. */
async function addAtQuorum(cluster: SimCluster): Promise<void> {
  const connections = BARE.get(cluster) ?? new BareConnections(cluster.world, 'older');
  BARE.set(cluster, connections);
  while (connections.to('n1') === undefined) await pass(cluster, 1);
  await new Promise<void>((resolve, reject) =>
    connections.to('n1')?.counterAdd('c', LEVEL.quorum, 1n, ({ error }) => (error ? reject(error) : resolve())),
  );
}

/** A call of each kind. The type makes a new kind take part in all of these tests. */
const CALLS: Readonly<Record<RequestKind, Call>> = {
  // A hot key would become serial.
  writes: (db, { world }) => db.set(`k:${Math.round(world.nowMs) % 50}`, 'v'),
  reads: (db) => db.contains('k:plain'),
  batchReads: (db) => db.getMany(['k:plain']),
  counterAdds: (_db, cluster) => addAtQuorum(cluster),
  counterReads: (db) => db.counter('c').get(),
  scans: (db) => Array.fromAsync(db.keys()),
  ranges: (db) => Array.fromAsync(db.range({ prefix: 'k:' })),
  serial: (db) => db.cas('serial', undefined, 'v'),
};

/** Less than the time after which a read is hedged. */
const PROMPT_MS = 50;

function withWarmClient(program: (db: Client, cluster: SimCluster) => Promise<void>): Promise<void> {
  return withClient({ hasOneOrder: true }, async (db, cluster) => {
    for (const call of Object.values(CALLS)) await call(db, cluster);
    await pass(cluster, 200);
    await program(db, cluster);
  });
}

const hasPending = (cluster: SimCluster, name: string, kind: RequestKind): boolean =>
  (cluster.node(name).replication?.requests[kind].pending ?? 0) > 0;

/** Delays all messages between nodes, so that requests are under way for most of the time. */
function delayPeers({ world, names }: SimCluster, ms: number): void {
  for (const from of names) for (const to of names) if (from !== to) world.network.link(from, to).detour(ms);
}

/** Waits until a node coordinates a request of this kind, and returns that node and then its peers. */
async function coordinatorAndPeers(cluster: SimCluster, kind: RequestKind): Promise<string[]> {
  for (;;) {
    const coordinator = cluster.names.find((name) => hasPending(cluster, name, kind));
    if (coordinator !== undefined) return [coordinator, ...cluster.names.filter((name) => name !== coordinator)];
    await pass(cluster, 0.1);
  }
}

for (const [kind, call] of Object.entries(CALLS) as [RequestKind, Call][]) {
  test(`${kind}: a request goes on at once in a new epoch`, (t) =>
    withWarmClient(async (db, cluster) => {
      const { world, names } = cluster;
      const epochs = names.map((name) => cluster.node(name).topology?.epoch);
      const metEpochs = new Set<string>();
      for (const name of names) {
        const requests = cluster.node(name).replication?.requests[kind];
        const onEpoch = requests?.onEpoch.bind(requests);
        if (requests === undefined) continue;
        requests.onEpoch = (topology) => {
          if (requests.pending > 0) metEpochs.add(name);
          onEpoch?.(topology);
        };
      }
      delayPeers(cluster, 5);
      cluster.node('n1').reconfigurer?.submit({ kind: 'weigh', node: 2, weight: 2 }, false);
      let longestMs = 0;
      const isOver = (): boolean =>
        cluster.topology?.pending === undefined &&
        names.every((name, at) => cluster.node(name).topology?.epoch !== epochs[at]);
      const repeat = async (): Promise<void> => {
        for (let beganMs = world.nowMs; !isOver(); beganMs = world.nowMs) {
          await call(db, cluster);
          longestMs = Math.max(longestMs, world.nowMs - beganMs);
        }
      };
      await Promise.all(Array.from({ length: 8 }, (_, at) => pass(cluster, at).then(repeat)));
      t.not(metEpochs.size, 0);
      t.true(longestMs < 4 * PROMPT_MS, `${longestMs} ms`);
    }));

  for (const [peer, isDead] of [1, 2].flatMap((at) => [true, false].map((is) => [at, is] as const)))
    test(`${kind}: a request goes on soon when peer ${peer} of its coordinator ${isDead ? 'dies' : 'freezes'}`, (t) =>
      withWarmClient(async (db, cluster) => {
        const beganMs = cluster.world.nowMs;
        delayPeers(cluster, 2);
        const answer = call(db, cluster);
        const nodes = await coordinatorAndPeers(cluster, kind);
        t.true((cluster.node(nodes[0]).replication?.pending ?? 0) > 0);
        if (isDead) cluster.crash(nodes[peer], { powerLoss: false });
        else cluster.world.pause(nodes[peer]);
        await answer;
        t.true(cluster.world.nowMs - beganMs < (isDead ? 1 : 3) * PROMPT_MS, `${cluster.world.nowMs - beganMs} ms`);
      }));

  test(`${kind}: a request waits for its coordinator's late disk, and no longer`, (t) =>
    withWarmClient(async (db, cluster) => {
      const { world, names } = cluster;
      // With one node away, each quorum needs the coordinator. The peer's disk is quick.
      cluster.crash('n3', { powerLoss: false });
      await pass(cluster, 1000);
      const waitsMs: number[] = [];
      for (const name of names.slice(0, 2)) {
        const { behaviour } = world.disk(name);
        const before = { ...behaviour };
        const { store } = cluster.node(name);
        await pass(cluster, 100);
        const [beganMs, lsn] = [world.nowMs, store?.lastLsn ?? 0];
        behaviour.syncMsMin = behaviour.syncMsMax = 30;
        // A read waits only for records that are not durable yet.
        const writes = [db.set('k:plain', name), db.counter('c').add(1n, { consistency: 'one' })];
        while ((store?.lastLsn ?? 0) === lsn) await pass(cluster, 0.1);
        await pass(cluster, 10);
        Object.assign(behaviour, before);
        await Promise.all([call(db, cluster), call(db, cluster)]);
        waitsMs.push(world.nowMs - beganMs);
        await Promise.all(writes);
      }
      t.true(
        waitsMs.every((ms) => ms >= 30 && ms < 30 + PROMPT_MS),
        `${waitsMs}`,
      );
    }));
}
