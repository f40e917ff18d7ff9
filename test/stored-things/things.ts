import type { Client, CounterOptions, Version } from '@memdb/client';
import { breakLock, sendCommands } from '@memdb/client/tools';
import {
  byteText,
  decodeLockLine,
  type ElementsTypeName,
  JOB_ID_BYTES,
  JOB_STATES,
  type RespValue,
} from '@memdb/protocol';
import { PART_ELEMENTS } from '../../src/migrate/collection-part.js';
import { databaseKeyPrefix } from '../../src/model/database-prefix.js';
import { NO_LIBRARIES } from '../../src/redis/commands/functions/libraries.js';
import { StoredLibraries } from '../../src/redis/commands/functions/stored-libraries.js';
import { ClientDatabase } from '../../src/remote-redis/client-database.js';

/** The rows of the table in `tools.sim.long.test.ts`: each kind of thing that a cluster stores. */

/** Where a thing is stored. */
export interface Site {
  /** A client with all rights, and without a `keyPrefix`. */
  readonly db: Client;
  /** The name of the thing, in a main store with the prefix of its application. */
  readonly name: string;
  /** The number that a database of its application's Redis store has in the cluster. */
  readonly database: number;
  /** A time that no test reaches. */
  readonly laterMs: number;
}

type Step = (site: Site) => Promise<unknown>;

export interface Thing {
  /** A store of the application `shop`, or `cluster` for what belongs to none. */
  readonly store: 'main' | 'redis' | 'cluster';
  /** Set if it is in a database from 1 to 15. */
  readonly isInOtherDatabase?: true;
  /** What the tools should count of it. The keys include those in spaces, and the locks. */
  readonly counts: Partial<
    Record<'keys' | 'spaces' | 'counters' | 'locks' | 'libraries' | 'jobs' | 'receipts' | 'indexes', number>
  >;
  /** Stores it. A space gets back what `change` has deleted. */
  readonly write: Step;
  /** Gives it another value. A space loses one key unless it has none, and gets the key `newer`. */
  readonly change: Step;
  readonly erase: Step;
  /** All that a program can see of it. */
  readonly read: Step;
  /** What a copy under another name has of that. Default: all. */
  readonly copied?: (seen: unknown) => unknown;
}

/** The values of things contain this, so that a test can look for them on a disk. */
export const MARK = 'confidential';

type Words = (string | number)[];
/** Redis commands without their key, which follows the name and a subcommand. */
type Commands = (site: Site) => Words[];

const shown = (reply: RespValue): unknown =>
  reply instanceof Uint8Array ? byteText(reply) : Array.isArray(reply) ? reply.map(shown) : reply;

/** Runs commands on one key. */
type Runner = (site: Site, commands: Words[]) => Promise<unknown[]>;

function runner(placeOf: (site: Site) => [stored: string | Uint8Array, key: string, isSpace?: true]): Runner {
  return async (site, commands) => {
    const [stored, key, space] = placeOf(site);
    const whole = commands.map(([name, ...rest]) => [...`${name}`.split(' '), key, ...rest]);
    return (await sendCommands(site.db, stored, whole, true, space && { space })).map(shown);
  };
}

const READS: Record<ElementsTypeName | 'string' | 'none', Words[]> = {
  none: [],
  string: [['get']],
  hash: [['hgetall'], ['hpexpiretime', 'fields', 1, 'a']],
  set: [['smembers']],
  zset: [['zrange', 0, -1, 'withscores']],
  list: [['lrange', 0, -1]],
  stream: [['xrange', '-', '+'], ['xinfo groups'], ['xpending', 'workers']],
};

async function readKey(run: Runner, site: Site): Promise<unknown> {
  const [type] = (await run(site, [['type']])) as [{ status: keyof typeof READS }];
  return [type, await run(site, [['pexpiretime'], ...READS[type.status]])];
}

/** A key that Redis commands make. */
function key(store: Thing['store'], run: Runner, commands: Commands): Thing {
  return {
    store,
    counts: { keys: 1 },
    write: (site) => run(site, [['del'], ...commands(site)]),
    change: (site) => run(site, [['set', 'newer']]),
    erase: (site) => run(site, [['del']]),
    read: (site) => readKey(run, site),
  };
}

const IN_MAIN_STORE = runner(({ name }) => [name, name]);
const IN_REDIS_STORE = runner(({ database, name }) => [databaseKeyPrefix(database), name]);
const IN_SPACE = runner(({ name }) => [name, 'k', true]);

/** A space with the key `k`, which the commands make, and one other. `more` is whatever else it gets. */
function space(commands: Commands, more?: Step): Thing {
  const inner = key('main', IN_SPACE, commands);
  return {
    store: 'main',
    counts: { keys: 2, spaces: 1 },
    write: async (site) => [
      await inner.write(site),
      await site.db.space(site.name).set('plan', 'pro'),
      await more?.(site),
    ],
    change: async (site) => [await site.db.space(site.name).set('newer', 'v'), await inner.erase(site)],
    erase: ({ db, name }) => db.space(name).drop(),
    read: async (site) => {
      const handle = site.db.space(site.name);
      return [await Array.fromAsync(handle.range()), await handle.expiresAt(), await inner.read(site)];
    },
  };
}

/** A string that the client's own calls write and read, since a command would make a plain key serial. */
function string(
  write: Step,
  store: Thing['store'] = 'main',
  keyOf = (name: string): string | Uint8Array => name,
): Thing {
  return {
    store,
    counts: { keys: 1 },
    write,
    change: ({ db, name }) => db.set(keyOf(name), 'newer'),
    erase: ({ db, name }) => db.delete(keyOf(name)),
    read: async ({ db, name }) => {
      const { bytes, expiresAt } = await db.getVersion(keyOf(name));
      return [bytes && byteText(bytes), expiresAt];
    },
  };
}

function counter(optionsOf: (site: Site) => CounterOptions): Thing {
  const handle = (site: Site) => site.db.counter(site.name, optionsOf(site));
  return {
    store: 'main',
    counts: { counters: 1 },
    write: (site) => handle(site).add(42n),
    change: (site) => handle(site).add(1n),
    erase: (site) => handle(site).delete(),
    read: ({ db, name }) => db.counter(name).parts(),
  };
}

/** A lock under the name with this suffix. Each holder has another id, so only its lease is compared. */
function lock(suffix: string, write: Step): Thing {
  const read = async ({ db, name }: Site) => {
    const bytes = await db.getBytes(name + suffix);
    return bytes && (decodeLockLine(bytes)?.map(({ leaseMs }) => leaseMs) ?? byteText(bytes));
  };
  const erase: Step = async (site) =>
    Array.isArray(await read(site))
      ? breakLock(site.db, Buffer.from(site.name + suffix), 'all')
      : site.db.delete(site.name + suffix);
  const change: Step = async (site) => [await erase(site), await site.db.set(site.name + suffix, 'newer')];
  return { store: 'main', counts: { keys: 1, locks: 1 }, write, change, erase, read };
}

/** It has the form of a lock, but is data. Each claim has other bytes, so the later writes store the first one again. */
function claim(): Thing {
  const firsts = new Map<string, Version>();
  const write: Step = async ({ db, name }) => {
    const [key, first] = [`${name}:period`, firsts.get(name)];
    if (first?.bytes !== undefined) return db.set(key, first.bytes, { expiresAt: first.expiresAt });
    await db.claimPeriod(name, DAY_MS);
    return firsts.set(name, await db.getVersion(key));
  };
  return { ...lock(':period', write), counts: { keys: 1 }, erase: ({ db, name }) => db.delete(`${name}:period`) };
}

function library(): Thing {
  const stored = ({ db }: Site) =>
    new StoredLibraries(new ClientDatabase(db, { nowMs: () => 0, prefix: undefined }), { libraries: NO_LIBRARIES });
  const load =
    (text: string): Step =>
    (site) => {
      const code = `#!lua name=${site.name}\nredis.register_function('f', function() return '${text}' end)`;
      return stored(site).change(() =>
        NO_LIBRARIES.with([{ name: site.name, code, functions: [{ name: 'f', description: null, flags: [] }] }]),
      );
    };
  return {
    store: 'cluster',
    counts: { libraries: 1 },
    write: load(MARK),
    change: load('newer'),
    erase: (site) => stored(site).change(() => NO_LIBRARIES),
    read: async (site) => (await stored(site).read()).all.map(({ code }) => code),
  };
}

const expire: Step = ({ db, name, laterMs }) => db.space(name).expire({ expiresAt: new Date(laterMs) });
const emptied: Step = ({ db, name }) => db.space(name).deleteMany(['k', 'plan']);

const inSpace = async ({ db, name }: Site, ...commands: Words[]): Promise<unknown[]> =>
  (await sendCommands(db, name, commands, true, { space: true })).map(shown);

const INDEXES = ['["k",1,"secret"]', '["none:",0,"a","b.c"]'];
const QUEUE = 'shop:hooks';
const idOf = (letter: string): string => letter.repeat(JOB_ID_BYTES);

/** The extras of a space that are the same after each `write`, and that `change` leaves alone. */
const EXTRAS = {
  indexes: {
    count: INDEXES.length,
    write: (site) => inSpace(site, ['memdb.define', ...INDEXES]),
    read: (site) => inSpace(site, ['memdb.indexes'], ['memdb.count', INDEXES[0], '', '', `"${MARK}"`]),
  },
  // One runs, one waits behind it, one for its time, one is held and one has failed.
  jobs: {
    count: 5,
    write: (site) => {
      const load = (state: string, letter: string, key: string, timeMs = site.laterMs): Words => [
        ...['memdb.load', QUEUE, state, idOf(letter), key, 2, site.laterMs, timeMs],
        ...[`"${MARK} ${letter}"`, `error of ${MARK}`],
      ];
      return inSpace(
        site,
        ...[load('held', 'a', MARK, 1e12), load('held', 'b', MARK), load('held', 'c', '')],
        ['memdb.resume', QUEUE],
        ['memdb.take', QUEUE, 1, DAY_MS, 0, 25, 1000],
        ...[load('held', 'd', ''), load('failed', 'e', 'other')],
      );
    },
    // A tool holds each job that has not failed.
    read: async (site) => {
      const pages = await inSpace(site, ...JOB_STATES.map((state) => ['memdb.jobs', QUEUE, state, '', 10, 1]));
      return (pages as [unknown, unknown[][]][])
        .flatMap(([, jobs], at) => jobs.map((job) => job.with(4, JOB_STATES[at] === 'failed')))
        .sort();
    },
  },
  receipts: {
    count: 1,
    write: (site) => inSpace(site, ['memdb.keep', idOf('r'), site.laterMs, MARK, 'load']),
    read: (site) => inSpace(site, ['memdb.receipt', idOf('r'), site.laterMs]),
  },
} satisfies Record<string, { count: number; write: Step; read: Step }>;

function spaceWith(kinds: readonly (keyof typeof EXTRAS)[], hasKeys: boolean): Thing {
  const plain = space(
    () => [['set', JSON.stringify({ secret: MARK })]],
    async (site) => {
      for (const kind of kinds) await EXTRAS[kind].write(site);
      if (!hasKeys) await emptied(site);
    },
  );
  const read = async (site: Site) => ({
    keys: await plain.read(site),
    indexes: await EXTRAS.indexes.read(site),
    jobs: await EXTRAS.jobs.read(site),
    receipts: await EXTRAS.receipts.read(site),
  });
  const counts = Object.fromEntries(kinds.map((kind) => [kind, EXTRAS[kind].count]));
  const copied = (seen: unknown) => ({ ...(seen as object), jobs: [], receipts: [null] });
  return { ...plain, counts: { ...(hasKeys && plain.counts), spaces: 1, ...counts }, read, copied };
}

const DAY_MS = 86_400_000;
const inDatabase3 = (name: string): Uint8Array => Buffer.concat([databaseKeyPrefix(3), Buffer.from(name)]);

/** What a key can hold. Each of these is a row in each of the three places that have keys. */
const VALUES: Record<ElementsTypeName, Commands> & Record<string, Commands> = {
  string: () => [['set', MARK]],
  'expiring string': ({ laterMs }) => [['set', MARK, 'pxat', laterMs]],
  'long string': () => [
    ['set', MARK],
    ['setrange', 20_000, 'end'],
  ],
  hash: ({ laterMs }) => [
    ['hset', 'a', MARK, 'b', 2],
    ['hpexpireat', laterMs, 'fields', 1, 'a'],
  ],
  set: ({ laterMs }) => [
    ['sadd', MARK, 'b'],
    ['pexpireat', laterMs],
  ],
  zset: () => [['zadd', 1.5, MARK, '-inf', 'b']],
  // It takes several parts, and so a staging key.
  list: () => [['rpush', MARK, ...Array.from({ length: PART_ELEMENTS }, (_, at) => at % 10)]],
  stream: () => [
    ['xadd', '1-1', 'job', MARK],
    ['xgroup create', 'workers', 0],
  ],
};

export const THINGS: Record<string, Thing> = {
  ...Object.fromEntries(
    Object.entries(VALUES).flatMap(([value, commands]) => [
      [`${value} of a main store`, key('main', IN_MAIN_STORE, commands)],
      [`${value} of a Redis store`, key('redis', IN_REDIS_STORE, commands)],
      [`${value} in a space`, space(commands)],
    ]),
  ),
  'plain string': string(({ db, name }) => db.set(name, MARK)),
  'expiring plain string': string(({ db, name, laterMs }) => db.set(name, MARK, { expiresAt: new Date(laterMs) })),
  'serial string': string(({ db, name }) => db.cas(name, undefined, MARK)),
  'string of no application': string(({ db, name }) => db.set(name, MARK), 'cluster'),
  'string of database 3': {
    ...string(({ db, name }) => db.set(inDatabase3(name), MARK), 'cluster', inDatabase3),
    isInOtherDatabase: true,
  },
  counter: counter(() => ({})),
  'expiring counter': counter(({ laterMs }) => ({ expiresAt: new Date(laterMs) })),
  'counter with plain adds': counter(() => ({ consistency: 'one' })),
  lock: lock('', ({ db, name }) => db.lock(name, { leaseMs: DAY_MS })),
  'claim of a period': claim(),
  'library of functions': library(),
  'space with an expiry': space(VALUES.string, expire),
  'empty space with an expiry': {
    ...space(VALUES.string, async (site) => [await expire(site), await emptied(site)]),
    counts: { spaces: 1 },
  },
  'space with indexes, jobs and receipts': spaceWith(['indexes', 'jobs', 'receipts'], true),
  'space with only jobs': spaceWith(['jobs'], false),
  'space with only receipts': spaceWith(['receipts'], false),
};
