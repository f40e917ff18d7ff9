import { Role } from '@memdb/protocol';
import test from 'ava';
import { KeyRing, type SharedKey } from '../../src/config/key-ring.js';
import { BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { simulateKeyRotations } from '../harness/simulator/scenarios/key-rotations.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS, testKeyRing } from '../harness/support/test-keys.js';

const PEERS: SharedKey = { ...TEST_KEYS.node, role: 'node' };
const APP: SharedKey = { ...TEST_KEYS.client, role: 'client' };
const OPS: SharedKey = { ...TEST_KEYS.admin, role: 'admin' };
const OTHER_SECRET = new Uint8Array(32).fill(9);
const NEW_PEERS: SharedKey = { id: 'new-peers', role: 'node', secret: OTHER_SECRET };

function running(nodes: number, seed: number) {
  const world = new SimWorld(seed);
  const rings = new Map<string, KeyRing>();
  const keysOf = (name: string): KeyRing => rings.set(name, rings.get(name) ?? testKeyRing()).get(name) as KeyRing;
  const cluster = new SimCluster(world, { nodes, keysOf });
  cluster.start();
  cluster.awaitReady();
  /** Replaces the key rings and reloads. The secrets are copied, as they are when the file is read again. */
  const writeKeys = (names: readonly string[], keys: readonly SharedKey[]): void => {
    for (const name of names) {
      keysOf(name).replaceWith(new KeyRing(keys.map((key) => ({ ...key, secret: key.secret.slice() }))));
      cluster.reload(name);
    }
  };
  const pass = (ms: number): void => void world.runUntil(() => false, world.nowMs + ms);
  return { world, cluster, writeKeys, pass };
}

const CHANGES: Readonly<Record<string, (key: SharedKey) => SharedKey[]>> = {
  'is removed': () => [],
  'gets another secret': (key) => [{ ...key, secret: OTHER_SECRET }],
  'gets another role': (key) => [{ ...key, role: key.role === 'admin' ? 'client' : 'admin' }],
};

for (const [what, change] of Object.entries(CHANGES)) {
  test(`when the key of a client or an administrator ${what}, its connection is refused and closed, and others stay`, (t) => {
    for (const [lost, kept] of [
      [APP, OPS],
      [OPS, APP],
    ]) {
      const { world, cluster, writeKeys, pass } = running(1, 1);
      const ports = world.createPorts('client');
      const [loser, keeper] = [lost, kept].map(
        (key) => new BareClient(ports, { host: 'n1', port: SIM_PORT }, key, key === OPS ? Role.admin : Role.client),
      );
      t.true(world.runUntil(() => loser.ready && keeper.ready, world.nowMs + 1000));
      writeKeys(['n1'], [PEERS, kept, ...change(lost)]);
      pass(600);
      let reply: BareReply | undefined;
      loser.set('k', 'v', LEVEL.quorum, (answer) => {
        reply = answer;
      });
      pass(1500);
      t.like(reply?.error, { code: 'shutting-down', outcome: 'not-applied' });
      t.deepEqual([loser.closed, keeper.closed], [true, false]);
      const logged = cluster.ports('n1').telemetry.lines.filter(({ event }) => event === 'key-removed');
      t.deepEqual(
        logged.map(({ fields }) => [fields.key, fields.role]),
        [[lost.id, lost.role]],
      );
    }
  });
}

test('rotating the node key ends no link, between distant zones and while a node is down', async (t) => {
  for (const seed of [1, 2, 3]) t.deepEqual((await simulateKeyRotations({ seed })).broken, []);
});

test('a node whose only authentication key was removed can neither query its peers nor receive their writes', (t) => {
  const { cluster, writeKeys, pass } = running(3, 3);
  const session = new SimSession(cluster);
  writeKeys(['n1', 'n2'], [NEW_PEERS, APP]);
  pass(4000);
  t.is(session.set('n1', 'k', 'v').error, undefined);
  t.is(session.get('n3', 'k').error?.code, 'unavailable');
  pass(1000);
  t.is(cluster.node('n3').store?.keys, 0);
});
