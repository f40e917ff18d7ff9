import { setTimeout } from 'node:timers/promises';
import type { Client } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import { byteText, Flag, type MemDbError, Opcode, type ScanPlace, textBytes } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { OPERATIONS } from '../../src/model/operation-table.js';
import type { Access } from '../../src/model/rights.js';
import { BareClient, type BareReply } from '../harness/simulator/actors/bare-client.js';
import { written } from '../harness/support/protocol-frames.js';
import { RealNode, until } from '../harness/support/real-node.js';
import {
  AREAS,
  KINDS,
  type Kind,
  keyOf,
  keysOfAllKinds,
  may,
  nativeClientOf,
} from '../harness/support/restricted-keys.js';
import { writeFrame } from '../harness/support/wire.js';
import { fromResp } from '../redis/support/entry-points.js';
import { partsOf } from '../redis/support/raw-redis.js';
import { commands, type Need, NO_BYTES, ROWS, START, serial, storedKey } from './client-operations.js';

function isAllowed(kind: Kind | 'viewer', need: Need, name: string, database: number): boolean {
  if (need === 'state' || need === 'admin' || kind === 'viewer') return need === 'state';
  if (need === 'anything') return true;
  if (need === 'backup') return kind === 'full' || kind === 'reader' || kind === 'keeper';
  if (need === 'range of database 1') return may(kind, 'read', name, 1);
  if (need === 'all of database 16') return keysOfAllKinds().rights(kind)?.allowsAll('read', 16) !== false;
  if (need === 'database 16') return keysOfAllKinds().rights(kind)?.allowsDatabase(16) !== false;
  const [access, what] = need.split(' ') as [Access, string];
  return may(kind, access, name, what === 'key' ? database : what === 'counter' ? 0 : undefined);
}

async function start(t: ExecutionContext, partitions = 4) {
  const keys = keysOfAllKinds();
  const node = await RealNode.start({ requestTimeoutMs: 60_000 }, undefined, { keys, partitions });
  t.teardown(() => node.stop());
  await until(() => node.node.replication?.sets.format === FORMAT_HIGHEST);
  return { node, keys };
}

/** Returns a function that sends one request as it is, and resolves with its error. */
async function rawClientOf(t: ExecutionContext, node: RealNode, kind: Kind | 'viewer') {
  const client = new BareClient(node.ports, node.node.address, keyOf(kind));
  t.teardown(() => client.close());
  await until(() => client.ready);
  let correlation = 0;
  return async (opcode: number, body: Uint8Array, flags = 0): Promise<MemDbError | undefined> => {
    const reply = await new Promise<BareReply>((resolve) => {
      client.expectRaw(++correlation, resolve);
      client.sendRaw(written((out) => writeFrame(out, opcode, flags, correlation, 0, 1, 0, body)));
    });
    const [item] = reply.items ?? [];
    return item !== undefined && 'error' in item ? item.error : reply.error;
  };
}

async function allOf<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}

test('every native operation of a client has a row in the table of rights', (t) => {
  const ofClients = OPERATIONS.filter(({ requiredRole }) => requiredRole === 'client').map(({ name }) => name);
  t.deepEqual([...new Set<string>(ROWS.map(([name]) => name))].sort(), ofClients.sort());
});

for (const kind of [...KINDS, 'viewer'] as const) {
  test(`each native operation is allowed or refused as the rights of the key "${kind}" say`, async (t) => {
    const { node } = await start(t);
    const send = await rawClientOf(t, node, kind);
    for (const [operation, need, bodyOf] of ROWS) {
      const isOnName = /key|counter|channel/.test(need);
      for (const database of need.endsWith('key') ? [0, 1] : [0]) {
        for (const name of isOnName ? AREAS.map((area) => `${area}k`) : ['other:']) {
          const error = await send(Opcode[operation], bodyOf(storedKey(database, name)));
          const what = `${operation} (${need}) of ${name} in database ${database}: ${error?.message}`;
          t.is(error?.code !== 'not-permitted', isAllowed(kind, need, name, database), what);
          if (error?.code !== 'not-permitted') continue;
          t.is(error.outcome, 'not-applied', what);
          t.regex(
            error.message,
            need === 'admin' && kind !== 'viewer' ? /"admin"/ : /^the \w+ key "\w+" has no right to /,
            what,
          );
        }
      }
    }
    for (const { name, opcode, requiredRole } of OPERATIONS) {
      if (requiredRole !== 'admin' && requiredRole !== 'node') continue;
      const error = await send(opcode, NO_BYTES);
      t.is(error?.code !== 'not-permitted', kind === 'viewer' && name === 'metrics', name);
    }
  });
}

test('a refusal names the missing right, and shows a name as printable text', async (t) => {
  const shop = await nativeClientOf(t, (await start(t)).node, 'shop');
  const refusals: readonly (readonly [Promise<unknown>, string])[] = [
    [shop.set('catalog:1', 'v'), 'write the key "catalog:1"'],
    [shop.get('a\r\n\x1b"'), 'read the key "a\\x0d\\x0a\\x1b\\x22"'],
    [shop.get(storedKey(3, 'shop:1')), 'use database 3'],
    [shop.counter('visits').add(1n), 'write the counter "visits"'],
    [shop.hash('catalog:1').set('f', 'v'), 'write the key "catalog:1"'],
    [shop.openSnapshot(1), 'read everything in all databases, which a backup needs'],
    [shop.delete(storedKey(16, '')), 'write everything in database 16, which an operation on its root key needs'],
    [shop.explain(storedKey(16, '')), 'read everything in database 16'],
  ];
  const errors = await Promise.all(refusals.map(([call]) => t.throwsAsync(call, { code: 'not-permitted' })));
  for (const [at, [, right]] of refusals.entries())
    t.true(errors[at]?.message.includes(`the client key "shop" has no right to ${right}`), errors[at]?.message);
});

test('each item of a batch is checked by itself', async (t) => {
  const { node } = await start(t);
  const [shop, full] = [await nativeClientOf(t, node, 'shop'), await nativeClientOf(t, node, 'full')];
  const results = await resultsOf(shop.setMany(AREAS.map((area) => [`${area}k`, 'v'])));
  t.deepEqual(
    results.map(({ error }) => error?.code),
    [undefined, 'not-permitted', 'not-permitted'],
  );
  t.deepEqual(await allOf(full.keys()), ['shop:k']);
});

test('a restricted key cannot pass for a node that forwards an operation with an id of its own', async (t) => {
  const send = await rawClientOf(t, (await start(t)).node, 'shop');
  const id = { sequence: 1, sessionLow: 1, sessionHigh: 0 };
  const body = serial(storedKey(16, ''), { id, isRepeated: true, value: commands('lpop shop:jobs') });
  t.like(await send(Opcode.execute, body, Flag.forwarded), { code: 'bad-request' });
});

test('a restricted key cannot send a frame of transactions', async (t) => {
  const send = await rawClientOf(t, (await start(t)).node, 'shop');
  const step = commands('get other:secret');
  const frame = Buffer.concat([Uint8Array.of(0xff, step.length, 0, 0, 0), step]);
  t.like(await send(Opcode.execute, serial(storedKey(16, ''), { value: frame })), { code: 'not-permitted' });
});

test('a restricted key cannot lift limits.max_value', async (t) => {
  const shop = await nativeClientOf(t, (await start(t)).node, 'shop');
  const lifted = [['memdb.long'], ['rpush', 'shop:list', 'a']].map((words) => words.map(textBytes));
  await t.throwsAsync(shop.relayCommands('shop:list', lifted, true), { code: 'not-permitted', message: /max_value/ });
});

test('a restricted key adopts only a root that it has read by right', async (t) => {
  const { node } = await start(t);
  const [shop, full] = [await nativeClientOf(t, node, 'shop'), await nativeClientOf(t, node, 'full')];
  const run = async (client: Client, key: string, ...words: (string | Uint8Array)[]): Promise<string[]> => {
    const [name, ...given] = words.map((word) => (typeof word === 'string' ? textBytes(word) : word));
    const { replies } = await client.relayCommands(key, [[name, textBytes(key), ...given]], words[0] !== 'memdb.root');
    return partsOf(byteText(replies[0])).map(fromResp).map(String);
  };
  for (const area of AREAS) await full.hash(`${area}h`).set('long', area.repeat(1000));
  const [root, hash, , , , seal] = await run(shop, 'catalog:h', 'memdb.root');
  const [foreign] = await run(full, 'other:h', 'memdb.root');
  const refused = { code: 'not-permitted' };
  await t.throwsAsync(run(shop, 'shop:copy', 'memdb.adopt', foreign, hash, '0', '1'), refused);
  await t.throwsAsync(run(shop, 'shop:copy', 'memdb.adopt', foreign, hash, '0', '1', seal), refused);
  await t.throwsAsync(run(shop, 'catalog:copy', 'memdb.adopt', root, hash, '0', '1', seal), refused);
  t.false(await full.contains('shop:copy'));
  await run(shop, 'shop:copy', 'memdb.adopt', root, hash, '0', '1', seal);
  t.is(await shop.hash('shop:copy').get('long'), 'catalog:'.repeat(1000));
});

test('scans and watches of keys and counters show only what a key may read', async (t) => {
  const { node } = await start(t);
  const full = await nativeClientOf(t, node, 'full');
  const names = AREAS.map((area) => `${area}k`);
  const places = [0, 1].flatMap((database) => names.map((name) => ({ database, name })));
  for (const { database, name } of places) await full.set(storedKey(database, name), 'v');
  for (const name of names) await full.counter(name).add(1n);
  await full.relayCommands(storedKey(16, ''), [['set', 'shop:k', 'v'].map(textBytes)], true);
  const listed = async (client: Client, counters: boolean): Promise<string[]> => {
    const found: string[] = [];
    for await (const { kind, keyBytes } of client.watch({ counters, collections: true })) {
      if (kind === 'synced') break;
      if (keyBytes !== undefined) found.push(byteText(keyBytes));
    }
    return found.sort();
  };
  for (const kind of KINDS) {
    const client = await nativeClientOf(t, node, kind);
    const keys = places
      .filter(({ database, name }) => may(kind, 'read', name, database))
      .map(({ database, name }) => byteText(storedKey(database, name)))
      .sort();
    const counters = names.filter((name) => may(kind, 'read', name, 0)).sort();
    t.deepEqual((await allOf(client.keysBytes())).map(byteText).sort(), keys, kind);
    t.deepEqual((await allOf(client.counters())).sort(), counters, kind);
    t.deepEqual([await listed(client, false), await listed(client, true)], [keys, counters], kind);
  }
});

test('the cursor of a scan names no key that the client may not read, and the scan misses none', async (t) => {
  const { node } = await start(t, 1);
  const [shop, full] = [await nativeClientOf(t, node, 'shop'), await nativeClientOf(t, node, 'full')];
  const names = Array.from({ length: 120 }, (_, at) => `${at % 4 === 0 ? 'shop' : 'other'}:${at}`.padEnd(4000, '.'));
  await full.setMany(names.map((name) => [name, 'v']));
  const found: string[] = [];
  let pages = 0;
  for (let place: ScanPlace | undefined = START; place !== undefined; pages++) {
    const { keys, next } = await shop.keysPage(place);
    found.push(...keys.map(byteText));
    t.false(byteText(next?.after ?? NO_BYTES).startsWith('other:'));
    place = next;
  }
  t.true(pages > 10);
  t.deepEqual(found.sort(), names.filter((name) => name.startsWith('shop:')).sort());
});

test('a change of rights reaches an open native connection and its watch', async (t) => {
  const { node, keys } = await start(t);
  const [shop, full] = [await nativeClientOf(t, node, 'shop'), await nativeClientOf(t, node, 'full')];
  const events = shop.watch({ from: 'now' })[Symbol.asyncIterator]();
  const next = (async () => {
    for (;;) {
      const { value } = await events.next();
      if (value?.kind === 'put') return value.key;
    }
  })();
  keys.replaceWith(keysOfAllKinds({ shop: { write: ['other:'] } }));
  while (
    await shop.get('other:k').then(
      () => false,
      () => true,
    )
  )
    await setTimeout(20);
  await t.throwsAsync(shop.get('shop:k'), { code: 'not-permitted' });
  await full.set('shop:k', 'v');
  await shop.set('other:k', 'v');
  t.is(await next, 'other:k');
  await events.return?.();
});

test('a key that is denied flushes cannot empty an atomic database with a native operation', async (t) => {
  const { node } = await start(t);
  const [send, keeper] = [await rawClientOf(t, node, 'keeper'), await nativeClientOf(t, node, 'keeper')];
  const root = storedKey(16, '');
  const run = async (...words: string[]): Promise<string> =>
    byteText((await keeper.relayCommands(root, [words.map(textBytes)], true)).replies[0]);
  await run('set', 'k', 'v');
  for (const [operation, need, bodyOf] of ROWS) {
    if (need !== 'write key' || operation === 'execute' || operation === 'resolve') continue;
    t.regex(`${(await send(Opcode[operation], bodyOf(root)))?.message}`, /no right to flush/, operation);
  }
  await t.throwsAsync(run('flushdb'), { code: 'not-permitted', message: /no right to flush/ });
  t.regex(await run('eval', "return redis.call('flushdb')", '0'), /^-NOPERM .*no right to flush/);
  t.is(await run('dbsize'), ':1\r\n');
});
