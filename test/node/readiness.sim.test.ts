import test from 'ava';
import { isCutOffMember, reachesMajority, readinessProblem } from '../../src/node/readiness.js';
import { running as cliOn } from '../cli/simulated-cli.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { SimZones } from '../harness/simulator/world/sim-zones.js';

function running(options: SimClusterOptions, seed = 1) {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, options);
  cluster.start();
  cluster.awaitReady();
  const problemOf = (name: string): string => readinessProblem(cluster.node(name)) ?? 'ready';
  const becomes = (name: string, state: RegExp, withinMs = 5000): boolean =>
    world.runUntil(() => state.test(problemOf(name)), world.nowMs + withinMs);
  return { world, cluster, problemOf, becomes };
}

test('a node is not ready while it reaches no majority, and still counts as serving for READONLY clients', (t) => {
  const { world, cluster, problemOf, becomes } = running({ nodes: 3 });
  t.deepEqual(cluster.names.map(problemOf), ['ready', 'ready', 'ready']);
  world.cut('n1', 'n2');
  t.false(becomes('n1', /cannot be reached/), 'with two of three');
  world.cut('n1', 'n3');
  t.true(becomes('n1', /^node 2 .*, node 3 .* cannot be reached, and without a majority/));
  t.is(cluster.ports('n1').telemetry.metric('ready'), 0);
  t.is(cluster.node('n1').notReadyReason(), undefined);
  t.is(problemOf('n2'), 'ready');
  world.heal();
  t.true(becomes('n1', /^ready$/));
});

test('a restarted node is ready only when it has the writes that it missed, though more keep coming', (t) => {
  // With this seed, as with most, the peer's first status arrives before the backlog has clogged the link.
  const { world, cluster, problemOf, becomes } = running({ nodes: 3 }, 2);
  const session = new SimSession(cluster);
  cluster.shutDown('n3');
  for (let index = 0; index < 100; index++) session.set('n1', `missed-${index}`, 'x'.repeat(10_000));
  const endLsn = cluster.node('n1').store?.lastLsn ?? 0;
  world.network.link('n1', 'n3').clog(200);
  cluster.start(['n3']);
  t.true(becomes('n3', /^the node is catching up: node 1 has up to \d+ records for it$/));
  world.run(world.nowMs + 2100);
  world.cut('n3', 'n1', { oneWay: true });
  t.false(becomes('n3', /^ready$/, 3000), 'a peer that falls silent is still awaited');
  world.heal('n3', 'n1');
  for (let index = 0; index < 500 && problemOf('n3') !== 'ready'; index++) {
    session.set('n1', 'later', `${index}`);
    world.run(world.nowMs + 20);
  }
  t.is(problemOf('n3'), 'ready');
  t.true((cluster.node('n1').replication?.streams[3]?.acknowledgedLsn ?? 0) >= endLsn);
});

test('a restarted node does not wait for a peer that is down, and stays ready when that comes back', (t) => {
  const { cluster, becomes } = running({ nodes: 3 });
  cluster.crash('n2');
  cluster.crash('n3');
  cluster.start(['n3']);
  t.true(becomes('n3', /^ready$/));
  cluster.start(['n2']);
  t.false(becomes('n3', /^(?!ready)/));
  t.true(becomes('n2', /^ready$/));
});

for (const fault of ['cut off', 'frozen'])
  test(`a node that was ${fault} is ready only when it has the writes that it missed`, (t) => {
    const { world, cluster, becomes } = running({ nodes: 3 });
    const session = new SimSession(cluster);
    world.run(world.nowMs + 1500);
    if (fault === 'frozen') world.pause('n3');
    else for (const name of ['n1', 'n2']) world.cut('n3', name);
    world.run(world.nowMs + 8000);
    for (let index = 0; index < 50; index++) session.set('n1', `missed-${index}`, 'x'.repeat(10_000));
    world.heal();
    for (const name of ['n1', 'n2']) world.network.link(name, 'n3').clog(200);
    world.resume('n3');
    t.true(becomes('n3', /catching up/));
    t.true(becomes('n3', /^ready$/, 15_000));
    t.is(cluster.node('n3').store?.stats().keys, 50);
  });

test('without most voters, nodes that have a majority of every partition stay ready and take messages', async (t) => {
  const { world, cluster, memdb } = cliOn({ nodes: 4, redis: true, sentinel: true }, false, new SimZones([1, 1, 1]));
  t.regex(
    (await memdb('status')).text,
    /zone "a" has 2 of the 4 servers.* all keys serve on.*a: node 1, 4;.* survives its loss/s,
  );
  const publisher = libraryClient(cluster, world.createPorts('publisher', true), {});
  for (const name of ['n1', 'n4']) cluster.crash(name);
  const isUnready = (): boolean => ['n2', 'n3'].some((name) => readinessProblem(cluster.node(name)) !== undefined);
  t.false(world.runUntil(isUnready, world.nowMs + 8000));
  await t.notThrowsAsync(
    world.settle(
      publisher.relayMessage({ channel: Buffer.from('news'), payload: Buffer.from('text'), isSharded: false }),
      world.nowMs + 10_000,
    ),
  );
  t.true(reachesMajority(cluster.node('n2')) && !isCutOffMember(cluster.node('n2'), 3));
  cluster.crash('n3');
  t.true(
    world.runUntil(() => /without a majority/.test(`${readinessProblem(cluster.node('n2'))}`), world.nowMs + 3000),
  );
});

test('a zone with most voters that is cut off from the majority of every key is not ready, and takes no messages', async (t) => {
  const zones = new SimZones([1, 1, 1]);
  zones.zoneOf = (name) => ({ n2: 'b', n3: 'c' })[name] ?? 'a';
  const { world, cluster } = cliOn({ nodes: 5 }, false, zones);
  const ready = (): string[] => cluster.names.filter((name) => readinessProblem(cluster.node(name)) === undefined);
  for (const name of ['n1', 'n4', 'n5']) for (const other of ['n2', 'n3']) world.cut(name, other);
  world.run(world.nowMs + 8000);
  t.deepEqual(ready(), ['n2', 'n3']);
  t.regex(`${readinessProblem(cluster.node('n1'))}`, /node 2 .* node 3 .* no key has a majority/);
  const publisher = libraryClient(cluster, world.createPorts('publisher', true), {});
  for (const name of ['n2', 'n3']) world.cut('publisher', name);
  const message = { channel: Buffer.from('news'), payload: Buffer.from('text'), isSharded: false };
  await t.throwsAsync(world.settle(publisher.relayMessage(message), world.nowMs + 10_000), { code: 'unavailable' });
  world.heal();
  t.true(world.runUntil(() => ready().length === 5, world.nowMs + 15_000));
});
