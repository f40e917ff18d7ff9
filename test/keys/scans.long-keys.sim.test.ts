import { createClient } from '@memdb/client';
import { Consistency, Opcode, OutgoingBuffer, STORED_KEY_BYTES_MAX } from '@memdb/protocol';
import test from 'ava';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { writeFrame } from '../harness/support/wire.js';

const CORRELATION = 1_000_000;

/** A cluster with a few keys, and two that exceed the limit for new keys, which older releases could raise. */
function clusterWithLongKeys(seed: number) {
  const world = new SimWorld(seed);
  const options = { nodes: 3, keyBytesMax: STORED_KEY_BYTES_MAX };
  const cluster = new SimCluster(world, options);
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster, 'older');
  const keys = ['a', 'b', 'c', 'l'.repeat(16_385), 'm'.repeat(STORED_KEY_BYTES_MAX)];
  for (const key of keys) setRaw(world, session, key);
  options.keyBytesMax = 4096;
  for (const name of cluster.names) cluster.reload(name);
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 60_000);
  return { cluster, db, settle, keys };
}

function setRaw(world: SimWorld, session: SimSession, key: string): void {
  const body = Buffer.alloc(4 + key.length + 1);
  body.writeUInt8(Consistency.all, 0);
  body.writeUInt16LE(key.length, 2);
  body.write(`${key}v`, 4);
  const out = new OutgoingBuffer();
  writeFrame(out, Opcode.set, 0, CORRELATION, 2000, 0, 0, body);
  let isStored = false;
  session.to('n1').expectRaw(CORRELATION, ({ error }) => {
    if (error !== undefined) throw error;
    isStored = true;
  });
  session.to('n1').sendRaw(out.bytes.slice(0, out.end));
  if (!world.runUntil(() => isStored, world.nowMs + 5000)) throw new Error('the long key was not stored');
}

test('a scan lists stored keys that exceed the key size limit, without dropping a peer connection', async (t) => {
  const { cluster, db, settle, keys } = clusterWithLongKeys(1);
  await settle(db.ready());
  const listed = async (): Promise<string[]> => {
    const found: string[] = [];
    for await (const key of db.keys()) found.push(key);
    return found.sort();
  };
  t.deepEqual(await settle(listed()), keys);
  const lines = cluster.names.flatMap((name) => cluster.ports(name).telemetry.lines);
  t.deepEqual(
    lines.filter(({ level }) => level === 'warn' || level === 'error'),
    [],
  );
});

test('a stored key that exceeds the key size limit can be read and deleted, but not written', async (t) => {
  const { db, settle, keys } = clusterWithLongKeys(2);
  await settle(db.ready());
  for (const key of keys.slice(3)) {
    t.is(await settle(db.get(key)), 'v');
    t.is((await settle(db.quorumGet(key))).value, 'v');
    t.deepEqual(
      (await settle(db.getMany([key]))).map(({ value }) => value),
      ['v'],
    );
    await t.throwsAsync(settle(db.set(key, 'w')), { code: 'key-too-large' });
    await settle(db.delete(key));
    t.false(await settle(db.contains(key)));
  }
  await t.throwsAsync(settle(db.set('x'.repeat(4097), 'w')), { code: 'key-too-large' });
});
