import { setTimeout } from 'node:timers/promises';
import { type Client, connect, MemDbError } from '@memdb/client';
import type { Case } from './cases.js';
import type { CallResult } from './run-cases.js';
import { kindsOf, SPACE_OPERATIONS } from './typescript-spaces.js';

type Operation = (db: Client, key: string, value: string) => Promise<unknown>;

/** The operations of cases.txt. Those of the Java client are in ConformanceCaller.java. */
const OPERATIONS: Readonly<Record<string, Operation>> = {
  get: (db, key) => db.get(key),
  contains: (db, key) => db.contains(key),
  'quorum-get': async (db, key) => (await db.quorumGet(key)).value,
  set: (db, key, value) => db.set(key, value),
  delete: (db, key) => db.delete(key),
  'get-many': async (db, key) => (await db.getMany([key]))[0].value,
  'set-many': async (db, key) => (await db.setMany([[key, 'new']]))[0].value,
  'delete-many': async (db, key) => (await db.deleteMany([key, `${key}2`]))[0].value,
  add: (db, key) => db.counter(key).add(1n, { consistency: 'one' }),
  'counter-get': (db, key) => db.counter(key).get(),
  'serial-set': (db, key) => db.set(key, 'new', { consistency: 'serial' }),
  cas: (db, key) => db.cas(key, 'old', 'new'),
  change: async (db, key) => (await db.change(key, { then: { set: 'new' } })).before,
  'serial-add': (db, key) => db.counter(key).add(1n, { consistency: 'serial' }),
  'cas-and-resolve': (db, key, value) => resolved(db, OPERATIONS.cas(db, key, value)),
  'serial-add-and-resolve': (db, key, value) => resolved(db, OPERATIONS['serial-add'](db, key, value)),
  keys: async (db) => {
    const keys: string[] = [];
    for await (const key of db.keys()) keys.push(key);
    return keys.join(' ');
  },
  watch: (db, prefix) => kindsOf(db.watch({ prefix })),
};

export async function callTypeScript(
  { operation, key, nodes, timeoutMs, silentAfterMs, without }: Case,
  url: string,
): Promise<CallResult> {
  const db = await connect(url, {
    timeoutMs,
    silentAfterMs,
    connectTimeoutMs: 60_000,
    ...(without === '' ? {} : { [without]: false }),
  });
  while (db.stats.connections < nodes) await setTimeout(2);
  const calls = operation
    .split('+')
    .map((name, at) =>
      resultText(OPERATIONS[name]?.(db, key, String(at + 1)) ?? SPACE_OPERATIONS[name](db.space(key), db)),
    );
  return { result: (await Promise.all(calls)).join(', '), close: () => db.close() };
}

async function resultText(call: Promise<unknown>): Promise<string> {
  try {
    return String((await call) ?? 'done');
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    return `${error.code} ${error.outcome}${error.operationId === undefined ? '' : ' id'}`;
  }
}

function resolved(db: Client, call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: MemDbError) => db.resolve(error.operationId ?? ''));
}
