import {
  byteText,
  keyPrefixOf,
  MemDbError,
  ownerOfDatabase,
  SpaceCommand,
  textBytes,
  type WireApplication,
} from '@memdb/protocol';
import type { AtomicDatabase } from '../../../collections/atomic-database.js';
import { STRING_TYPE } from '../../../collections/entry.js';
import { Space } from '../../../collections/spaces/space.js';
import { databaseKeyPrefix, isAtomicDatabase } from '../../../model/database-prefix.js';
import { FLUSH } from '../../../model/key-events.js';
import { allRootKeys, isDatabaseKey } from '../../../model/root-keys.js';
import { ReplyList } from '../collections/reply-list.js';
import { type Arguments, numberOf, OptionReader, optionOf, syntaxError } from '../core/arguments.js';
import { type Command, command, described, type RowOptions } from '../core/command.js';
import { type CommandContext, type Database, executeOne, type Fields } from '../core/command-context.js';
import { crossSlotError, type Scope } from '../core/command-facts.js';
import { databaseOfKey } from '../core/database-prefix.js';
import { checkedPattern, literalPrefix, matchesGlob } from '../core/glob.js';
import type { KeySpace } from '../core/key-space.js';
import { KeyConcurrencyLimiter } from '../core/key-window.js';
import { OK, plainReply, RedisError, type Reply } from '../core/reply.js';
import { typeName } from './keys.js';

/**
 * The commands that list, count or delete all keys. An atomic database runs them in one step. In the others they take a
 * scan of the cluster.
 */

const CURSOR_PATTERN = /^\d{1,16}$/;
const SCAN_DEFAULT_COUNT = 10;
/** One SCAN command fetches at most COUNT / `COUNT_PER_PAGE` pages of keys, which bounds its work if few keys match. */
const COUNT_PER_PAGE = 250;
/** Pages of keys that a SCAN may fetch whatever its COUNT; enough for a small database with 256 partitions. */
const SCAN_PAGES_MIN = 4;
/** Memory overhead per key in a reply. */
const LISTED_KEY_BYTES = 128;
/** DBSIZE counts exactly, with a scan, up to this many keys and stored versions. Beyond that it estimates. */
const EXACT_COUNT_KEYS_MAX = 10_000;
const EXACT_COUNT_RECORDS_MAX = 100_000;

/** One SCAN of an atomic database visits at most this many keys, whatever its COUNT. */
const SCAN_COUNT_MAX = 10_000;
/** The steps for matching a name and judging the right to it. */
const NAME_COST = 100;

/** The keys that store the atomic databases. */
const ATOMIC_KEYS: readonly string[] = allRootKeys(0).map(({ key }) => byteText(key));

interface ScanRequest {
  readonly cursor: number;
  readonly pattern: string | undefined;
  readonly count: number;
  readonly type: string | undefined;
}

/** Parses the arguments of SCAN. Throws RedisError. */
function parseScanRequest(args: Arguments): ScanRequest {
  const cursor = args[0];
  if (!CURSOR_PATTERN.test(cursor)) throw new RedisError('ERR invalid cursor');
  const options = new OptionReader(args, 1);
  let pattern: string | undefined;
  let count = SCAN_DEFAULT_COUNT;
  let type: string | undefined;
  while (!options.isExhausted) {
    const option = options.option();
    if (option === 'MATCH') pattern = checkedPattern(options.value());
    else if (option === 'COUNT') {
      count = numberOf(options.value());
      if (count < 1) syntaxError();
    } else if (option === 'TYPE') type = optionOf(options.value()).toLowerCase();
    else syntaxError();
  }
  return { cursor: Number(cursor), pattern, count, type };
}

async function scanCluster(args: Arguments, { database, replyBytesMax }: CommandContext): Promise<Reply> {
  const { cursor, pattern, count, type } = parseScanRequest(args);
  const found = new KeyList(replyBytesMax);
  let next = cursor;
  let pagesLeft = Math.max(SCAN_PAGES_MIN, count / COUNT_PER_PAGE);
  do {
    const page = await database.scan(next, pattern === undefined ? '' : literalPrefix(pattern));
    found.add(type === undefined ? page.keys : await keysOfType(database, page.keys, pattern, type), pattern);
    next = page.next;
  } while (next !== 0 && found.keys.length < count && --pagesLeft > 0 && !found.isFull);
  return [`${next}`, found.keys];
}

/** Reads each matching key. A page of a scan does not say what its keys hold. */
async function keysOfType(database: Database, keys: readonly string[], pattern: string | undefined, type: string) {
  const matching = keys.filter((key) => pattern === undefined || matchesGlob(pattern, key));
  const types = await new KeyConcurrencyLimiter().map(matching, (key) =>
    database.peek(key, ({ value, collection }) => typeName(value && (collection?.type ?? STRING_TYPE))),
  );
  return matching.filter((_key, at) => types[at] === type);
}

async function listClusterKeys([pattern]: Arguments, { database, replyBytesMax }: CommandContext): Promise<Reply> {
  const found = new KeyList(replyBytesMax);
  for await (const keys of database.pages(literalPrefix(checkedPattern(pattern)))) {
    found.add(keys, pattern);
    if (found.isFull) throw new RedisError('ERR too many keys match for one reply; list them with SCAN');
  }
  return found.keys;
}

/** Collects the matching keys for one SCAN or KEYS reply, and tracks the reply's size. */
class KeyList {
  readonly keys: string[] = [];
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /** Adds the keys that match `pattern`. */
  add(keys: readonly string[], pattern: string | undefined): void {
    for (const key of keys) {
      if (pattern !== undefined && !matchesGlob(pattern, key)) continue;
      this.keys.push(key);
      this.#bytes += key.length + LISTED_KEY_BYTES;
    }
  }
}

async function countClusterKeys(
  _given: Arguments,
  { database, selected, rights, estimateKeys }: CommandContext,
): Promise<number> {
  // The estimate counts all keys, so it does not serve a client that may read only some.
  if (rights === undefined || rights.granted.allowsAll('read', selected)) {
    const { keys: estimate, versions } = await estimateKeys();
    if (estimate > EXACT_COUNT_KEYS_MAX || versions > EXACT_COUNT_RECORDS_MAX) return estimate;
  }
  let count = 0;
  for (const prefix of rights?.readablePrefixes ?? [''])
    for await (const keys of database.pages(prefix)) count += keys.length;
  return count;
}

/** FLUSHDB, FLUSHALL and SCRIPT FLUSH accept SYNC or ASYNC, and ignore it. Throws RedisError otherwise. */
export function checkFlushMode(args: Arguments): void {
  if (args.length > 1 || (args.length === 1 && !['SYNC', 'ASYNC'].includes(optionOf(args[0])))) syntaxError();
}

/** What the log says about the reach of a flush, in the cluster's numbers. */
export function flushedDatabases(name: string, { selected, range }: Scope): Fields {
  if (name === 'FLUSHDB') return { database: selected };
  return range.isAll ? {} : { database: range.first, databases: range.count };
}

/** Deletes every key that exists when the command begins, except those of applications that the sender has not selected. */
async function flush(name: 'FLUSHDB' | 'FLUSHALL', args: Arguments, context: CommandContext): Promise<Reply> {
  checkFlushMode(args);
  context.onFlush(name);
  if (name === 'FLUSHDB' && isAtomicDatabase(context.selected))
    return executeOne(context.database, '', ['flushdb'], true);
  if (name === 'FLUSHALL' && !context.range.isAll)
    return flushAtomic(
      context.range.databases.map((one) => byteText(databaseKeyPrefix(one))),
      context,
    );
  const database = name === 'FLUSHALL' ? context.allDatabases() : context.database;
  const window = new KeyConcurrencyLimiter();
  const applications = name === 'FLUSHALL' || context.selected === 0 ? await context.applications() : [];
  for await (const keys of database.pages('')) {
    const removed = outsideApplications(keys, applications).filter((key) => !isDatabaseKey(textBytes(key)));
    await window.map(removed, (key) => deleteAnyKey(database, key));
  }
  if (name === 'FLUSHDB') return OK;
  const roots = outsideApplications(ATOMIC_KEYS, applications);
  const isInUse = await window.map(roots, (key) => database.has(key));
  return flushAtomic(
    roots.filter((_, at) => isInUse[at]),
    context,
  );
}

/** A space refuses its deletion, and is dropped. A held lock refuses both, and stays. */
async function deleteAnyKey(database: Database, key: string): Promise<void> {
  try {
    await database.delete(key);
  } catch (error) {
    unlessWrongType(error);
    await executeOne(database, key, [SpaceCommand.drop], true).catch(unlessWrongType);
  }
}

function unlessWrongType(error: unknown): void {
  if (!(error instanceof MemDbError && error.code === 'wrong-type')) throw error;
}

/** The stored keys that belong to neither store of any of these applications. */
export function outsideApplications(
  keys: readonly string[],
  applications: readonly WireApplication[],
): readonly string[] {
  const prefixes = new Set(applications.map(({ name }) => keyPrefixOf(name)));
  return keys.filter((key) => {
    const { database } = databaseOfKey(textBytes(key));
    return database === 0
      ? !prefixes.has(key.slice(0, key.indexOf(':') + 1))
      : ownerOfDatabase(applications, database) === undefined;
  });
}

/** Empties the atomic databases with these keys, each in a step of its own. It ends after all of them, also if one has failed. */
async function flushAtomic(
  keys: readonly string[],
  { selected, database, allDatabases }: CommandContext,
): Promise<Reply> {
  const own = byteText(databaseKeyPrefix(selected));
  const flushes = keys.map((key) => executeOne(key === own ? database : allDatabases(), key, ['flushdb'], true));
  await Promise.allSettled(flushes);
  return (await Promise.all(flushes)).map(plainReply).find((reply) => reply instanceof RedisError) ?? OK;
}

export function atomicOf({ atomic }: KeySpace): AtomicDatabase {
  if (atomic === undefined)
    throw crossSlotError('this command works on all keys at once, and a transaction works on one key');
  return atomic;
}

/** Whether the sender may read a key. Undefined if it may read all. */
function readableOf({ rights, selected }: KeySpace): ((name: string) => boolean) | undefined {
  if (rights === undefined || rights.granted.allowsAll('read', selected)) return undefined;
  return (name) => rights.granted.allowsName('read', textBytes(name));
}

function count(keys: KeySpace): number {
  const database = atomicOf(keys);
  if (readableOf(keys) === undefined) return database.size;
  let found = 0;
  for (const prefix of keys.rights?.readablePrefixes ?? []) database.eachName(prefix, () => found++);
  return found;
}

function scan(keys: KeySpace, args: Arguments): Reply {
  if (keys.atomic instanceof Space)
    throw new RedisError('ERR a space has no SCAN; list its keys with a range, or with KEYS');
  const { cursor, pattern, count, type } = parseScanRequest(args);
  const { names, next } = atomicOf(keys).scan(Math.min(cursor, 2 ** 52), Math.min(count, SCAN_COUNT_MAX));
  const isReadable = readableOf(keys);
  const found = new ReplyList('give SCAN a lower COUNT');
  for (const name of names) {
    keys.spend(NAME_COST + name.length);
    if ((pattern !== undefined && !matchesGlob(pattern, name)) || isReadable?.(name) === false) continue;
    if (keys.has(name) && (type === undefined || type === typeName(keys.typeOf(name)))) found.addText(name);
  }
  return [`${next}`, found.items];
}

function list(keys: KeySpace, [pattern]: Arguments): Reply {
  const isReadable = readableOf(keys);
  const found = new ReplyList('list the keys with SCAN');
  atomicOf(keys).eachName(literalPrefix(checkedPattern(pattern)), (name) => {
    keys.spend(NAME_COST + name.length);
    if (matchesGlob(pattern, name) && isReadable?.(name) !== false) found.addText(name);
  });
  return found.items.sort();
}

function listingCommand(name: string, arity: number, run: Command['run'], options: RowOptions): Command {
  return command({ name, arity, flags: ['readonly'], group: 'keyspace', isListing: true, run, ...options });
}

function flushCommand(name: 'FLUSHDB' | 'FLUSHALL', options: RowOptions): Command {
  const serve: Command['serve'] = (args, context) => flush(name, args, context);
  const missingRight: Command['missingRight'] = (_args, granted, { selected, range }) => {
    const flushed = name === 'FLUSHDB' ? [selected] : range.isAll ? [undefined] : range.databases;
    const missing = flushed.map((database) => granted.missingAll('write', database, name));
    return missing.find(Boolean) ?? granted.missingFlush(name);
  };
  const row = { arity: -1, flags: ['write'], group: 'keyspace', isDangerous: true, order: 'alone' } as const;
  return command({ ...row, name: name.toLowerCase(), event: FLUSH, serve, missingRight, ...options });
}

const USAGE = `
dbsize; ; Counts the keys of this database.
scan; cursor [MATCH pattern] [COUNT count] [TYPE type]; Lists keys, some at a time.
keys; pattern; Lists all keys that match.
randomkey; ; Draws a key of an atomic database.
flushdb; [ASYNC|SYNC]; Empties this database. It spares the main stores of applications.
flushall; [ASYNC|SYNC]; Empties all databases that this connection can select. It spares other applications.
`;

export const ALL_KEYS_COMMANDS: readonly Command[] = described(USAGE, [
  listingCommand('dbsize', 1, count, { phases: countClusterKeys }),
  listingCommand('scan', -2, scan, { phases: scanCluster }),
  listingCommand('keys', 2, list, { phases: listClusterKeys, isDangerous: true }),
  listingCommand(
    'randomkey',
    1,
    (keys) => atomicOf(keys).randomName(keys.randomBelow, readableOf(keys) ?? (() => true)) ?? null,
    {},
  ),
  flushCommand('FLUSHDB', {
    run: (keys, args) => {
      if (keys.atomic instanceof Space) throw new RedisError('ERR a space has no FLUSHDB; drop it');
      checkFlushMode(args);
      atomicOf(keys).clear();
      return OK;
    },
  }),
  flushCommand('FLUSHALL', {}),
]);
