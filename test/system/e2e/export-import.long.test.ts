import { Readable } from 'node:stream';
import { connect } from '@memdb/client';
import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { Redis } from 'ioredis';
import { entryToJson } from '../../../src/migrate/files/entry-json.js';
import { readFile } from '../../../src/migrate/files/read-file.js';
import { withoutOrigin } from '../../harness/support/export-text.js';
import { runMemDb } from './memdb-process.js';
import { prepare, type SingleNode, start } from './single-node.js';

const COLUMNS = ['key', 'keyBase64', 'counter', 'counterBase64', 'value', 'valueBase64', 'expiresAt'];

type Line = Record<string, string | undefined>;

/** Characters and words that are special in JSON, in CSV or to a text decoder. */
const special = fc.constantFrom(...'"\\,; \t\r\n\0\x7f\ufeff\u2028\ufffd{[=1ä😀', '\r\n', 'null', 'key,value');
const bytes = fc
  .oneof(fc.uint8Array(), fc.string({ unit: 'binary' }), fc.string({ unit: special, maxLength: 4 }))
  .map((content) => Buffer.from(content));
const name = bytes.filter(({ length }) => length > 0);
const expiry = fc.oneof(
  fc.constant([]),
  fc.constantFrom(['EXAT', '4102444800'], ['EX', '2147483647'], ['PXAT', '9223372036854775807'], ['EX', '86400']),
  fc.integer({ min: 4102444800000, max: EXPIRES_AT_MS_MAX }).map((ms) => ['PXAT', `${ms}`]),
);
const key = fc.record({ name, value: bytes, expiry, database: fc.constantFrom(0, 0, 1, 15), isSerial: fc.boolean() });
const amount = fc.oneof(fc.constantFrom(2n ** 63n - 1n, -(2n ** 63n), 1n), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n));
const counter = fc.record({ name, amount, consistency: fc.constantFrom('quorum' as const, 'serial' as const) });

/** CSV as most programs write it: quoted only where necessary. */
function csvOf(lines: readonly Line[]): string {
  const cellOf = (text = '') => (/[",\r\n]|^\s+$|^\ufeff/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);
  const rows = lines.map((line) => COLUMNS.map((column) => cellOf(line[column])));
  return [COLUMNS, ...rows].map((cells) => `${cells.join(',')}\r\n`).join('');
}

test('arbitrary data survives an export and import unchanged, in every format', async (t) => {
  const [from, to] = [await prepare(t), await prepare(t)];
  const redisPort = from.port + 1;
  const small = ['--set', 'cluster.partitions=4'];
  await Promise.all([start(t, from, [...small, '--set', `redis.listen=127.0.0.1:${redisPort}`]), start(t, to, small)]);
  const run = async ({ directory, url }: SingleNode, words: readonly string[], input = '') => {
    const ended = await runMemDb(t, words, { directory, environment: { MEMDB_URL: url }, input: Buffer.from(input) });
    t.is(ended.code, 0, ended.stderr);
    return `${ended.stdout}`;
  };
  const linesOf = (text: string): Line[] =>
    withoutOrigin(text)
      .split('\n')
      .slice(0, -1)
      .sort()
      .map((line) => JSON.parse(line));

  const redisUrl = await run(from, [
    'redis-url',
    '--database',
    '0',
    '--keys',
    from.keysFile,
    '--address',
    `127.0.0.1:${redisPort}`,
  ]);
  const redis = new Redis(redisUrl.trim());
  t.teardown(() => redis.disconnect());
  const keys = await fc.sample(key, { numRuns: 400 });
  for (const { name, value, expiry, database, isSerial } of keys) {
    await redis.select(database);
    await redis.call('SET', name, value, ...expiry, ...(isSerial ? ['GET'] : []));
  }
  const db = await connect(from.url);
  t.teardown(() => db.close());
  const sampled = await fc.sample(counter, { numRuns: 30 });
  const counters = new Map(sampled.map((one) => [one.name.toString('hex'), one]));
  for (const { name, amount, consistency } of counters.values()) await db.counter(name).add(amount, { consistency });

  const exported = await run(from, ['export']);
  const lines = linesOf(exported);
  const names = new Set(keys.map(({ name, database }) => `${database} ${name.toString('hex')}`));
  t.is(lines.length, names.size + [...counters.values()].filter(({ amount }) => amount !== 0n).length);
  t.true(lines.some(({ expiresAt }) => expiresAt === '+275760-09-13T00:00:00.000Z'));

  for (const file of [await run(from, ['export', '--json']), csvOf(lines)]) {
    const read: string[] = [];
    const options = { path: 'file', encoding: undefined, nowMs: Date.now };
    for await (const line of readFile(Readable.from([Buffer.from(file)]), options)) {
      read.push(`${JSON.stringify('entry' in line && line.entry.kind !== 'space' ? entryToJson(line.entry) : line)}\n`);
    }
    // CSV does not tell the kinds of adds.
    const expected = file.startsWith('{') ? lines : lines.map(({ serial: _, plain: __, ...rest }) => rest);
    t.deepEqual(linesOf(read.join('')), expected);
  }

  await run(to, ['import', '-'], exported);
  t.deepEqual(linesOf(await run(to, ['export'])), lines);
});
