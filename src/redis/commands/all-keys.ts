import { byteText } from '@memdb/protocol';
import { type Arguments, integerOf, OptionReader, optionOf, syntaxError } from './arguments.js';
import type { Command, ServerCommand, ServerContext } from './command.js';
import type { Database } from './database.js';
import { checkedPattern, literalPrefix, matchesGlob } from './glob.js';
import { KeyConcurrencyLimiter } from './key-window.js';
import { OK, RedisError, type Reply } from './reply.js';
import { REPLY_BYTES_MAX } from './reply-size.js';
import { typeNameOf } from './strings.js';

const NO_BYTES = new Uint8Array(0);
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

function allKeysCommand(name: string, arity: number, flag: string, run: ServerCommand['run']): Command {
  return { kind: 'server', name, arity, flags: [flag], keys: [0, 0, 0], isAboutAllKeys: true, run };
}

/** The commands that list, count or delete all keys. */
export const ALL_KEYS_COMMANDS: readonly Command[] = [
  allKeysCommand('dbsize', 1, 'readonly', countKeys),
  allKeysCommand('scan', -2, 'readonly', scan),
  allKeysCommand('keys', 2, 'readonly', listKeys),
  allKeysCommand('flushdb', -1, 'write', (given, context) => flush('FLUSHDB', given, context)),
  allKeysCommand('flushall', -1, 'write', (given, context) => flush('FLUSHALL', given, context)),
];

export interface ScanRequest {
  readonly cursor: number;
  readonly pattern: Uint8Array | undefined;
  readonly count: number;
  readonly type: string | undefined;
}

/** Parses the arguments of SCAN. Throws RedisError. */
export function parseScanRequest(given: Arguments): ScanRequest {
  const cursor = byteText(given[0]);
  if (!CURSOR_PATTERN.test(cursor)) throw new RedisError('ERR invalid cursor');
  const options = new OptionReader(given, 1);
  let pattern: Uint8Array | undefined;
  let count = SCAN_DEFAULT_COUNT;
  let type: string | undefined;
  while (!options.isExhausted) {
    const option = options.option();
    if (option === 'MATCH') pattern = checkedPattern(options.value());
    else if (option === 'COUNT') {
      count = Number(integerOf(options.value()));
      if (count < 1) syntaxError();
    } else if (option === 'TYPE') type = optionOf(options.value()).toLowerCase();
    else syntaxError();
  }
  return { cursor: Number(cursor), pattern, count, type };
}

async function scan(given: Arguments, { database }: ServerContext): Promise<Reply> {
  const { cursor, pattern, count, type } = parseScanRequest(given);
  const found = new KeyList();
  let next = cursor;
  let pagesLeft = Math.max(SCAN_PAGES_MIN, count / COUNT_PER_PAGE);
  do {
    const page = await database.scan(next, pattern === undefined ? NO_BYTES : literalPrefix(pattern));
    found.add(type === undefined ? page.keys : await keysOfType(database, page.keys, pattern, type), pattern);
    next = page.next;
  } while (next !== 0 && found.keys.length < count && --pagesLeft > 0 && !found.isFull);
  return [`${next}`, found.keys];
}

/** Reads each matching key. A page of a scan does not say what its keys hold. */
async function keysOfType(
  database: Database,
  keys: readonly Uint8Array[],
  pattern: Uint8Array | undefined,
  type: string,
) {
  const matching = keys.filter((key) => pattern === undefined || matchesGlob(pattern, key));
  const types = await new KeyConcurrencyLimiter().map(matching, (key) => database.get(key).then(typeNameOf));
  return matching.filter((_key, at) => types[at] === type);
}

async function listKeys([pattern]: Arguments, { database }: ServerContext): Promise<Reply> {
  const found = new KeyList();
  for await (const keys of database.pages(literalPrefix(checkedPattern(pattern)))) {
    found.add(keys, pattern);
    if (found.isFull) throw new RedisError('ERR too many keys match for one reply; list them with SCAN');
  }
  return found.keys;
}

/** Collects the matching keys for one SCAN or KEYS reply, and tracks the reply's size. */
class KeyList {
  readonly keys: Uint8Array[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.#bytes > REPLY_BYTES_MAX;
  }

  /** Adds the keys that match `pattern`. */
  add(keys: readonly Uint8Array[], pattern: Uint8Array | undefined): void {
    for (const key of keys) {
      if (pattern !== undefined && !matchesGlob(pattern, key)) continue;
      this.keys.push(key);
      this.#bytes += key.length + LISTED_KEY_BYTES;
    }
  }
}

async function countKeys(
  _given: Arguments,
  { database, selected, rights, estimateKeys }: ServerContext,
): Promise<number> {
  // The estimate counts all keys, so it does not serve a client that may read only some.
  if (rights === undefined || rights.granted.allowsAll('read', selected)) {
    const { keys: estimate, versions } = await estimateKeys();
    if (estimate > EXACT_COUNT_KEYS_MAX || versions > EXACT_COUNT_RECORDS_MAX) return estimate;
  }
  let count = 0;
  for (const prefix of rights?.granted.prefixes('read') ?? [NO_BYTES])
    for await (const keys of database.pages(prefix)) count += keys.length;
  return count;
}

/** FLUSHDB, FLUSHALL and SCRIPT FLUSH accept SYNC or ASYNC, and ignore it. Throws RedisError otherwise. */
export function checkFlushMode(given: Arguments): void {
  if (given.length > 1 || (given.length === 1 && !['SYNC', 'ASYNC'].includes(optionOf(given[0])))) syntaxError();
}

/** Deletes every key that exists when the command begins. */
async function flush(command: 'FLUSHDB' | 'FLUSHALL', given: Arguments, context: ServerContext): Promise<Reply> {
  checkFlushMode(given);
  context.onFlush(command);
  const database = command === 'FLUSHALL' ? context.allDatabases() : context.database;
  const window = new KeyConcurrencyLimiter();
  for await (const keys of database.pages(NO_BYTES)) await window.map(keys, (key) => database.delete(key));
  return OK;
}
