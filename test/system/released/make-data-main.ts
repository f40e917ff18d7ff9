/**
 * Lets a release make the data that `stored-data.sim.long.test.ts` opens:
 *
 *     node dist/test/system/released/make-data-main.js BIN/memdb.js CLIENT/index.js test/system/released/from-VERSION.tar.br
 *
 * The archive has a backup, an export, and four data directories that were killed amid serial writes and a join. If its
 * name has `converting`, three nodes begin in format 4, and are killed amid the conversion of their tree.
 */

import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { brotliCompressSync, constants } from 'node:zlib';
import type { Client } from '@memdb/client';
import { Redis } from 'ioredis';
import { Child } from '../../../bench/servers/child.js';
import { newKey, writeKeysFile } from '../../../bench/servers/keys-file.js';
import { COUNTERS, describeSpaces, type Expected, LEDGERS, STRINGS } from './stored-data.js';

const [program, library, archive] = process.argv.slice(2, 5).map((path) => resolve(path));
const isConverting = archive.includes('converting');
const directory = mkdtempSync(join(tmpdir(), 'memdb-release-'));
const [PORT, YEARS_MS] = [24_000, 5 * 365 * 86_400_000];
const secretOf = (role: string): string => Buffer.alloc(32, role).toString('base64url');
const urlOf = (role: string): string => `memdb://${role}:${secretOf(role)}@127.0.0.1:${PORT + 1}`;
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

const memdb = (...words: string[]): string =>
  execFileSync(process.execPath, [program, ...words], {
    cwd: directory,
    env: { MEMDB_URL: urlOf('client'), MEMDB_AUTH_KEYS_FILE: 'keys.toml' },
    encoding: 'utf8',
  });
const hasCollections = !memdb('--version').includes('0.1.0');

const nodes: Child[] = [];
process.once('exit', () => rmSync(directory, { recursive: true }));

function start(number: number, settings = ''): void {
  const config = `
    [node]
    data_dir = "n${number}"
    listen = "127.0.0.1:${PORT + number}"
    http = "127.0.0.1:${PORT + 100 + number}"
    host = "n${number}"
    [auth]
    keys_file = "keys.toml"
    ${hasCollections ? `[redis]\nlisten = "127.0.0.1:${PORT + 200 + number}"` : ''}
    [storage]
    segment_size = "1MiB"
    [limits]
    max_value = "64KiB"
    request_timeout = "20s"
    [cluster]
    seeds = ${JSON.stringify([1, 2, 3].map((seed) => `127.0.0.1:${PORT + seed}`))}
    founders = 3
    partitions = 8
    ${settings}`;
  writeFileSync(join(directory, `n${number}.toml`), config);
  nodes.push(
    new Child(`n${number}`, [process.execPath, program, 'server', '--config', `n${number}.toml`], { directory }),
  );
}

async function killAll(): Promise<void> {
  await Promise.all(nodes.splice(0).map((node) => node.kill()));
}

const bytesBySegment = new Map<string, number>();

/** About the bytes that the first node has logged, also in segments that are gone by now. The unused rest of a segment is zeros. */
async function loggedBytes(): Promise<number> {
  const log = join(directory, 'n1/log');
  const segments = readdirSync(log).filter((name) => name.endsWith('.seg'));
  for (const name of segments) {
    // A starting node removes its spare segments.
    const bytes = await readFile(join(log, name)).catch(() => Buffer.alloc(0));
    const end = bytes.indexOf(Buffer.alloc(8192));
    bytesBySegment.set(name, Math.max(bytesBySegment.get(name) ?? 0, end === -1 ? bytes.length : end));
  }
  return [...bytesBySegment.values()].reduce((sum, bytes) => sum + bytes);
}

/** Writes collections and atomic databases, and returns what the release answers to reads of them. */
async function writeCollections(): Promise<Expected['replies']> {
  const url = memdb('redis-url', '--config', 'n1.toml', '--database', '0').replace(/\/0\s*$/, '');
  const replies: Expected['replies'] = [];
  for (const db of [0, 16]) {
    const redis = new Redis(url, { db, protocol: 2 });
    const run = (line: string) => redis.call(...(line.split(' ') as [string]));
    const names = range(db === 0 ? 0 : isConverting ? 6000 : 1500).map((at) => `key:${at}`);
    for (let at = 0; at < names.length; at += 500)
      await redis.mset(
        names.slice(at, at + 500).flatMap((name) => [name, `of ${name}`.padEnd(isConverting ? 400 : 0)]),
      );
    const fields = range(600).map((at) => `f${at} ${at}`);
    const writes = [`hset hash ${fields.join(' ')}`, 'sadd set a', 'zadd zset 1 a 2.5 b', 'rpush list a b c'];
    writes.push('xadd stream 1-1 f v', `set long ${'x'.repeat(9000)}`, `pexpire list ${YEARS_MS}`);
    // These stay in the journal, above the last checkpoint.
    if (db !== 0) writes.push('del key:7', 'append key:8 !', 'rename key:9 renamed', 'hdel hash f3');
    for (const line of writes) await run(line);
    const reads = ['hlen hash', 'hmget hash f3 f599', 'smembers set', 'zrange zset 0 -1 withscores'];
    reads.push('lrange list 0 -1', 'pexpiretime list', 'xrange stream - +', 'get long');
    if (db !== 0) reads.push('dbsize', `mget renamed ${names.filter((_, at) => at < 10 || at % 7 === 0).join(' ')}`);
    for (const line of reads) replies.push([db, line, await run(line)]);
    redis.disconnect();
  }
  return replies;
}

/** A space that is only a root, one with pages and deletions, and one that expires. */
async function writeSpaces(): Promise<unknown> {
  const [small, large, trial] = ['small', 'large', 'trial'].map((name) => db.space(`space:${name}`));
  await large.setMany(range(1500).map((at) => [`key:${at}`, `of key:${at}`]));
  await large.deleteMany(range(200).map((at) => `key:${7 * at}`));
  await large.setMany([300, 65_000].map((length) => [`long:${length}`, 'x'.repeat(length)]));
  await large.hash('hash').setMany(range(600).map((at) => [`f${at}`, `${at}`]));
  await large.list('list').pushLast(['a', 'b', 'c']);
  for (const space of [small, large, trial]) {
    await space.set('expiring', 'later', { ttlMs: YEARS_MS });
    await space.set('plan', 'free');
  }
  await trial.expire({ ttlMs: 2 * YEARS_MS });
  return describeSpaces(db);
}

const keys = ['client', 'node', 'admin'].map((role) => newKey(role, role, secretOf(role)));
writeKeysFile(join(directory, 'keys.toml'), keys);
for (const number of [1, 2, 3]) start(number, isConverting ? 'format = 4' : '');
const { connect } = await import(library);
const patience = { timeoutMs: 60_000, connectTimeoutMs: 60_000 };
const db: Client = await connect(urlOf('client'), patience);
const admin: Client = await connect(urlOf('admin'), { ...patience, role: 'admin' });

for (const [key, value] of STRINGS) {
  if (key.startsWith('serial')) await db.cas(key, undefined, value ?? 'deleted');
  else await db.set(key, value ?? 'deleted', key.startsWith('expiring') ? { ttlMs: YEARS_MS } : {});
  if (value === undefined) await db.delete(key);
}
await db.counter('plain').add(COUNTERS.plain, { consistency: 'all' });
await db.counter('serial').add(COUNTERS.serial, { consistency: 'serial' });
const replies = hasCollections ? await writeCollections() : [];
const spaces = 'space' in db ? await writeSpaces() : undefined;
const acknowledged = LEDGERS.map(() => 0);
if (!isConverting) {
  if (/^ +export /m.test(memdb('--help'))) writeFileSync(join(directory, 'export.jsonl'), memdb('export'));
  memdb('backup', '--to', 'backup');
  for (const [at, key] of LEDGERS.entries())
    void (async () => {
      while (await db.cas(key, acknowledged[at] === 0 ? undefined : `${acknowledged[at]}`, `${acknowledged[at] + 1}`))
        acknowledged[at]++;
    })().catch(() => {});
  while (Math.min(...acknowledged) < 20) await setTimeout(1);
  start(4);
  while ((await admin.admin.topology()).pending?.owners.includes(4) !== true) await setTimeout(1);
} else {
  await killAll();
  const before = await loggedBytes();
  for (const number of [1, 2, 3]) start(number);
  // Only the conversion writes this much.
  while ((await loggedBytes()) < before + 100_000) await setTimeout(1);
}
await killAll();
const expected: Expected = { madeAtMs: Date.now(), replies, acknowledged, spaces };
writeFileSync(join(directory, 'expected.json'), JSON.stringify(expected));
const leftOut = ['--exclude=LOCK*', '--exclude=*.toml', '--owner=0', '--group=0', '--numeric-owner'];
const tar = execFileSync('tar', ['-c', ...leftOut, '.'], { cwd: directory, maxBuffer: 2 ** 28 });
// The widest window finds the same records in the logs of all nodes.
const params = {
  [constants.BROTLI_PARAM_QUALITY]: 9,
  [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
};
writeFileSync(archive, brotliCompressSync(tar, { params }));
process.exit();
