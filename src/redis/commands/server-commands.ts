import { byteText } from '@memdb/protocol';
import { allDone } from './all-done.js';
import { type Arguments, integerOf, OptionReader, optionOf, syntaxError, wrongArity } from './arguments.js';
import { type Command, onNoKey, type ServerCommand, type ServerContext, subcommandOf } from './command.js';
import type { Database } from './database.js';
import { literalPrefix, matchesGlob } from './glob.js';
import { OK, RedisError, type Reply, Report, Status } from './reply.js';

const NO_BYTES = new Uint8Array(0);
const CURSOR = /^\d{1,16}$/;
const SCAN_COUNT = 10;
/** Concurrent deletions during FLUSHDB and FLUSHALL. */
const FLUSHED_AT_ONCE = 256;
/** DBSIZE counts exactly up to this size. Above it, the reply is the node's estimate for all databases together. */
const COUNTED_KEYS_MAX = 10_000;

export function serverCommand(name: string, arity: number, run: ServerCommand['run'], flag = 'fast'): Command {
  return { kind: 'server', name, arity, flags: [flag], keys: [0, 0, 0], isAboutAllKeys: false, run };
}

function onAllKeys(name: string, arity: number, flag: string, run: ServerCommand['run']): Command {
  return { kind: 'server', name, arity, flags: [flag], keys: [0, 0, 0], isAboutAllKeys: true, run };
}

/** Commands that are about no single key. `commands` is the whole table. */
export function serverCommands(commands: () => ReadonlyMap<string, Command>): readonly Command[] {
  return [
    onNoKey('ping', -1, ([text, ...more]) => {
      if (more.length > 0) throw wrongArity('ping');
      return text ?? new Status('PONG');
    }),
    onNoKey('echo', 2, ([text]) => text),
    onNoKey('time', 1, (_given, { nowMs }) => {
      const microseconds = Math.round((nowMs % 1000) * 1000);
      return [`${Math.floor(nowMs / 1000)}`, `${microseconds}`];
    }),
    onAllKeys('dbsize', 1, 'readonly', countKeys),
    onAllKeys('scan', -2, 'readonly', scan),
    onAllKeys('keys', 2, 'readonly', ([pattern], { database }) => allKeys(database, pattern)),
    onAllKeys('flushdb', -1, 'write', (given, context) => flush('FLUSHDB', given, context)),
    onAllKeys('flushall', -1, 'write', (given, context) => flush('FLUSHALL', given, context)),
    serverCommand('wait', 3, ([copies, timeout]) => {
      integerOf(copies);
      if (integerOf(timeout, 'ERR timeout is not an integer or out of range') < 0n)
        throw new RedisError('ERR timeout is negative');
      // An acknowledged write is on a majority already; further copies are not counted.
      return 0;
    }),
    serverCommand('info', -1, (given, context) => new Report(infoText(given, context))),
    serverCommand('config', -2, config, 'admin'),
    serverCommand('command', -1, (given) => describeCommands(given, commands())),
  ];
}

async function scan(given: Arguments, { database }: ServerContext): Promise<Reply> {
  const cursor = byteText(given[0]);
  if (!CURSOR.test(cursor)) throw new RedisError('ERR invalid cursor');
  const options = new OptionReader(given, 1);
  let pattern: Uint8Array | undefined;
  let count = SCAN_COUNT;
  let hasType = true;
  while (!options.isOver) {
    const option = options.option();
    if (option === 'MATCH') pattern = options.value();
    else if (option === 'COUNT') {
      count = Number(integerOf(options.value()));
      if (count < 1) syntaxError();
    } else if (option === 'TYPE') hasType = optionOf(options.value()) === 'STRING';
    else syntaxError();
  }
  const found: Uint8Array[] = [];
  let next = Number(cursor);
  do {
    const page = await database.scan(next, pattern === undefined ? NO_BYTES : literalPrefix(pattern));
    for (const key of page.keys) {
      if (hasType && (pattern === undefined || matchesGlob(pattern, key))) found.push(key);
    }
    next = page.next;
  } while (next !== 0 && found.length < count);
  return [`${next}`, found];
}

async function allKeys(database: Database, pattern: Uint8Array): Promise<Uint8Array[]> {
  const found: Uint8Array[] = [];
  for await (const keys of database.pages(literalPrefix(pattern))) {
    for (const key of keys) if (matchesGlob(pattern, key)) found.push(key);
  }
  return found;
}

async function countKeys(_given: Arguments, { database, keyCount }: ServerContext): Promise<number> {
  const estimate = keyCount();
  if (estimate > COUNTED_KEYS_MAX) return estimate;
  let count = 0;
  for await (const keys of database.pages(NO_BYTES)) count += keys.length;
  return count;
}

/** The commands that flush accept SYNC or ASYNC, and ignore it. Throws RedisError for anything else. */
export function checkFlushMode(given: Arguments): void {
  if (given.length > 1 || (given.length === 1 && !['SYNC', 'ASYNC'].includes(optionOf(given[0])))) syntaxError();
}

/** Deletes every key that is there when it begins. */
async function flush(command: 'FLUSHDB' | 'FLUSHALL', given: Arguments, context: ServerContext): Promise<Reply> {
  checkFlushMode(given);
  context.onFlush(command);
  const database = command === 'FLUSHALL' ? context.allDatabases() : context.database;
  for await (const keys of database.pages(NO_BYTES)) {
    for (let at = 0; at < keys.length; at += FLUSHED_AT_ONCE) {
      await allDone(keys.slice(at, at + FLUSHED_AT_ONCE).map((key) => database.delete(key)));
    }
  }
  return OK;
}

function infoText(given: Arguments, { facts }: ServerContext): string {
  const wanted = given.map(optionOf);
  const isAll = wanted.length === 0 || wanted.some((name) => ['ALL', 'DEFAULT', 'EVERYTHING'].includes(name));
  const sections = [...facts()].filter(([name]) => isAll || wanted.includes(name.toUpperCase()));
  const lines = sections.map(([name, fields]) => {
    const texts = Object.entries(fields).map(([field, value]) => `${field}:${value}\r\n`);
    return `# ${name}\r\n${texts.join('')}`;
  });
  return lines.join('\r\n');
}

/** Settings that tools read with CONFIG GET when they start. All are fixed. */
const SETTINGS: readonly (readonly [string, string])[] = [
  ['save', ''],
  ['databases', '16'],
  ['maxmemory', '0'],
  ['timeout', '0'],
  ['replica-read-only', 'yes'],
  ['proto-max-bulk-len', '536870912'],
  ['notify-keyspace-events', 'AKE'],
];

function config(given: Arguments, { facts }: ServerContext): Reply {
  const subcommand = subcommandOf('config', { GET: -3, SET: -4 }, given);
  const [, ...patterns] = given;
  if (subcommand === 'SET') {
    // Programs enable notifications before they subscribe. Here notifications are always on.
    const [name, value] = patterns.map(byteText);
    const isOn = name.toLowerCase() === 'notify-keyspace-events' && /^[AKEg$xelshztd]+$/.test(value);
    if (isOn && patterns.length === 2) return OK;
    throw new RedisError('ERR MemDB is configured in /etc/memdb, and settings of the cluster by memdb setting');
  }
  const isAsked = (name: string): boolean =>
    patterns.some((pattern) => matchesGlob(Buffer.from(byteText(pattern).toLowerCase()), Buffer.from(name)));
  const hasLog = facts().get('Persistence')?.aof_enabled !== 0;
  return new Map([...SETTINGS, ['appendonly', hasLog ? 'yes' : 'no'] as const].filter(([name]) => isAsked(name)));
}

function describeCommands(given: Arguments, commands: ReadonlyMap<string, Command>): Reply {
  const all = [...commands.values()];
  if (given.length === 0) return all.map(describe);
  const [, ...names] = given;
  // DOCS is left out, so that redis-cli falls back to its built-in help.
  switch (subcommandOf('command', { COUNT: 2, LIST: -2, INFO: -2 }, given)) {
    case 'COUNT':
      return all.length;
    case 'LIST':
      return all.map(({ name }) => name);
    default:
      if (names.length === 0) return all.map(describe);
      return names.map((name) => {
        const command = commands.get(byteText(name).toLowerCase());
        return command === undefined ? null : describe(command);
      });
  }
}

function describe({ name, arity, flags, keys }: Command): Reply {
  return [name, arity, flags.map((flag) => new Status(flag)), ...keys, [], [], [], []];
}
