import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { simulateServers } from '../harness/simulator/scenarios/servers.js';
import type { SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimServers } from '../harness/simulator/world/sim-servers.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const MiB = 2 ** 20;

function running(processes: readonly number[], options: Partial<SimClusterOptions> = {}) {
  const world = new SimWorld(1);
  const servers = new SimServers(world, processes, options);
  const { cluster } = servers;
  const settle = (): void => {
    if (!servers.settle()) throw new Error(`not settled\n${cluster.log()}`);
  };
  settle();
  const resize = (count: number): void => {
    for (const name of servers.running(0)) cluster.shutDown(name);
    servers.processes[0] = count;
    settle();
  };
  return { world, servers, cluster, resize, session: new SimSession(cluster) };
}

test('all invariants hold while servers gain or lose processes, die and are replaced', (t) => {
  t.deepEqual(simulateServers({ seed: 3 }).broken, [], 'npm run sim -- --workload servers --seed 3');
});

test('the processes of a server join in one reconfiguration, however far apart they start', (t) => {
  const { world, servers, cluster } = running([1]);
  servers.processes[0] = 3;
  cluster.start(['n2']);
  world.run(world.nowMs + 10_000);
  t.is(cluster.topology?.epoch, 1);
  cluster.start(['n3']);
  t.true(servers.settle());
  t.is(cluster.topology?.epoch, 4, 'connecting, pending, committed');
});

test('a process eventually joins alone if the other processes of its server never ask to join', (t) => {
  const { world, servers, cluster } = running([1]);
  servers.processes[0] = 3;
  cluster.start(['n2']);
  t.true(world.runUntil(() => cluster.node('n2').notReadyReason() === undefined, world.nowMs + 60_000));
});

test('a server with a wrong clock has one vote in the majority clock, however many processes it runs', (t) => {
  const { world, servers, session } = running([4, 1, 1]);
  session.set('n2', 'k', 'v', LEVEL.quorum, 3_600_000);
  for (const name of servers.namesOf(0)) world.jumpWallClock(name, 7_200_000);
  world.run(world.nowMs + 5000);
  for (const name of [...servers.namesOf(0), 'n2']) t.is(session.get(name, 'k').value, 'v', name);
});

test('max_entries limits all processes of a server together, also after their number changes', (t) => {
  const { world, session, resize } = running([1], { entriesMax: 240 });
  let next = 0;
  /** How many of `count` new keys are accepted. */
  const taken = (count: number): number =>
    Array.from({ length: count }, () => session.set('n1', `k${next++}`, 'v')).filter(({ error }) => !error).length;
  t.is(taken(120), 120);
  resize(4);
  world.run(world.nowMs + 5000);
  t.is(taken(400), 120);
  resize(2);
  t.is(taken(20), 0);
  t.is(session.get('n1', 'k0').value, 'v');
});

test('adding processes to a server evicts no keys while the server is within max_entries', (t) => {
  const { world, session, resize } = running([1], { entriesMax: 400, eviction: 'lru', dropMs: () => 500 });
  const keys = Array.from({ length: 200 }, (_, index) => `k${index}`);
  for (const key of keys) session.set('n1', key, 'v');
  resize(4);
  world.run(world.nowMs + 5000);
  t.is(keys.filter((key) => session.contains('n1', key)).length, keys.length);
});

test('max_memory limits all processes of a server together, and adding one causes no refusal or eviction', (t) => {
  for (const eviction of ['reject', 'lru'] as const) {
    const total = 192 * MiB;
    const { world, servers, cluster, session } = running([1], { memoryBytesMax: total, eviction });
    const large = 'v'.repeat(200_000);
    const keys = Array.from({ length: 480 }, (_, index) => `k${index}`);
    for (const key of keys) session.set('n1', key, large);
    cluster.shutDown('n1');
    servers.processes[0] = 3;
    const bounds = (): number[] =>
      servers.running(0).map((name) => cluster.node(name).store?.bounds.memoryBytesMax ?? 0);
    const isShared = (): boolean => servers.isSettled() && bounds().reduce((sum, bytes) => sum + bytes) <= total * 1.05;
    const refusals = new Set<string>();
    for (let step = 0; !isShared() && step < 1000; step++) {
      world.run(world.nowMs + 100);
      refusals.add(session.set('n1', `small${step}`, 'v').error?.code ?? '');
    }
    t.true(isShared(), `${eviction}: ${bounds()}`);
    t.false(refusals.has('memory-full'), eviction);
    t.true(
      keys.every((key) => session.contains('n1', key)),
      eviction,
    );
  }
});
