import { type Client, MemDbError } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { simulateResets } from '../harness/simulator/scenarios/resets.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const DISKLESS = { nodes: 1, durability: 'none' } as const;

/** A client of a cluster in which `k` is set. `replace` puts an empty cluster in its place. */
async function connected(options: SimClusterOptions) {
  const world = new SimWorld(7);
  const cluster = new SimCluster(world, options);
  cluster.start();
  cluster.awaitReady(cluster.names);
  const db: Client = libraryClient(cluster, world.createPorts('program'), {});
  const settle = <Result>(promise: Promise<Result>) => world.settle(promise, world.nowMs + 60_000);
  const events: string[] = [];
  db.on('reset', () => events.push('reset'));
  db.on('error', ({ code }) => events.push(code));
  await settle(db.set('k', 'v'));
  const replace = (next: SimClusterOptions): void => {
    for (const name of cluster.names) {
      cluster.crash(name);
      world.disk(name).wipe();
    }
    world.runUntil(() => db.stats.connections === 0, world.nowMs + 1000);
    new SimCluster(world, next).start();
  };
  return { world, cluster, db, settle, events, replace };
}

test('a client reconnects to a diskless cluster that restarted empty, and retries no earlier Paxos operation there', async (t) => {
  for (const seed of [1, 2, 3]) t.deepEqual((await simulateResets({ seed })).broken, [], `seed ${seed}`);
});

const PINNED: Record<string, readonly [SimClusterOptions, SimClusterOptions]> = {
  'a cluster with disks, founded anew': [{ nodes: 1 }, { nodes: 1 }],
  'a cluster with disks, replaced by one without': [{ nodes: 1 }, DISKLESS],
  'a cluster without disks, replaced by one with disks': [DISKLESS, { nodes: 1 }],
  'a cluster without disks, replaced by one of another name': [DISKLESS, { ...DISKLESS, name: 'other' }],
  // The first initial member waits for the second, and accepts connections meanwhile.
  'a cluster with disks whose nodes come back empty': [{ nodes: 2 }, { nodes: 2 }],
};

for (const [title, [before, after]] of Object.entries(PINNED)) {
  test(`a client does not switch clusters: ${title}`, async (t) => {
    const { world, db, settle, events, replace } = await connected(before);
    if (after.nodes > 1) {
      world.cut('n1', 'n2');
      world.at(world.nowMs + 1000, () => world.heal());
    }
    replace(after);
    const error = await t.throwsAsync(settle(db.get('k', { timeoutMs: 6000 })), { instanceOf: MemDbError });
    t.regex(error.message, /is of another cluster/);
    t.deepEqual([...new Set(events)], ['wrong-cluster']);
  });
}

test('a client stays with its cluster when a restarted node bootstraps another one of the same name', async (t) => {
  const { world, cluster, db, settle, events } = await connected({ ...DISKLESS, nodes: 3, initialMembers: 1 });
  const { clusterId } = db.topology ?? {};
  cluster.crash('n1');
  for (const name of ['n2', 'n3']) world.cut('n1', name);
  cluster.start(['n1']);
  world.run(world.nowMs + 6000);
  t.is(cluster.node('n1').topology?.nodes.length, 1);
  // Briefly losing all connections does not make it switch either.
  for (let count = 0; count < 20; count++) {
    for (const name of ['n2', 'n3']) world.reset('program', name);
    world.run(world.nowMs + 1100);
  }
  t.is(await settle(db.get('k')), 'v');
  t.is(db.topology?.clusterId, clusterId);
  t.deepEqual([...new Set(events)], ['wrong-cluster']);
});

test('when a cluster restarts empty, a running scan, snapshot and reconfiguration fail, but unsent calls continue', async (t) => {
  const { db, settle, replace } = await connected(DISKLESS);
  await settle(db.setMany(Array.from({ length: 100 }, (_, index) => [`${index}`.padEnd(500), ''] as const)));
  const timeoutMs = 10_000;
  const scan = db.keys({ timeoutMs });
  await settle(scan.next());
  const snapshot = await settle(db.openSnapshot(1, { timeoutMs }));
  replace(DISKLESS);
  const rest = async (): Promise<void> => {
    while ((await scan.next()).done !== true);
  };
  const ended = [rest(), snapshot.close(), db.admin.change({ kind: 'remove', node: 1 }, { timeoutMs })];
  const unsent = [db.set('a', '1', { timeoutMs }), db.cas('k', undefined, 'w', { timeoutMs })];
  const results = await settle(Promise.allSettled([...ended, ...unsent]));
  t.deepEqual(
    results.map((result) => (result.status === 'rejected' ? result.reason.code : result.value)),
    ['connection-lost', 'connection-lost', 'connection-lost', undefined, true],
  );
});
