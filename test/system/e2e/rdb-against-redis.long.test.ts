import { createReadStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@memdb/client';
import { type CommandWords, type RespValue, textBytes } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import type { EntryOrRejection } from '../../../src/migrate/entry.js';
import { entryToJson } from '../../../src/migrate/files/entry-json.js';
import { exportRdb, RDB_READERS } from '../../../src/migrate/files/export-rdb.js';
import { readFile } from '../../../src/migrate/files/read-file.js';
import { Follower } from '../../../src/migrate/follow/follower.js';
import { Omissions } from '../../../src/migrate/omissions.js';
import { errorOf, textOf } from '../../../src/migrate/replies.js';
import { Selection } from '../../../src/migrate/selection.js';
import { RedisConnection } from '../../../src/migrate/source/redis-connection.js';
import { importEntries } from '../../../src/migrate/target/import-entries.js';
import { DatabaseRange } from '../../../src/model/database-range.js';
import { openScratchFile } from '../../../src/platform/disk/scratch-file.js';
import { readPayload, writePayload } from '../../../src/rdb/payload.js';
import { UNCHANGED } from '../../../src/redis/proposer/sent-commands.js';
import { contentsOf, fillWithEveryType, hasCommand, LIBRARY } from './every-type.js';
import { freePorts } from './free-ports.js';
import { temporaryDirectory } from './memdb-process.js';
import { hasRedis, startRedis } from './redis-process.js';
import { sourceAt, sourceOptions } from './redis-source.js';

/**
 * What import and export read and write, with a second Redis in the place of an atomic database. So the server judges the
 * files and commands. `REDIS_SERVER` names another server.
 */

const DEBUG = ['--enable-debug-command', 'yes', '--repl-diskless-sync-delay', '0'];

function respOf(reply: RespValue): string {
  if (reply instanceof Uint8Array) return `$${reply.length}\r\n${textOf(reply)}\r\n`;
  if (Array.isArray(reply)) return `*${reply.length}\r\n${reply.map(respOf).join('')}`;
  if (reply === null || typeof reply !== 'object') return reply === null ? '$-1\r\n' : `:${reply}\r\n`;
  return errorOf(reply) === undefined ? `+${textOf(reply)}\r\n` : `-${errorOf(reply)}\r\n`;
}

/** Redis has no versions of keys. Nobody else writes here, so one version serves, and a guard always holds. */
function inRedis([name, ...given]: CommandWords, hasExpiries: boolean): CommandWords[] {
  if (textOf(name) === 'hpexpiretime' && !hasExpiries)
    return [['eval', `return {${given.slice(3).map(() => -1)}}`, '0'].map(textBytes)];
  if (textOf(name) === UNCHANGED) return [];
  if (textOf(name) === 'memdb.versions') return [['eval', 'return {1}', '0'].map(textBytes)];
  return [[textBytes(textOf(name).replace('memdb.xclaim', 'xclaim')), ...given]];
}

/** The options of an import into database 16, which the server at this port plays. */
async function targetAt(t: ExecutionContext, port: number, hasExpiries: boolean) {
  const source = sourceOptions(`redis://127.0.0.1:${port}`);
  const connection = await RedisConnection.open(source.address, source);
  t.teardown(() => connection.close());
  const relayCommands = async (_key: unknown, commands: readonly CommandWords[]) => ({
    replies: (await connection.pipeline(commands.flatMap((words) => inRedis(words, hasExpiries)))).map((reply) =>
      textBytes(respOf(reply)),
    ),
  });
  return {
    ...{ client: { relayCommands } as unknown as Client, call: connection.attempt, timeoutMs: 60_000, nowMs: Date.now },
    omissions: new Omissions(() => {}),
    room: {
      async *admit(lines: AsyncIterable<EntryOrRejection>) {
        for await (const line of lines) yield [line];
      },
      losses: async () => [],
    },
    keepsExisting: false,
    onProgress: () => {},
  };
}

function withTwo(
  title: string,
  run: (t: ExecutionContext, from: Redis, to: Redis, port: number) => Promise<void>,
): void {
  test.serial(title, async (t) => {
    if (!hasRedis(7)) {
      t.log('skipped: redis-server 7 or later is not installed');
      t.pass();
      return;
    }
    const port = await freePorts(t, 3);
    const [from, to] = await Promise.all([startRedis(t, port, DEBUG), startRedis(t, port + 1, DEBUG)]);
    await fillWithEveryType(from);
    await run(t, from, to, port);
  });
}

withTwo(
  'every type comes unchanged from an RDB file, from a running server, and through JSON Lines',
  async (t, from, to, port) => {
    await from.save();
    const path = join(((await from.config('GET', 'dir')) as string[])[1], 'dump.rdb');
    const selection = new Selection({ source: 0, atomic: true });
    const running = (): AsyncIterable<EntryOrRejection> => sourceAt(`redis://127.0.0.1:${port}`, { selection });
    async function* json(): AsyncGenerator<Uint8Array> {
      for await (const line of running())
        if ('entry' in line && line.entry.kind !== 'space')
          yield Buffer.from(`${JSON.stringify(entryToJson(line.entry))}\n`);
    }
    const file = { encoding: undefined, nowMs: Date.now };
    const sources = [
      readFile(createReadStream(path), { ...file, path, selection }),
      running(),
      readFile(json(), { ...file, path: '-' }),
    ];
    const expected = await contentsOf(from);
    for (const source of sources) {
      await Promise.all([to.flushall(), to.call('function', 'flush')]);
      const target = await targetAt(t, port + 1, true);
      t.like(await importEntries({ ...target, source }), { keys: await from.dbsize(), libraries: 1 });
      t.deepEqual(target.omissions.clauses, []);
      t.deepEqual(await contentsOf(to), expected);
    }
  },
);

withTwo(
  'a server starts from an exported RDB file with all that was there, and takes the payloads',
  async (t, from, to, port) => {
    const hasExpiries = await hasCommand(from, 'hpexpireat');
    const newest = /valkey_version/.test(await from.info()) ? 'valkey-9' : 'redis-7.4';
    const keys = await from.keysBuffer('*');
    async function* addresses() {
      for (const key of keys) yield { key, database: 16 };
    }
    const exportFor = async (server: keyof typeof RDB_READERS): Promise<{ file: Buffer; incomplete: string[] }> => {
      const [pieces, incomplete]: [Uint8Array[], string[]] = [[], []];
      await exportRdb({
        ...(await targetAt(t, port, hasExpiries)),
        ...{
          addresses: addresses(),
          copied: () => [],
          libraries: [LIBRARY],
          range: DatabaseRange.ALL,
          isOneDatabase: false,
          merges: false,
          ...RDB_READERS[server],
        },
        onSpace: () => t.fail('Redis has no spaces'),
        write: async (bytes) => void pieces.push(bytes),
        onIncomplete: (subject) => incomplete.push(typeof subject === 'string' ? subject : textOf(subject.key)),
      });
      return { file: Buffer.concat(pieces), incomplete };
    };
    t.deepEqual((await exportFor('redis-7.0')).incomplete.sort(), hasExpiries ? ['hash', 'long hash'] : []);
    const directory = temporaryDirectory(t);
    writeFileSync(join(directory, 'dump.rdb'), (await exportFor(hasExpiries ? newest : 'redis-7.0')).file);
    const started = await startRedis(t, port + 2, [...DEBUG, '--dir', directory, '--sanitize-dump-payload', 'yes']);
    t.deepEqual(await contentsOf(started), await contentsOf(from));

    await to.call('function', 'load', LIBRARY);
    for (const key of keys) {
      const [payload, expiresAtMs] = await Promise.all([from.dumpBuffer(key), from.pexpiretime(key)]);
      const value = readPayload(payload);
      // Redis does not read the payload of a hash with expiries, which is in Valkey's form.
      const isOwn = value.type === 'other' || (value.type === 'hash' && hasExpiries && newest === 'redis-7.4');
      await to.restore(
        key,
        Math.max(0, expiresAtMs),
        isOwn ? payload : Buffer.from(writePayload(value, Date.now())),
        'ABSTTL',
      );
    }
    t.deepEqual(await contentsOf(to), await contentsOf(from));
  },
);

withTwo('a follower repeats what a server sends for groups, expiries and libraries', async (t, from, to, port) => {
  const hasExpiries = await hasCommand(from, 'hpexpireat');
  const { promise: inStep, resolve } = withResolver();
  const follower = new Follower({
    ...sourceOptions(`redis://127.0.0.1:${port}`, { selection: new Selection({ source: 0, atomic: true }) }),
    ...(await targetAt(t, port + 1, hasExpiries)),
    ...{ openScratchFile, spoolMemoryBytes: 1000, mirrors: false, triesPsync: true, skipsOtherTypes: false },
    onStatus: ({ isInStep }) => (isInStep ? resolve() : undefined),
  });
  const ended = follower.run();
  await Promise.race([inStep, ended]);
  const lines = [
    'xreadgroup group readers third count 5 streams stream >',
    'xautoclaim stream readers second 0 0 count 2',
    'xgroup create new readers $ mkstream',
    'xadd new maxlen ~ 1 limit 10 * limit 1',
    'xtrim new minid ~ 0 limit 10',
    'set a 1 ex 3600 nx get',
    'set a 2 keepttl',
    'expire a 7200 gt',
    'getex compressed ex 3600',
    'psetex b 3600000 1',
    'rename b c',
    'copy hash copied',
    'sort intset by nosort store sorted',
    'incrbyfloat a 0.1',
    'spop set',
    'move a 1',
    'function delete sums',
    ...(hasExpiries
      ? ['hexpire hash 7200 fields 2 b none', 'hexpire hash 5400 lt fields 3 a b c', 'hpersist hash fields 1 a']
      : []),
    ...((await hasCommand(from, 'hsetex'))
      ? ['hsetex h ex 3600 fields 2 x 1 y 2', 'hgetex h ex 7200 fields 1 x', 'hincrbyfloat h y 1']
      : []),
  ];
  for (const [name, ...given] of lines.map((line) => line.split(' '))) await from.call(name, ...given);
  await from.call('function', 'load', LIBRARY.replace('sums', 'other'));
  await from.restore('restored', 3_600_000, await from.dumpBuffer('zset'));
  follower.stop();
  t.like(await ended, { isInStep: true });
  t.deepEqual(await contentsOf(to), await contentsOf(from));
});

function withResolver(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
