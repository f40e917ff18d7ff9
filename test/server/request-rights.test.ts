import { setTimeout } from 'node:timers/promises';
import type { Client } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import {
  ABOVE_ALL_NAMES,
  byteText,
  Consistency,
  clientOperationId,
  encodeBoundedAdd,
  encodeChangesPoll,
  encodeChunkRequest,
  encodeCommands,
  encodeCounterAdd,
  encodeCounterGet,
  encodeDatabasePagesRequest,
  encodeKeyChange,
  encodeMessage,
  encodeRangeRequest,
  encodeRequest,
  encodeScanRequest,
  encodeSerialAdd,
  encodeSerialRead,
  encodeSerialRequest,
  encodeSessionRequest,
  encodeWatchRequest,
  Flag,
  type MemDbError,
  Namespace,
  Opcode,
  type ScanPlace,
  type SerialRequest,
  textBytes,
  withLifetime,
} from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { databaseKeyPrefix } from '../../src/model/database-prefix.js';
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

const NO_BYTES = new Uint8Array(0);
const VALUE = textBytes('1');
const START: ScanPlace = { partition: 0, position: 0, after: NO_BYTES };

/** `state` is open to viewers too. `anything` is refused only to viewers; other tests check what its replies show. */
type Need =
  | `${Access} key`
  | `${Access} counter`
  | 'write channel'
  | 'backup'
  | 'range of database 1'
  | 'database 16'
  | 'all of database 16'
  | 'admin'
  | 'state'
  | 'anything';
type Row = readonly [operation: keyof typeof Opcode, need: Need, body: (name: Uint8Array) => Uint8Array];

const storedKey = (database: number, name: string): Uint8Array =>
  Uint8Array.of(...databaseKeyPrefix(database), ...textBytes(name));
let sequence = 0;
const newId = () => clientOperationId(1, ++sequence, 0);
const plain = (key: Uint8Array, value: Uint8Array = NO_BYTES): Uint8Array =>
  Buffer.concat([Uint8Array.of(Consistency.quorum, 0, key.length, 0), key, value]);
const serial = (key: Uint8Array, fields: Partial<SerialRequest> = {}, isCas = false): Uint8Array => {
  const blank = { namespace: Namespace.key, ttlMs: 0, id: newId(), isRepeated: false, expected: undefined };
  return encodeSerialRequest({ ...blank, key, value: undefined, ...fields }, isCas);
};
const commands = (...all: string[]): Uint8Array =>
  encodeCommands(
    all.map((command) => command.split(' ').map(textBytes)),
    2,
  );
const PUT = encodeKeyChange({
  condition: { kind: 'none' },
  effect: { kind: 'put', value: VALUE },
  expiry: { kind: 'never' },
  tells: 'before',
});
const watch = (prefix: Uint8Array): Uint8Array =>
  encodeWatchRequest({ namespace: Namespace.key, prefix, token: NO_BYTES, isFromNow: true, waitMs: 0, due: [] });

const BOUNDS = { from: '', to: ABOVE_ALL_NAMES, position: '', delimiter: '' };
const RANGE = { ...BOUNDS, database: 1, isReverse: false, wantsValues: true, limit: 1 };

/** Each operation that the role `client` may send, in each of its forms. */
const ROWS: readonly Row[] = [
  ['get', 'read key', plain],
  ['get', 'read key', (key) => serial(key, { id: undefined })],
  ['contains', 'read key', plain],
  ['contains', 'read key', (key) => serial(key, { id: undefined })],
  ['quorumGet', 'read key', (key) => Buffer.concat([Uint8Array.of(0, 0, key.length, 0), key])],
  ['set', 'write key', (key) => plain(key, VALUE)],
  ['set', 'write key', (key) => serial(key, { value: VALUE })],
  ['delete', 'write key', plain],
  ['delete', 'write key', serial],
  ['cas', 'write key', (key) => serial(key, { value: VALUE }, true)],
  ['change', 'write key', (key) => serial(key, { value: PUT })],
  ['resolve', 'write key', serial],
  ['serialRead', 'read key', (key) => encodeSerialRead({ namespace: Namespace.key, key })],
  // Commands work on the key of the request, whichever key they name.
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('hlen shop:k') })],
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.root shop:k') })],
  ['query', 'read key', (key) => serial(key, { id: undefined, value: commands('memdb.members shop:k set') })],
  ['execute', 'read key', (key) => serial(key, { value: commands('get shop:k', 'hlen shop:k') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('hset shop:k f v') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('hlen shop:k', 'del shop:k') })],
  ['execute', 'write key', (key) => serial(key, { value: commands('memdb.pop LEFT 1  0 shop:k') })],
  // The right to a space is that to its key, whatever the names inside.
  ['spaceQuery', 'read key', (key) => serial(key, { id: undefined, value: commands('get other:k', 'dbsize') })],
  ['spaceExecute', 'write key', (key) => serial(key, { value: commands('set other:k v', 'memdb.drop') })],
  ['getMany', 'read key', (key) => Buffer.concat([Uint8Array.of(Consistency.quorum, 0, 1, 0, key.length, 0), key])],
  ['deleteMany', 'write key', (key) => Buffer.concat([Uint8Array.of(Consistency.quorum, 0, 1, 0, key.length, 0), key])],
  ['counterGet', 'read counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  ['serialRead', 'read counter', (key) => encodeSerialRead({ namespace: Namespace.counter, key })],
  ['counterAdd', 'write counter', (name) => encodeCounterAdd(Consistency.quorum, name, 1n)],
  ['counterAdd', 'write counter', (name) => encodeSerialAdd({ name, amount: 1n, id: newId(), isRepeated: false })],
  [
    'counterAddExpiring',
    'write counter',
    (name) => withLifetime(encodeCounterAdd(Consistency.quorum, name, 1n), 1000, 0),
  ],
  [
    'counterTryAdd',
    'write counter',
    (name) => encodeBoundedAdd({ name, amount: 1n, max: 5n, ttlMs: 0, expiresAtMs: 0, id: newId(), isRepeated: false }),
  ],
  ['counterDelete', 'write counter', (name) => encodeCounterAdd(Consistency.quorum, name, 0n)],
  ['counterSurvey', 'write counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  ['counterParts', 'read counter', (name) => encodeCounterGet(Consistency.quorum, name)],
  [
    'databaseChanges',
    'database 16',
    (prefix) => encodeChangesPoll({ database: 16, prefix, token: NO_BYTES, waitMs: 0 }),
  ],
  ['resolve', 'write counter', (name) => serial(name, { namespace: Namespace.counter })],
  ['publish', 'write channel', (channel) => encodeMessage({ channel, payload: VALUE, isSharded: false })],
  ['setMany', 'anything', () => Uint8Array.of(Consistency.quorum, 0, 0, 0)],
  ['scan', 'read key', (prefix) => encodeScanRequest(START, prefix)],
  ['valueScan', 'read key', (prefix) => encodeScanRequest(START, prefix)],
  ['counterScan', 'read counter', (prefix) => encodeScanRequest(START, prefix)],
  ['range', 'range of database 1', (prefix) => encodeRangeRequest({ ...RANGE, prefix: byteText(prefix) })],
  ['watch', 'anything', watch],
  ['backupOpen', 'backup', () => NO_BYTES],
  ['backupRead', 'backup', () => encodeChunkRequest({ session: 1, id: 1, generation: 1, offset: 0, length: 1 })],
  ['backupClose', 'backup', () => encodeSessionRequest(1)],
  ['backupDone', 'backup', () => NO_BYTES],
  ['databasePages', 'all of database 16', () => encodeDatabasePagesRequest({ database: 16, session: 0, chunk: 0 })],
  ['epochChange', 'admin', () => encodeRequest({ kind: 'pause' })],
  ['epochChange', 'admin', () => encodeRequest({ kind: 'set', name: 'database.16.max_memory', value: '0' })],
  ['epochPreview', 'admin', () => encodeRequest({ kind: 'pause' })],
  ['lockWaiters', 'anything', () => NO_BYTES],
  ['ping', 'state', () => new Uint8Array(16)],
  ['topology', 'state', () => NO_BYTES],
  ['status', 'state', () => NO_BYTES],
];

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
    const keys = [...places, { database: 16, name: '' }]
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
