import { join } from 'node:path';
import type { ChainableCommander } from 'ioredis';

/** The calls of MemDB's client that are measured. The usual clients of its peers take the same shape. */
export interface ClientLibrary {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  quorumGet(key: string): Promise<{ readonly value: ArrayLike<unknown> | null | undefined }>;
  cas(key: string, expected: string | undefined, value: string): Promise<boolean>;
  counter(key: string): { add(amount: bigint, options: { consistency: 'quorum' }): Promise<unknown> };
  /** Only MemDB's client has typed values. */
  json?<Value>(): { update(key: string, change: (value?: Value) => Value): Promise<Value> };
}

export type LibraryName = 'memdb' | 'ioredis' | 'etcd3';

/** With a tenth of a core, a call may take seconds. */
const TIMEOUT_MS = 30_000;

/** Loads only the library that is measured. */
export async function openLibrary(name: LibraryName, url: string, checkout?: string): Promise<ClientLibrary> {
  if (name !== 'memdb') return await (name === 'ioredis' ? openValkey(url) : openEtcd(url));
  const { connect }: typeof import('@memdb/client') = await import(
    checkout === undefined ? '@memdb/client' : join(checkout, 'clients/typescript/dist/index.js')
  );
  return await connect(url, { timeoutMs: TIMEOUT_MS, connectTimeoutMs: TIMEOUT_MS });
}

/** `WAITAOF` blocks its connection, so the writes of one turn of the event loop share a pipeline with one at its end. */
async function openValkey(url: string): Promise<ClientLibrary> {
  const { Redis } = await import('ioredis');
  const redis = new Redis(url, { enableAutoPipelining: true });
  let open: { readonly pipeline: ChainableCommander; readonly replies: Promise<unknown[]> } | undefined;
  const sendLater = async (pipeline: ChainableCommander): Promise<unknown[]> => {
    await new Promise(setImmediate);
    open = undefined;
    // A replica answers the first question before its sync, and unasked it reports only once a second.
    pipeline.wait(1, 0).call('WAITAOF', 1, 1, 0);
    return ((await pipeline.exec()) ?? []).map(([error, reply]) => {
      if (error !== null) throw error;
      return reply;
    });
  };
  const write = async (command: string, ...words: string[]): Promise<unknown> => {
    const pipeline = open?.pipeline ?? redis.pipeline();
    open ??= { pipeline, replies: sendLater(pipeline) };
    const at = pipeline.call(command, ...words).length - 1;
    return (await open.replies)[at];
  };
  return {
    set: (key, value) => write('set', key, value),
    get: (key) => redis.get(key),
    quorumGet: async (key) => ({ value: await redis.get(key) }),
    cas: async (key, expected, value) =>
      (await write('set', key, value, ...(expected === undefined ? ['NX'] : ['IFEQ', expected]))) === 'OK',
    counter: (key) => ({ add: (amount) => write('incrby', key, `${amount}`) }),
  };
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
    counter: () => {
      throw new Error('etcd has no counters');
    },
  };
}
