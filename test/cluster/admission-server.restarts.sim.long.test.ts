import { MemDbError } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { simulateStarts } from '../harness/simulator/scenarios/starts.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

interface Running {
  readonly cluster: SimCluster;
  readonly world: SimWorld;
  readonly session: SimSession;
}

/** Three initial members, and a spare fourth machine. */
function running(seed: number, nodes = 4): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes, initialMembers: 3 });
  const initialMembers = ['n1', 'n2', 'n3'];
  cluster.start(initialMembers);
  cluster.awaitReady(initialMembers);
  return { cluster, world, session: new SimSession(cluster) };
}

function write({ session, world }: Running, from: number, count: number): void {
  for (let index = from; index < from + count; index++) session.set('n2', `key-${index}`, `value-${index}`, LEVEL.all);
  // The next probes spread each node's last synced LSN.
  world.run(world.nowMs + 3000);
}

/** Asserts that the node ends with this message. */
function assertRefused(t: ExecutionContext, { cluster, world }: Running, name: string, sentence: RegExp): void {
  t.true(
    world.runUntil(() => cluster.fatal.has(name), world.nowMs + 10_000),
    cluster.log(),
  );
  const error = cluster.fatal.get(name);
  t.true(error instanceof MemDbError && error.code === 'duplicate-node', error?.stack);
  t.regex(error?.message ?? '', sentence);
  cluster.fatal.delete(name);
}

/** Asserts that these nodes are unaffected: running, alive to each other, and accepting writes. */
function assertUnaffected(t: ExecutionContext, run: Running, names: readonly string[], key: string): void {
  const { cluster, world, session } = run;
  world.run(world.nowMs + 5000);
  t.deepEqual([...cluster.fatal], []);
  for (const name of names) {
    t.true(world.isRunning(name));
    t.is(cluster.node(name).notReadyReason(), undefined);
    const { swim } = cluster.node(name).membership ?? {};
    for (const other of names) {
      const held = swim?.others.get(cluster.node(other).uuid);
      if (other !== name) t.is(held?.claim.state, 'alive', `${name} of ${other}`);
      if (other !== name) t.is(held?.generation, cluster.node(other).generation);
    }
    // A restarted node's Lamport clock is ahead, so the others must first extend their clock lease.
    if (session.set(name, key, 'first').error !== undefined) world.run(world.nowMs + 100);
    const level = names.length === 3 ? LEVEL.all : LEVEL.quorum;
    t.is(session.set(name, key, `by ${name}`, level).error, undefined);
  }
}

test('a node refuses to start from a stale copy of its data directory that was restored after a crash', (t) => {
  for (const seed of [1, 2, 3]) {
    const run = running(seed);
    const { cluster, world } = run;
    write(run, 0, 20);
    const copy = world.disk('n1').backup();
    write(run, 20, 20);
    cluster.crash('n1', { powerLoss: false });
    world.disk('n1').restore(copy);
    cluster.start(['n1']);
    assertRefused(t, run, 'n1', /ends at LSN \d+, and it had LSN \d+ on its disk before.*empty the data directory/);
    assertUnaffected(t, run, ['n2', 'n3'], 'after');
  }
});

test('a node with a restored stale data directory is refused even if all other nodes have restarted since', (t) => {
  const run = running(4);
  const { cluster, world } = run;
  const copy = world.disk('n1').backup();
  write(run, 0, 200);
  for (const name of ['n1', 'n2', 'n3']) cluster.crash(name);
  world.disk('n1').restore(copy);
  cluster.start(['n1', 'n2', 'n3']);
  assertRefused(t, run, 'n1', /was restored from a copy/);
});

test('a clone of a running node exits with an error message, and the cluster is unaffected', (t) => {
  for (const seed of [5, 6, 7]) {
    const run = running(seed);
    const { cluster, world } = run;
    write(run, 0, 5);
    world.disk('n4').restore(world.disk('n1').backup());
    cluster.start(['n4']);
    assertRefused(t, run, 'n4', /Another process (runs|was started).*Stop .*empty (the )?data directory/s);
    assertUnaffected(t, run, ['n1', 'n2', 'n3'], 'after');
  }
});

test('two copies of one directory with the same restart count never both serve', (t) => {
  for (const seed of [8, 9, 10]) {
    const run = running(seed);
    const { cluster, world } = run;
    cluster.crash('n1', { powerLoss: false });
    world.disk('n4').restore(world.disk('n1').backup());
    cluster.start(['n4']);
    world.run(world.nowMs + world.random.below(2000));
    cluster.start(['n1']);
    const both = (): boolean =>
      ['n1', 'n4'].every((name) => world.isRunning(name) && cluster.node(name).notReadyReason() === undefined);
    t.false(world.runUntil(both, world.nowMs + 10_000));
    t.true(cluster.fatal.size >= 1);
    for (const [, error] of cluster.fatal) t.true(error instanceof MemDbError, error.stack);
  }
});

test('a paused node exits when it resumes, if a clone of it was started meanwhile', (t) => {
  const run = running(11);
  const { cluster, world } = run;
  world.pause('n1');
  world.run(world.nowMs + 4000);
  world.disk('n4').restore(world.disk('n1').backup());
  cluster.start(['n4']);
  t.true(
    world.runUntil(() => cluster.node('n4').notReadyReason() === undefined, world.nowMs + 20_000),
    cluster.log(),
  );
  world.resume('n1');
  assertRefused(t, run, 'n1', /started/);
  assertUnaffected(t, run, ['n4', 'n2', 'n3'], 'after');
});

test('a node that advertises the address of a live node exits, and the cluster is unaffected', (t) => {
  const run = running(12);
  const { cluster } = run;
  cluster.crash('n3', { powerLoss: false });
  cluster.start(['n3'], 'n3', 'n2');
  assertRefused(t, run, 'n3', /has the address n2:10000, and is alive.*node\.advertise/);
  assertUnaffected(t, run, ['n1', 'n2'], 'after');
});

test('an address is free for another node once the one that had it is gone', (t) => {
  const run = running(13);
  const { cluster, world } = run;
  cluster.crash('n2', { powerLoss: false });
  cluster.crash('n3', { powerLoss: false });
  world.run(world.nowMs + 1000);
  cluster.start(['n3'], 'n2');
  t.true(
    world.runUntil(() => cluster.node('n3').notReadyReason() === undefined, world.nowMs + 20_000),
    cluster.log(),
  );
  cluster.start(['n2'], 'n3');
  cluster.awaitReady(['n1', 'n2', 'n3']);
});

test('a starting node serves nothing until a majority confirms that its data directory is not a stale copy', (t) => {
  const run = running(14);
  const { cluster, world, session } = run;
  session.set('n1', 'k', 'v');
  for (const name of ['n1', 'n2', 'n3']) cluster.crash(name, { powerLoss: false });
  cluster.start(['n1']);
  world.run(world.nowMs + 5000);
  t.regex(
    cluster.node('n1').notReadyReason() ?? '',
    /1 more of the members that decide \(3\) to confirm .* new addresses, cluster\.seeds/,
  );
  const { error } = session.get('n1', 'k', LEVEL.one);
  t.is(error?.code, 'not-founded');
  // The cluster and its data exist, so the error must not say that it has yet to be formed.
  t.regex(error?.message ?? '', /too few other nodes of its cluster are running/);
  cluster.start(['n2']);
  cluster.awaitReady(['n1', 'n2']);
  t.is(session.get('n1', 'k').value, 'v');
});

test('under random restarts, original nodes keep serving, and nodes on cloned directories exit without serving', (t) => {
  for (let seed = 1; seed <= 3; seed++) {
    t.deepEqual(simulateStarts({ seed }).broken, [], `npm run sim -- --workload starts --seed ${seed}`);
  }
});

test('a starting node with a duplicate address does not make the owner of that address exit (seed 1340000000)', (t) => {
  t.deepEqual(simulateStarts({ seed: 1340000000 }).broken, [], 'npm run sim -- --workload starts --seed 1340000000');
});
