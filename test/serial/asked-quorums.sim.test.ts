import type { Client, OperationOptions } from '@memdb/client';
import { Namespace } from '@memdb/protocol';
import test from 'ava';
import { clientOn, failureOf, pass, withClient } from '../client/support/client-stage.js';
import { addPlainly } from '../counters/plain-add.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { type Pending, SerialStage } from '../harness/simulator/world/serial-stage.js';

type Call = (db: Client, key: string, limits: OperationOptions) => Promise<unknown>;

const ALL = { consistency: 'all' } as const;
const answersOf = async (result: ReturnType<Client['quorumGet']>): Promise<string> => {
  const { value, responses } = await result;
  return `${value} from ${responses.filter(({ error }) => error === undefined).length}`;
};
const firstOf = async (results: Promise<{ value: unknown; error: unknown }[]>): Promise<unknown> => {
  const [{ value, error }] = await results;
  if (error !== undefined) throw error;
  return value;
};

/** Each call, with the fewest of three replicas that it needs. */
const CALLS: Readonly<Record<string, readonly [number, Call]>> = {
  "replies: 'all'": [3, (db, key, limits) => answersOf(db.quorumGet(key, { replies: 'all', ...limits }))],
  'replies: 3': [3, (db, key, limits) => answersOf(db.quorumGet(key, { replies: 3, ...limits }))],
  'replies: 7': [3, (db, key, limits) => answersOf(db.quorumGet(key, { replies: 7, ...limits }))],
  'replies: 2': [2, async (db, key, limits) => (await db.quorumGet(key, { replies: 2, ...limits })).value],
  'replies: 1': [1, async (db, key, limits) => (await db.quorumGet(key, { replies: 1, ...limits })).value],
  get: [3, (db, key, limits) => db.get(key, { ...ALL, ...limits })],
  getVersion: [3, async (db, key, limits) => (await db.getVersion(key, { ...ALL, ...limits })).expiresAt !== undefined],
  contains: [3, (db, key, limits) => db.contains(key, { ...ALL, ...limits })],
  getMany: [3, (db, key, limits) => firstOf(db.getMany([key], { ...ALL, ...limits }))],
  'counter.get': [3, (db, key, limits) => db.counter(key, ALL).get(limits)],
  'counter.delete': [3, (db, key, limits) => db.counter(key, ALL).delete(limits)],
  set: [3, (db, key, limits) => db.set(key, 'Byron', { ...ALL, ...limits })],
  setMany: [3, (db, key, limits) => firstOf(db.setMany([[key, 'Byron']], { ...ALL, ...limits }))],
  delete: [3, (db, key, limits) => db.delete(key, { ...ALL, ...limits })],
};

for (const nodes of [3, 5])
  for (const alive of nodes === 3 ? [3, 2, 1] : [3])
    test(`each call ends alike on a plain and on a serial key, with ${alive} replicas among ${nodes} nodes`, (t) =>
      withClient({ nodes }, async (db, cluster) => {
        const lifetime = { ttlMs: 3_600_000 };
        await db.set('plain', 'Ada', { ...ALL, ...lifetime });
        await db.cas('serial', undefined, 'Ada', lifetime);
        await addPlainly(db.counter('plain'), 2n, 'all');
        await db.counter('serial', { consistency: 'serial' }).add(2n);
        await pass(cluster, 500);
        for (const name of cluster.names.slice(0, 3 - alive)) cluster.crash(name);
        await pass(cluster, 3000);
        for (const [name, [needed, call]] of Object.entries(CALLS)) {
          const endOf = (key: string): Promise<string> =>
            call(db, key, { timeoutMs: 500 }).then(
              (result) => `ok: ${result}`,
              ({ code, outcome }) => `${code} ${outcome}`,
            );
          const plain = await endOf('plain');
          t.regex(plain, needed <= alive ? /^ok/ : /^unavailable not-applied$/, name);
          t.is(await endOf('serial'), plain, name);
        }
        t.is(await db.get('serial', { consistency: 'one' }), alive === 3 ? undefined : 'Ada');
      }));

test("a write at 'all' that only a majority has is unknown, and delays no other client's write", (t) =>
  withClient({}, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    await db.cas('k', undefined, 'first');
    const { owners } = await db.explain('k');
    const last = cluster.nameOf(owners[2].node) as string;
    for (const name of cluster.names) if (name !== last) cluster.world.cut(name, last);
    const write = failureOf(db.set('k', 'second', { ...ALL, timeoutMs: 300 }));
    await pass(cluster, 20);
    const beganMs = cluster.world.nowMs;
    t.true(await other.cas('k', 'second', 'third'));
    t.true(cluster.world.nowMs - beganMs < 100);
    t.regex(await write, /^\S+ unknown/);
    await other.close();
  }));

test("a write at 'all' waits until the last replica has it", (t) => {
  const stage = new SerialStage(1);
  const [first, second, third] = stage.replicas;
  stage.swap(first, undefined, 'old');
  // The second node passes its write on to the proposer.
  for (const name of [first, second]) {
    const release = stage.stall(first, third);
    const pending: Pending = { reply: undefined };
    stage.session.to(name).set(stage.key.key, name, LEVEL.all, (reply) => Object.assign(pending, { reply }), 5000);
    stage.wait(1000);
    t.is(pending.reply, undefined);
    release();
    t.is(stage.replyTo(pending).error, undefined);
    t.is(Buffer.from(stage.stateAt(third).value).toString(), name);
  }
});

test("a write at 'all' keeps its consistency when the replicas refuse it as a plain one", (t) => {
  const stage = new SerialStage(3);
  const [first, second, third] = stage.replicas;
  const releases = [stage.stall(first, third), stage.stall(second, third), stage.stall(third, second)];
  stage.swap(first, undefined, 'old');
  t.is(stage.stateAt(third).promised.counter, 0);
  const pending: Pending = { reply: undefined };
  stage.session.to(third).set(stage.key.key, 'new', LEVEL.all, (reply) => Object.assign(pending, { reply }), 5000);
  stage.wait(1000);
  t.is(pending.reply, undefined);
  for (const release of releases) release();
  t.is(stage.replyTo(pending).error, undefined);
  for (const name of stage.replicas) t.is(Buffer.from(stage.stateAt(name).value).toString(), 'new');
});

test("a read at 'all' repairs a replica that has refused the state", (t) => {
  const stage = new SerialStage(2);
  const [first, , third] = stage.replicas;
  stage.swap(first, undefined, 'old');
  stage.wait(100);
  const { hash, bytes } = stage.key;
  const ballot = { ...stage.stateAt(third).promised, node: stage.cluster.node(third).number };
  const counter = stage.cluster.node(third).lamport?.next(ballot.counter + 1000) as number;
  stage.replication(third).serial.acceptor.prepare(Namespace.key, hash, bytes, { ...ballot, counter }, () => {});
  stage.swap(first, 'old', 'new');
  stage.wait(100);
  t.is(Buffer.from(stage.stateAt(third).value).toString(), 'old');
  t.is(stage.session.get(first, stage.key.key, LEVEL.all).value, 'new');
  t.is(Buffer.from(stage.stateAt(third).value).toString(), 'new');
});
