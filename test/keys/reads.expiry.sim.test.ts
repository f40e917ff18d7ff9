import { createClient } from '@memdb/client';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const MINUTE = 60_000;
const LEVELS = ['one', 'quorum', 'all', 'serial'] as const;

/** Five nodes and a client. */
async function connected() {
  const world = new SimWorld(4);
  const cluster = new SimCluster(world, { nodes: 5 });
  cluster.start();
  cluster.awaitReady();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 30_000);
  await settle(db.ready());
  await settle(db.set('plain', 'value', { ttlMs: MINUTE, consistency: 'all' }));
  await settle(db.set('serial', 'value', { ttlMs: MINUTE, consistency: 'serial' }));
  await settle(db.set('stays', 'value', { consistency: 'all' }));
  return { world, cluster, db, settle };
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
