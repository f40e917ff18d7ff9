import type { Client } from '@memdb/client';
import {
  clientOperationId,
  EXPIRES_AT_MS_MAX,
  encodeSerialRequest,
  Namespace,
  Opcode,
  OutgoingBuffer,
  writeCounter,
  writeFrame,
  writeSetManyRequest,
  writeSetRequest,
} from '@memdb/protocol';
import test from 'ava';
import { BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const HOUR = 3_600_000;
/** Latency of each message of the client and of n1, so that an expiry sent as a time to live shifts visibly. */
const DETOUR_MS = 20;

const WRITES: Readonly<Record<string, (db: Client, key: string, expiresAt: Date) => Promise<unknown>>> = {
  set: (db, key, expiresAt) => db.set(key, 'v', { expiresAt }),
  setMany: async (db, key, expiresAt) => {
    const [{ error }] = await db.setMany([[key, 'v']], { expiresAt });
    if (error !== undefined) throw error;
  },
  'serial set': (db, key, expiresAt) => db.set(key, 'v', { expiresAt, consistency: 'serial' }),
  cas: (db, key, expiresAt) => db.cas(key, undefined, 'v', { expiresAt }),
  'set of a serial key': async (db, key, expiresAt) => {
    await db.cas(key, undefined, 'old');
    await db.set(key, 'v', { expiresAt });
  },
};

/** Five nodes, and a client that reaches only n1, which has to forward most keys. */
async function throughOneNode() {
  const world = new SimWorld(6);
  const cluster = new SimCluster(world, { nodes: 5, redis: true });
  cluster.start();
  cluster.awaitReady();
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 30_000);
  const ports = world.createPorts('client');
  world.network.link('client', 'n1').detour(DETOUR_MS);
  for (const name of cluster.names.slice(1)) {
    world.network.link('n1', name).detour(DETOUR_MS);
    world.cut('client', name);
  }
  const db = libraryClient(cluster, ports, {});
  const judge = libraryClient(cluster, world.createPorts('judge'), {});
  const redis = new RedisConnection(ports, 'n1');
  await settle(Promise.all([db.ready(), judge.ready()]));
  await world.play(world.nowMs + 1000);
  const ask = (...words: string[]) => settle(new Promise((done) => redis.send([words], (_, reply) => done(reply))));
  const expiryOf = async (key: string): Promise<number> => Number((await settle(judge.getVersion(key))).expiresAt);
  const nearMs = Math.round(ports.clock.wallMs()) + HOUR;
  return { db, judge, settle, ask, deadlineOf: expiryOf, nearMs };
}

/** Enough keys for n1 to be the first replica of some, a later replica of some, and not a replica of the rest. */
function keysFor(label: string): string[] {
  return Array.from({ length: 8 }, (_, index) => `${label} ${index}`);
}

test('every write stores its expiry to the millisecond, also when it is forwarded', async (t) => {
  const { db, judge, settle, ask, deadlineOf, nearMs } = await throughOneNode();
  for (const deadlineMs of [nearMs, EXPIRES_AT_MS_MAX]) {
    for (const [name, write] of Object.entries(WRITES)) {
      for (const key of keysFor(`${name} ${deadlineMs}`)) {
        await settle(write(db, key, new Date(deadlineMs)));
        t.is(await deadlineOf(key), deadlineMs, key);
      }
    }
    for (const key of keysFor(`redis ${deadlineMs}`)) {
      t.is(await ask('SET', key, 'v', 'PXAT', `${deadlineMs}`), '+OK\r\n');
      t.is(await deadlineOf(key), deadlineMs, key);
      t.false((await settle(judge.explain(key))).isSerial, key);
    }
  }
});

test('a write whose expiry has passed leaves the key absent', async (t) => {
  const { db, settle } = await throughOneNode();
  for (const [name, write] of Object.entries(WRITES)) {
    if (name.startsWith('set') && !name.includes('serial')) await settle(db.set(name, 'old'));
    await settle(write(db, name, new Date(1)));
    t.is(await settle(db.get(name)), undefined, name);
  }
});

test('a node refuses an expiry that is out of range', (t) => {
  const header = { flags: 0, correlation: 1000, deadlineMs: 0, counter: 1, epoch: 0 };
  const key = { bytes: Uint8Array.of(107), view: new DataView(Uint8Array.of(107).buffer), length: 1 };
  const serial = { namespace: Namespace.key, key: key.bytes, ttlMs: 0, expiresAtMs: 1, isRepeated: false };
  const body = encodeSerialRequest(
    { ...serial, id: clientOperationId(1, 1, 1), expected: undefined, value: key.bytes },
    false,
  );
  /** Each writes a frame, and has its expiry at this offset. */
  const frames: [(out: OutgoingBuffer) => void, number][] = [
    [(out) => writeSetRequest(out, { ...header, opcode: Opcode.set }, LEVEL.quorum, key, 'v', 0, 1), 33],
    [(out) => writeSetManyRequest(out, { ...header, opcode: Opcode.setMany }, LEVEL.quorum, [['k', 'v']], 0, 1), 32],
    [(out) => writeFrame(out, { ...header, opcode: Opcode.set }, body), 33],
  ];
  const world = new SimWorld(5);
  const cluster = new SimCluster(world, { nodes: 1 });
  cluster.start();
  cluster.awaitReady();
  const client = new BareClient(world.createPorts('client'), { host: 'n1', port: SIM_PORT });
  world.runUntil(() => client.ready, world.nowMs + 5000);
  for (const [write, at] of frames) {
    for (const deadlineMs of [0, EXPIRES_AT_MS_MAX + 1]) {
      const out = new OutgoingBuffer();
      write(out);
      writeCounter(out.view, at, deadlineMs);
      const replies: BareReply[] = [];
      client.expectRaw(header.correlation, (reply) => replies.push(reply));
      client.sendRaw(out.bytes.slice(0, out.end));
      world.runUntil(() => replies.length > 0, world.nowMs + 5000);
      t.like(replies[0].error, { code: 'bad-request', outcome: 'not-applied' });
    }
  }
});
