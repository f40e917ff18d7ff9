import { MemDbError } from '@memdb/client';
import test from 'ava';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import type { CommandContext } from '../../src/redis/commands/core/command-context.js';
import { KEYS_IN_FLIGHT_MAX } from '../../src/redis/commands/core/key-window.js';
import { findCommand } from '../../src/redis/commands/table.js';
import { managerApp } from '../harness/support/manager-app.js';
import { RealNode } from '../harness/support/real-node.js';
import { type EntryPoint, portEntryPoint } from './support/entry-points.js';
import { clientAt } from './support/node-client.js';

/** Runs SCAN to the end, and returns the keys of each call. */
async function scanned(ask: EntryPoint): Promise<string[][]> {
  const calls: string[][] = [];
  let cursor = '0';
  do {
    const reply = await ask(['SCAN', cursor]);
    if (!Array.isArray(reply)) throw new Error(`${reply}`);
    const [next, keys] = reply;
    calls.push(keys);
    cursor = next;
  } while (cursor !== '0');
  return calls;
}

async function filled(t: Parameters<typeof portEntryPoint>[0], keys: readonly string[]): Promise<EntryPoint> {
  const node = await RealNode.start({}, new TcpTransport(), { partitions: 1 });
  t.teardown(() => node.stop());
  await (await clientAt(t, node.redisPort)).send(keys.map((key) => ['SET', key, '']));
  return portEntryPoint(t, node);
}

function runOn(database: object, line: string) {
  const [name, ...given] = line.split(' ');
  const command = findCommand(name);
  return (command?.phases ?? command?.serve)?.(given, {
    database,
    selected: 0,
    replyBytesMax: 2 ** 26,
  } as CommandContext);
}

test.serial('a SCAN that finds no match reads only as many pages as COUNT allows, then returns a cursor', async (t) => {
  const database = {
    scan: async (cursor: number) => ({ keys: ['page'], next: (cursor + 1) % 1000 }),
    peek: async (_key: string, ask: (content: object) => unknown) => ask({ value: Buffer.from('a string') }),
  };
  t.deepEqual(await runOn(database, 'scan 0 MATCH *:avatar'), ['4', []]);
  t.deepEqual(await runOn(database, 'scan 0 TYPE hash COUNT 10000'), ['40', []]);
});

test.serial('a SCAN returns a large partition in pages, and no key is lost or repeated between them', async (t) => {
  const keys = Array.from({ length: 120 }, (_, at) => `${at}`.padEnd(1000, '.'));
  const calls = await scanned(await filled(t, keys));
  t.true(calls.every(({ length }) => length <= 20));
  t.deepEqual(calls.flat().sort(), keys.sort());
});

test.serial('KEYS fails when its reply exceeds the size limit', async (t) => {
  const page = [new Uint8Array(2 ** 20)];
  const database = {
    async *pages() {
      for (let count = 0; count < 1000; count++) yield page;
    },
  };
  await t.throwsAsync(async () => runOn(database, 'keys *'), { message: /list them with SCAN$/ });
});

test.serial('EXEC returns an error if thousands of reads of a long value make its reply too large', async (t) => {
  const ask = await filled(t, []);
  await ask(['SET', 'k', 'x'.repeat(2 ** 20)]);
  t.regex(`${await ask(['MGET', ...Array(5000).fill('k')])}`, /^-ERR the reply would exceed/);
  await ask(['MULTI']);
  for (let count = 0; count < 10; count++) await ask(['MGET', ...Array(500).fill('k')]);
  t.regex(`${await ask(['EXEC'])}`, /^-ERR the transaction was run, but its replies exceed 512 MiB/);
  t.is(await ask(['STRLEN', 'k']), 2 ** 20);
  const peakGiB = process.resourceUsage().maxRSS / 2 ** 20;
  t.true(peakGiB < 2, 'a copy for each read would take 5 GiB');
});

const MANY_KEYS = Array.from({ length: 1000 }, (_, at) => `key${at}`);

/** A manager whose client answers each operation in the next turn, and counts them. */
function countingManager(failure?: Error) {
  const counts = { begun: 0, now: 0, most: 0 };
  const operation = async (): Promise<object> => {
    counts.begun++;
    counts.most = Math.max(counts.most, ++counts.now);
    await new Promise(setImmediate);
    counts.now--;
    if (failure !== undefined) throw failure;
    return {};
  };
  return {
    counts,
    app: managerApp({ getVersion: operation, set: operation, contains: operation, relayChange: operation }),
  };
}

test.serial('an HTTP request has a bounded number of keys in flight across all its commands', async (t) => {
  const pairs = MANY_KEYS.flatMap((key) => [key, 'v']);
  for (const [path, body, operations] of [
    ['/', ['MGET', ...MANY_KEYS], 1000],
    ['/', ['MSET', ...pairs], 1000],
    ['/', ['DEL', ...MANY_KEYS], 2000],
    ['/pipeline', MANY_KEYS.map((key) => ['MGET', `${key}a`, `${key}b`]), 2000],
  ] as const) {
    const { counts, app } = countingManager();
    t.is((await app.ask('POST', path, JSON.stringify(body))).status, 200);
    t.deepEqual(counts, { begun: operations, now: 0, most: KEYS_IN_FLIGHT_MAX }, `${path} ${body}`.slice(0, 30));
  }
});

test.serial('a multi-key command fails fast when the cluster is unavailable', async (t) => {
  const { counts, app } = countingManager(new MemDbError('unavailable', 'no majority'));
  t.is((await app.ask('POST', '/', JSON.stringify(['MGET', ...MANY_KEYS]))).status, 503);
  t.like(counts, { begun: KEYS_IN_FLIGHT_MAX, now: 0 });
});

test.serial('a pipelined command never overtakes the last keys of a multi-key command', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const last = MANY_KEYS[MANY_KEYS.length - 1];
  const replies = await (await clientAt(t, node.redisPort)).send([
    ['MSET', ...MANY_KEYS.flatMap((key) => [key, 'first'])],
    ['GET', last],
    ['EXISTS', ...MANY_KEYS],
    ['DEL', last],
  ]);
  t.deepEqual(replies, ['+OK\r\n', '$5\r\nfirst\r\n', ':1000\r\n', ':1\r\n']);
});
