import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test from 'ava';
import { prefixOfDatabase } from '../../../src/redis/commands/core/database-prefix.js';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { freePorts } from './free-ports.js';
import { runMemDb } from './memdb-process.js';
import { hasRedis, startRedis } from './redis-process.js';
import { prepare, type SingleNode, start } from './single-node.js';

/** A counter that was never added to is still exported if it is named. */
const nobody = '{"counter":"nobody","value":"0"}';

test('importing a file twice is idempotent, and the export matches the file', async (t) => {
  const node = await prepare(t);
  await start(t, node);
  const options = { directory: node.directory, environment: { MEMDB_URL: node.url } };
  const lines = Array.from({ length: 3000 }, (_, index) =>
    JSON.stringify({ key: `user:${index}`, value: `v${index}\n` }),
  );
  const expiring = JSON.stringify({ key: 'session', value: 'x', expiresAt: new Date(Date.now() + 86_400_000) });
  const bytes = '{"keyBase64":"AP8=","valueBase64":"/g=="}';
  const file = join(node.directory, 'keys.jsonl');
  writeFileSync(file, [...lines, expiring, bytes, '{"counter":"hits","value":"42"}', 'nonsense', ''].join('\n'));
  for (const run of [1, 2]) {
    const { code, stdout, stderr } = await runMemDb(t, ['import', 'keys.jsonl'], options);
    t.is(`${stdout}`, '3002 keys and 1 counter stored; 1 refused\n', `run ${run}: ${stderr}`);
    t.regex(stderr, /line 3004: it is not JSON/);
    t.is(code, 1);
  }
  t.is(`${(await runMemDb(t, ['counter', 'get', 'hits'], options)).stdout}`, '42\n');
  const exported = withoutOrigin((await runMemDb(t, ['export'], options)).stdout)
    .trimEnd()
    .split('\n');
  const hits = '{"counter":"hits","value":"42"}';
  t.deepEqual(exported.filter((line) => !line.includes('session')).sort(), [...lines, bytes, hits].sort());
  const [counted] = withoutOrigin(
    (await runMemDb(t, ['export', '--counter', 'hits', '--prefix', 'session'], options)).stdout,
  ).split('\n');
  t.is(counted, hits);
  const session = JSON.parse(exported.find((line) => line.includes('session')) ?? '{}') as { expiresAt: string };
  // The cluster is sent a TTL, so the transit time shifts the expiry slightly.
  t.true(Math.abs(Date.parse(session.expiresAt) - Date.parse(JSON.parse(expiring).expiresAt)) < 60_000);
  const other = { ...options, input: Buffer.from('key,value\nuser:1,changed\nuser:new,1\n') };
  t.is(
    `${(await runMemDb(t, ['import', '-', '--if-absent'], other)).stdout}`,
    '1 key stored; 1 existed and stays as it is\n',
  );
  t.is(`${(await runMemDb(t, ['get', 'user:1'], options)).stdout}`, 'v1\n');
});

test('an export includes all counters, and importing it into another cluster reproduces them', async (t) => {
  const [from, to] = [await prepare(t), await prepare(t)];
  await Promise.all([start(t, from), start(t, to)]);
  const db = await connect(from.url);
  const names = Array.from({ length: 40 }, (_, index) => `page:${index}`);
  await Promise.all(names.map((name, index) => db.counter(name).add(BigInt(index + 1))));
  await db.counter('page:0').subtract(6n, { consistency: 'serial' });
  await db.counter('tickets').add(2n ** 62n, { consistency: 'serial' });
  await db.counter(Uint8Array.of(0, 255)).subtract(1n);
  await db.counter('back at 0').add(5n);
  await db.counter('back at 0').subtract(5n);
  await db.set('page:0', 'a key is something else');
  await db.close();
  const exportOf = async ({ directory, url }: SingleNode, words: readonly string[] = []): Promise<string[]> => {
    const { stdout, stderr } = await runMemDb(t, ['export', ...words], { directory, environment: { MEMDB_URL: url } });
    t.is(stderr, '');
    return withoutOrigin(stdout).trimEnd().split('\n').sort();
  };
  const exported = await exportOf(from);
  const others = ['{"counter":"tickets","value":"4611686018427387904"}', '{"counterBase64":"AP8=","value":"-1"}'];
  const pages = names.map((name, index) => JSON.stringify({ counter: name, value: `${index === 0 ? -5 : index + 1}` }));
  const key = '{"key":"page:0","value":"a key is something else"}';
  t.deepEqual(exported, [...pages, ...others, key].sort());
  t.deepEqual(await exportOf(from, ['--prefix', 'page:']), [...pages, key].sort());
  t.deepEqual(await exportOf(from, ['--counter', 'tickets', 'nobody']), [others[0], key, nobody].sort());

  const input = Buffer.from(exported.join('\n'));
  const options = { directory: to.directory, environment: { MEMDB_URL: to.url }, input };
  for (const run of [1, 2]) {
    const { stdout } = await runMemDb(t, ['import', '-'], options);
    t.is(`${stdout}`, '1 key and 42 counters stored\n', `run ${run}`);
  }
  t.deepEqual(await exportOf(to), exported);
});

test('the keys of a running Redis are imported with their expiry', async (t) => {
  if (!hasRedis(5)) {
    t.log('skipped: redis-server 5 or later is not installed');
    t.pass();
    return;
  }
  const node = await prepare(t);
  await start(t, node);
  const port = await freePorts(t, 1);
  const redis = await startRedis(t, port, ['--databases', '2'], 's p@ss');
  await redis.mset(Object.fromEntries(Array.from({ length: 2500 }, (_, index) => [`n:${index}`, `${index}`])));
  await redis.set('session', 'x', 'PX', 3_600_000);
  await redis.set(Buffer.from([0, 255]), Buffer.from([254]));
  await redis.xadd('stream', '*', 'a', '1');
  const environment = { MEMDB_URL: node.url, REDISCLI_AUTH: 's p@ss' };
  const options = { directory: node.directory, environment };
  const from = ['import', '--from', `redis://127.0.0.1:${port}`];
  const first = await runMemDb(t, from, options);
  t.is(`${first.stdout}`, '2503 keys stored\n', first.stderr);
  t.is(first.code, 0);
  const got = JSON.parse(`${(await runMemDb(t, ['get', 'session', '--json'], options)).stdout}`) as {
    expiresAt: string;
  };
  const leftMs = Date.parse(got.expiresAt) - Date.now();
  t.true(leftMs > 3_000_000 && leftMs <= 3_600_000, got.expiresAt);
  const exported = withoutOrigin((await runMemDb(t, ['export'], options)).stdout);
  t.is(exported.trimEnd().split('\n').length, 2503);
  t.true(exported.includes('{"keyBase64":"AP8=","valueBase64":"/g=="}'));
  const refused = await runMemDb(t, from, { ...options, environment: { MEMDB_URL: node.url } });
  t.regex(refused.stderr, /NOAUTH.*REDISCLI_AUTH/s);

  const fromDatabase = (number: number) =>
    runMemDb(t, ['import', '--from', `redis://127.0.0.1:${port}/${number}`], options);
  t.regex((await fromDatabase(2)).stderr, /DB index is out of range/);
  t.regex((await fromDatabase(256)).stderr, /MemDB has the databases 0 to 255/);

  await redis.select(1);
  await redis.set('n:1', 'of database 1');
  t.is(`${(await fromDatabase(1)).stdout}`, '1 key stored\n');
  const db = await connect(node.url);
  t.teardown(() => db.close());
  t.is(await db.get('n:1'), '1');
  t.is(await db.get(Buffer.concat([prefixOfDatabase(1n), Buffer.from('n:1')])), 'of database 1');
});
