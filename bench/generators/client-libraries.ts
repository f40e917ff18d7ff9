import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { ChainableCommander, Redis } from 'ioredis';
import { transferOf } from './coordination-libraries.js';
import { openGrpc, openHttp } from './front-libraries.js';
import type { LibraryName } from './jobs.js';
import type { ClientLibrary, Structures } from './library-calls.js';
import { RELEASE_SCRIPT } from './load.js';

/** With a tenth of a core, a call may take seconds. */
const TIMEOUT_MS = 30_000;
const [WINDOW_MS, LEASE_MS] = [60_000, 10_000];
const TRIES_MAX = 1_000_000n;

/** Loads only the library that is measured. */
export async function openLibrary(name: LibraryName, url: string, checkout?: string): Promise<ClientLibrary> {
  if (name === 'memdb') return await openMemdb(url, checkout);
  if (name === 'http' || name === 'grpc') return (name === 'http' ? openHttp : openGrpc)(url);
  return await (name === 'ioredis' ? openValkey(url) : openEtcd(url));
}

async function openMemdb(url: string, checkout: string | undefined): Promise<ClientLibrary> {
  const { connect }: typeof import('@memdb/client') = await import(
    checkout === undefined ? '@memdb/client' : join(checkout, 'clients/typescript/dist/index.js')
  );
  const db = await connect(url, { timeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS });
  const structures: Structures = {
    add: (key) => db.counter(key).add(1n),
    readCounter: (key) => db.counter(key).get(),
    tryAdd: async (key) =>
      assert.ok((await db.counter(key, { ttlMs: WINDOW_MS }).tryAdd(1n, { max: TRIES_MAX })).added),
    increment: (key) => db.change(key, { then: { add: 1n } }),
    setField: (key, field, value) => db.hash(key).set(field, value),
    lock: async (key) => (await db.lock(key, { leaseMs: LEASE_MS })).release(),
    async lead(key) {
      const election = db.election(key, { leaseMs: LEASE_MS });
      await election.campaign('candidate');
      await election.resign();
    },
    run: (pair, key) => pair.memdb(db, key),
    transfer: (from, to) => db.atomic().transaction(transferOf(from, to)),
  };
  return Object.assign(db, { structures });
}

/** `WAITAOF` blocks its connection, so the writes of one turn of the event loop share a pipeline with one at its end. */
async function openValkey(url: string): Promise<ClientLibrary> {
  const { Redis } = await import('ioredis');
  const redis = new Redis(url, { enableAutoPipelining: true });
  let open: { readonly pipeline: ChainableCommander; readonly replies: Promise<unknown[]> } | undefined;
  const sendLater = async (pipeline: ChainableCommander): Promise<unknown[]> => {
    await new Promise(setImmediate);
    open = undefined;
    return await runDurably(pipeline);
  };
  const write = async (command: string, ...words: string[]): Promise<unknown> => {
    const pipeline = open?.pipeline ?? redis.pipeline();
    open ??= { pipeline, replies: sendLater(pipeline) };
    const at = pipeline.call(command, ...words).length - 1;
    return (await open.replies)[at];
  };
  const increment = (key: string): Promise<unknown> => write('incrby', key, '1');
  const release = String(await redis.script('LOAD', RELEASE_SCRIPT));
  const lock = async (key: string): Promise<void> => {
    const token = `${Math.random()}`;
    assert.equal(await write('set', key, token, 'NX', 'PX', `${LEASE_MS}`), 'OK');
    assert.equal(await write('evalsha', release, '1', key, token), 1);
  };
  const idle: Redis[] = [];
  const transfer = async (from: string, to: string): Promise<void> => {
    // `WATCH` belongs to a connection, so each open transaction has its own.
    const own = idle.pop() ?? new Redis(url);
    const [, [left, got]] = await Promise.all([own.watch(from, to), own.mget(from, to)]);
    const commands = [['multi'], ['mset', from, Number(left) - 1, to, Number(got) + 1], ['exec']];
    assert.ok((await runDurably(own.pipeline(commands)))[2], 'a transaction has met a conflict');
    idle.push(own);
  };
  const durable = { redis, write, transfer };
  return {
    set: (key, value) => write('set', key, value),
    get: (key) => redis.get(key),
    close: () => [redis, ...idle].map((connection) => connection.disconnect()),
    quorumGet: async (key) => ({ value: await redis.get(key) }),
    cas: async (key, expected, value) =>
      (await write('set', key, value, ...(expected === undefined ? ['NX'] : ['IFEQ', expected]))) === 'OK',
    structures: {
      add: increment,
      readCounter: (key) => redis.get(key),
      tryAdd: increment,
      increment,
      setField: (key, field, value) => write('hset', key, field, value),
      lock,
      lead: lock,
      run: (pair, key) => pair.valkey(durable, key),
      transfer,
    },
  };
}

async function runDurably(pipeline: ChainableCommander): Promise<unknown[]> {
  // A replica answers the first question before its sync, and unasked it reports only once a second.
  pipeline.wait(1, 0).call('WAITAOF', 1, 1, 0);
  return ((await pipeline.exec()) ?? []).map(([error, reply]) => {
    if (error !== null) throw error;
    return reply;
  });
}

/** Reads are linearizable, which is etcd's default. */
async function openEtcd(hosts: string): Promise<ClientLibrary> {
  const { Etcd3 } = await import('etcd3');
  const etcd = new Etcd3({ hosts: hosts.split(',') });
  return {
    set: (key, value) => etcd.put(key).value(value).exec(),
    get: (key) => etcd.get(key).string(),
    quorumGet: async (key) => ({ value: await etcd.get(key).string() }),
    cas: async (key, expected, value) => {
      const compared = expected === undefined ? etcd.if(key, 'Create', '==', 0) : etcd.if(key, 'Value', '==', expected);
      return (await compared.then(etcd.put(key).value(value)).commit()).succeeded;
    },
  };
}
