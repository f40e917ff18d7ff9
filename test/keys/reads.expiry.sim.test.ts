import { createClient } from '@memdb/client';
import { FEATURES_KNOWN, Feature, FRAME_HEADER_BYTES, Opcode, OutgoingBuffer, RequestOption } from '@memdb/protocol';
import test from 'ava';
import { BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { writeKeyRequest } from '../harness/support/wire.js';

const MINUTE = 60_000;
const LEVELS = ['one', 'quorum', 'all', 'serial'] as const;

/** Five nodes, of which the `older` ones cannot return expiries, and a client. */
async function connected(older: readonly string[] = []) {
  const world = new SimWorld(4);
  const features = new Map(older.map((name) => [name, FEATURES_KNOWN & ~Feature.deadline]));
  const hangUps: string[] = [];
  const cluster = new SimCluster(world, {
    nodes: 5,
    features,
    onLine: (name, { event, fields }) => {
      if (event === 'session-malformed') hangUps.push(`${name}: ${String(fields.reason)}`);
    },
  });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 30_000);
  await settle(db.ready());
  await settle(db.set('plain', 'value', { ttlMs: MINUTE, consistency: 'all' }));
  await settle(db.set('serial', 'value', { ttlMs: MINUTE, consistency: 'serial' }));
  await settle(db.set('stays', 'value', { consistency: 'all' }));
  return { world, cluster, db, settle, hangUps };
}

type Connected = Awaited<ReturnType<typeof connected>>;

/** The client loses all replicas of the key, so that another node has to forward its requests. */
async function cutReplicas({ world, cluster, db, settle }: Connected, key: string) {
  const { owners } = await settle(db.explain(key));
  const asked = cluster.names.filter((name) => owners.some(({ node }) => node === cluster.node(name).number));
  for (const name of asked) world.cut('client', name);
  world.runUntil(() => db.stats.connections === cluster.names.length - owners.length, world.nowMs + 60_000);
  return () => world.heal();
}

test('every read can return the expiry of the value, also when it is forwarded', async (t) => {
  const all = await connected();
  const { world, db, settle } = all;
  const isSoon = ({ value, expiresAt }: { value?: string | undefined; expiresAt?: Date | undefined }, what: string) => {
    t.is(value, 'value', what);
    const left = Number(expiresAt) - world.clock('client').wallMs();
    t.true(left > 0 && left <= MINUTE + 1000, `${what}: ${left} ms`);
  };
  for (const key of ['plain', 'serial']) {
    isSoon(await settle(db.quorumGet(key, { replies: 'all' })), `quorumGet ${key}`);
    isSoon({ ...(await settle(db.explain(key))), value: 'value' }, `explain ${key}`);
    for (const consistency of LEVELS)
      isSoon(await settle(db.getVersion(key, { consistency })), `${key} ${consistency}`);
    const heal = await cutReplicas(all, key);
    isSoon(await settle(db.quorumGet(key)), `forwarded quorumGet ${key}`);
    for (const consistency of LEVELS) {
      isSoon(await settle(db.getVersion(key, { consistency })), `forwarded ${key} ${consistency}`);
    }
    heal();
    world.runUntil(() => db.stats.connections === 5, world.nowMs + 60_000);
  }
  t.is((await settle(db.getVersion('stays'))).expiresAt, undefined);
  t.is((await settle(db.quorumGet('stays'))).expiresAt, undefined);
  const absent = await settle(db.getVersion('absent'));
  t.deepEqual([absent.value, absent.expiresAt], [undefined, undefined]);
});

test('reads succeed with nodes of the oldest release, which are never asked for the expiry time of a value', async (t) => {
  const all = await connected(['n1', 'n2', 'n3', 'n4']);
  const { db, settle, hangUps } = all;
  for (const key of ['plain', 'serial']) {
    const heal = await cutReplicas(all, key);
    t.is((await settle(db.quorumGet(key))).value, 'value');
    for (const consistency of LEVELS) t.is((await settle(db.getVersion(key, { consistency }))).value, 'value');
    heal();
  }
  t.deepEqual(hangUps, []);
  t.deepEqual([...all.cluster.fatal], []);
});

test('a read that asks for the expiry without negotiating that feature is refused, without a disconnect', (t) => {
  const world = new SimWorld(5);
  const cluster = new SimCluster(world, { nodes: 1, features: new Map([['n1', FEATURES_KNOWN & ~Feature.deadline]]) });
  cluster.start();
  cluster.awaitReady();
  const client = new BareClient(world.createPorts('client'), { host: 'n1', port: SIM_PORT });
  const replies: BareReply[] = [];
  const settle = (count: number): boolean => world.runUntil(() => replies.length === count, world.nowMs + 5000);
  t.true(world.runUntil(() => client.ready, world.nowMs + 5000));
  const out = new OutgoingBuffer();
  writeKeyRequest(out, Opcode.get, 1000, 0, 0, 0, LEVEL.quorum, 'key');
  out.view.setUint8(FRAME_HEADER_BYTES + 1, RequestOption.deadline);
  client.expectRaw(1000, (reply) => replies.push(reply));
  client.sendRaw(out.bytes.slice(0, out.end));
  t.true(settle(1));
  t.like(replies[0].error, { code: 'not-supported', outcome: 'not-applied' });
  client.get('key', LEVEL.quorum, (reply) => replies.push(reply));
  t.true(settle(2));
  t.true(replies[1].absent);
});
