import { keyHash, Namespace, Opcode, viewOf } from '@memdb/protocol';
import test from 'ava';
import { RecordKind } from '../../src/model/record.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import {
  keysBeside,
  metricSum,
  partitionOf,
  runUntilQuiet,
  storeOf,
  storeOnOneReplica,
  tombstones,
} from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Enough for a few anti-entropy cycles and a purge. */
const PURGED_WITHIN_MS = 30_000;

interface Running {
  readonly cluster: SimCluster;
  readonly world: SimWorld;
  readonly session: SimSession;
}

function running(seed: number, partitions = 16): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3, partitions });
  cluster.start();
  cluster.awaitReady();
  return { cluster, world, session: new SimSession(cluster) };
}

function watermarkAt({ cluster }: Running, name: string, key: string): number {
  return storeOf(cluster, name).partitionVersions.watermarkOf(partitionOf(cluster, key)).counter;
}

/** The replicas of a key; the first one runs its purges. */
function replicasOf({ cluster }: Running, key: string): string[] {
  const members = cluster.node('n1').replication?.sets.choreOrder(partitionOf(cluster, key)) ?? [];
  return [...members].map((member) => cluster.nameOf(member) ?? '');
}

/** Heals the link between two nodes, and waits until each reaches the other. */
function meet({ world, cluster }: Running, one: string, other: string): void {
  const reaches = (from: string, to: string): boolean =>
    cluster.node(from).membership?.reachable(cluster.node(to).number) === true;
  world.heal(one, other);
  if (!world.runUntil(() => reaches(one, other) && reaches(other, one), world.nowMs + 20_000)) {
    throw new Error(`${one} and ${other} do not meet`);
  }
}

function isolate({ world, cluster }: Running, name: string): void {
  for (const other of cluster.names) if (other !== name) world.cut(name, other);
}

test('deleted keys are purged on every node once all hold the deletions, and stay deleted', (t) => {
  const run = running(1);
  const { cluster, session, world } = run;
  for (let index = 0; index < 60; index++) session.set('n1', `key-${index}`, `value-${index}`);
  for (let index = 0; index < 60; index += 2) session.delete('n2', `key-${index}`);
  t.true(tombstones(cluster) > 0);
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  t.is(metricSum(cluster, 'audit_purged_total'), 90);
  for (let index = 0; index < 60; index++) {
    for (const name of cluster.names) {
      t.is(session.get(name, `key-${index}`).value, index % 2 === 0 ? undefined : `value-${index}`);
    }
  }
  // Differing purge watermarks must not make read repair restore the tombstones.
  world.run(world.nowMs + 5000);
  t.is(tombstones(cluster), 0);
  t.deepEqual([...cluster.fatal], []);
});

test('a purged key can be written and deleted again, and new writes get timestamps above all purged tombstones', (t) => {
  const run = running(2);
  const { cluster, session, world } = run;
  session.set('n1', 'k', '1');
  session.delete('n1', 'k');
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  const absent = session.get('n3', 'k');
  t.true(absent.absent);
  t.is(absent.counter, watermarkAt(run, 'n3', 'k'));
  const written = session.set('n3', 'k', '2');
  t.true(written.counter > watermarkAt(run, 'n1', 'k'));
  for (const name of cluster.names) t.is(session.get(name, 'k').value, '2');
});

test('deletions in many partitions are purged again and again, though the replicas purge at different times', (t) => {
  const { cluster, session, world } = running(5, 64);
  for (let round = 1; round <= 3; round++) {
    for (let index = 0; index < 200; index++) session.set('n1', `key-${index}`, 'x');
    for (let index = 0; index < 200; index++) session.delete('n2', `key-${index}`);
    t.true(
      runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS),
      `round ${round}`,
    );
  }
});

test('an unreachable node blocks purging until it returns, and a metric names it', (t) => {
  const run = running(3);
  const { cluster, session, world } = run;
  cluster.crash('n3');
  world.run(world.nowMs + 3000);
  session.set('n1', 'k', 'x');
  session.delete('n1', 'k');
  world.run(world.nowMs + PURGED_WITHIN_MS);
  t.is(storeOf(cluster, 'n1').stats().tombstones, 1);
  const blocked = (member: number): number | undefined =>
    cluster.ports('n1').telemetry.metric('purge_blocked_partitions', { member });
  t.is(blocked(3), 1);
  t.is(blocked(2), 0);
  t.true((cluster.ports('n1').telemetry.metric('purge_oldest_seconds') ?? 0) > 20);
  cluster.start(['n3']);
  cluster.awaitReady();
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  t.is(blocked(3), 0);
});

test('a node that was down during a deletion does not bring the key back', (t) => {
  const { cluster, session, world } = running(4);
  session.set('n1', 'k', 'x', LEVEL.all);
  cluster.crash('n3');
  world.run(world.nowMs + 3000);
  session.delete('n1', 'k');
  // The dead node is a replica of "x": nothing is purged while it cannot be surveyed.
  world.run(world.nowMs + PURGED_WITHIN_MS);
  cluster.start(['n3']);
  cluster.awaitReady();
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  for (const name of cluster.names) t.true(session.get(name, 'k', LEVEL.one).absent);
});

test('purged keys stay deleted after all nodes lose power and replication resends old log records', (t) => {
  for (let seed = 10; seed < 18; seed++) {
    const { cluster, session, world } = running(seed);
    for (let index = 0; index < 40; index++) session.set('n1', `key-${index}`, 'dead');
    for (let index = 0; index < 40; index++) session.delete('n2', `key-${index}`);
    const purgedEnough = (): boolean => tombstones(cluster) < 60;
    t.true(runUntilQuiet(world, purgedEnough, PURGED_WITHIN_MS));
    for (const name of cluster.names) cluster.crash(name, { powerLoss: true });
    cluster.start();
    cluster.awaitReady();
    t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
    for (const name of cluster.names) {
      for (let index = 0; index < 40; index++) {
        t.true(session.get(name, `key-${index}`, LEVEL.one).absent, `seed ${seed}: key-${index} at ${name}`);
      }
    }
    t.deepEqual([...cluster.fatal], []);
  }
});

test('an acknowledged write stays readable when one replica has purged tombstones and the others have not', (t) => {
  const run = running(20);
  const { cluster, session, world } = run;
  session.delete('n1', 'd', LEVEL.all);
  const [key] = keysBeside(cluster, 'd', 'r', 1);
  const [first, second, third] = replicasOf(run, 'd');
  // The first replica purges, and is cut off before it announces that.
  t.true(world.runUntil(() => watermarkAt(run, first, 'd') > 0, world.nowMs + PURGED_WITHIN_MS));
  isolate(run, first);
  for (const other of [second, third]) world.reset(first, other);
  t.is(session.set(third, key, 'r').error, undefined);
  world.run(world.nowMs + 10_000);
  t.is(watermarkAt(run, second, 'd'), 0);
  // It returns with a watermark that no other node has; the third replica is cut off before the first receives r.
  isolate(run, third);
  meet(run, first, second);
  t.is(session.get(first, key).value, 'r');
  world.run(world.nowMs + PURGED_WITHIN_MS);
  for (const name of [first, second]) t.is(session.get(name, key).value, 'r');
  t.is(watermarkAt(run, second, 'd'), 0, 'a floor is not taken over from a peer');
  world.heal();
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  for (const name of cluster.names) t.is(session.get(name, key, LEVEL.one).value, 'r');
});

test('tombstones are never purged past the timestamp of an acknowledged write that one replica still lacks', (t) => {
  for (const lacking of [0, 1, 2]) {
    const run = running(21);
    const { cluster, session, world } = run;
    const deletion = session.delete('n1', 'd', LEVEL.all);
    const [key] = keysBeside(cluster, 'd', 'r', 1);
    const replicas = replicasOf(run, 'd');
    // The write comes just before the purge is due, so that anti-entropy has not repaired it by then.
    const trial = running(21);
    trial.session.delete('n1', 'd', LEVEL.all);
    t.true(trial.world.runUntil(() => watermarkAt(trial, replicas[0], 'd') > 0, world.nowMs + PURGED_WITHIN_MS));
    world.run(trial.world.nowMs - 50);
    for (const name of replicas)
      if (name !== replicas[lacking]) storeOnOneReplica(cluster, name, key, 'r', deletion.counter - 1);
    t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
    for (const name of replicas) t.is(session.get(name, key, LEVEL.one).value, 'r', name);
  }
});

test('purges that find little examine few keys, and many deletions are still purged within seconds', (t) => {
  const world = new SimWorld(9);
  const cluster = new SimCluster(world, { nodes: 1, partitions: 256 });
  cluster.start();
  cluster.awaitReady();
  const keys = 120_000;
  const session = new SimSession(cluster);
  const store = storeOf(cluster, 'n1');
  const append = (kind: number, key: number): void => {
    const bytes = Buffer.from(`key-${key}`);
    world.runUntil(() => store.admission(100, kind) === 'ok', world.nowMs + 1000);
    const hash = keyHash(bytes, viewOf(bytes), 0, bytes.length, store.placement.hashSeed);
    store.lookup(hash, viewOf(bytes), 0, bytes.length);
    store.append(kind, store.found.counter + 1, 1, hash, bytes, 0, bytes.length, bytes, 0, 0, 0);
  };
  for (let key = 0; key < keys; key++) append(RecordKind.value, key);
  const { partitionVersions } = store;
  const survey = partitionVersions.surveyForPurge.bind(partitionVersions);
  let examined = 0;
  partitionVersions.surveyForPurge = (request, bounds) => {
    examined += partitionVersions.keyCountOf(request.partition);
    return survey(request, bounds);
  };
  const startMs = world.nowMs;
  for (let key = 0; key < 3000; key++) {
    session.delete('n1', `key-${key}`);
    world.run(startMs + 4 * key);
  }
  const perSecond = (1000 * examined) / (world.nowMs - startMs);
  t.true(perSecond > 10_000 && perSecond < 25_000, `${perSecond} keys a second`);
  for (let key = 3000; key < keys; key++) append(RecordKind.tombstone, key);
  t.true(world.runUntil(() => partitionVersions.isEmpty, world.nowMs + 4000));
});

test('under steady deletions in all partitions, replicas purge each less often than they may, and keep up', (t) => {
  const { cluster, session, world } = running(10, 256);
  const { partitionVersions } = storeOf(cluster, 'n1');
  const purge = partitionVersions.purge.bind(partitionVersions);
  let purges = 0;
  partitionVersions.purge = (...given) => {
    purges++;
    return purge(...given);
  };
  const startMs = world.nowMs;
  for (let key = 0; key < 2000; key++) {
    session.delete('n1', `key-${key}`);
    world.run(startMs + 4 * key);
  }
  const perSecond = (1000 * purges) / (world.nowMs - startMs);
  t.true(perSecond > 20 && perSecond < 50, `${perSecond} purges a second`);
  t.true(world.runUntil(() => tombstones(cluster) === 0, world.nowMs + 10_000));
});

test('a purge whose survey finds a link down is begun again', (t) => {
  const run = running(1);
  const { cluster, session, world } = run;
  const [first, second] = replicasOf(run, 'key');
  const link = cluster.node(first).membership?.links[cluster.node(second).number] ?? t.fail();
  const ask = link.requests.ask.bind(link.requests);
  let surveys = 0;
  // A link can end between two surveys of one purge.
  link.requests.ask = (opcode, ...rest) => (opcode !== Opcode.purgeSurvey || ++surveys > 1) && ask(opcode, ...rest);
  session.set(first, 'key', 'value');
  session.delete(first, 'key');
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  t.true(surveys > 1);
});

test('promises of a dead proposer over differing plain versions do not hold up purges', (t) => {
  const run = running(1);
  const { cluster, session, world } = run;
  const { key, hash, bytes } = keyWithReplicas(cluster, () => true);
  const [other] = keysBeside(cluster, key, 'other', 1);
  const ballot = { counter: 1000, node: cluster.node('n1').number, generation: 0 };
  const promise = (name: string): void =>
    cluster.node(name).replication?.serial.acceptor.prepare(Namespace.key, hash, bytes, ballot, () => {});
  session.set('n1', key, 'old', LEVEL.all);
  session.set('n1', other, 'v', LEVEL.all);
  promise('n3');
  isolate(run, 'n3');
  t.is(session.set('n1', key, 'new').error, undefined);
  for (const name of ['n1', 'n2']) promise(name);
  for (const name of ['n1', 'n2']) world.reset('n3', name);
  for (const name of ['n1', 'n2']) meet(run, 'n3', name);

  session.delete('n1', other);
  t.true(runUntilQuiet(world, () => tombstones(cluster) === 0, PURGED_WITHIN_MS));
  t.is(session.get('n3', key).value, 'new');
});
