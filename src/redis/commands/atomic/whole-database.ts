import { byteText, textBytes } from '@memdb/protocol';
import type { AtomicDatabase, NameRange } from '../../../collections/atomic-database.js';
import type { Rights } from '../../../model/rights.js';
import { checkFlushMode, parseScanRequest } from '../all-keys.js';
import type { Arguments } from '../arguments.js';
import { bulk, ReplyList } from '../collections/reply-list.js';
import { type CollectionScope, type KeyCommand, keyCommand } from '../command.js';
import { checkedPattern, literalPrefix, matchesGlob } from '../glob.js';
import { OK, type Reply } from '../reply.js';
import { typeNameOf } from '../strings.js';

/** One SCAN visits at most this many keys, whatever its COUNT. */
const SCAN_COUNT_MAX = 10_000;

/** `rights` is undefined if the sender may read every key of the database. */
type Run = (database: AtomicDatabase, given: Arguments, rights: Rights | undefined, scope: CollectionScope) => Reply;

/** Defines a command that only the proposer of an atomic database runs. */
function databaseCommand(name: string, arity: number, isWrite: boolean, run: Run): KeyCommand {
  return keyCommand(name, arity, isWrite, [0, 0, 0], (given, { atomic, scope, rights, selected }) => {
    const limiting = rights?.granted.allowsAll('read', selected) === false ? rights.granted : undefined;
    return { plans: [], join: () => run(atomic as AtomicDatabase, given, limiting, scope as CollectionScope) };
  });
}

/** For each prefix that the key may read, the names that begin with it. */
function readableRanges(database: AtomicDatabase, rights: Rights): NameRange[] {
  return rights.prefixes('read').map((prefix) => database.rangeOf(byteText(prefix)));
}

function countKeys(database: AtomicDatabase, _given: Arguments, rights: Rights | undefined): number {
  if (rights === undefined) return database.size.keys;
  let count = readableRanges(database, rights).reduce((sum, range) => sum + range.count, 0);
  database.eachExpiredName((name) => {
    if (rights.allowsName('read', textBytes(name))) count--;
  });
  return count;
}

function scan(database: AtomicDatabase, given: Arguments, rights: Rights | undefined): Reply {
  const { cursor, pattern, count, type } = parseScanRequest(given);
  const { names, next } = database.scan(Math.min(cursor, 2 ** 52), Math.min(count, SCAN_COUNT_MAX));
  const found = new ReplyList('give SCAN a lower COUNT');
  for (const name of names) {
    if (pattern !== undefined && !matchesGlob(pattern, textBytes(name))) continue;
    if (rights?.allowsName('read', textBytes(name)) === false) continue;
    const content = database.get(name);
    if (content.value !== undefined && (type === undefined || type === typeNameOf(content))) found.addText(name);
  }
  return [`${next}`, found.items];
}

function listKeys(database: AtomicDatabase, [pattern]: Arguments, rights: Rights | undefined): Reply {
  const found = new ReplyList('list the keys with SCAN');
  database.eachName(byteText(literalPrefix(checkedPattern(pattern))), (name) => {
    const bytes = textBytes(name);
    if (matchesGlob(pattern, bytes) && rights?.allowsName('read', bytes) !== false) found.addText(name);
  });
  return found.items.filter((name) => database.get(byteText(name as Uint8Array)).value !== undefined);
}

function randomKey(
  database: AtomicDatabase,
  given: Arguments,
  rights: Rights | undefined,
  { randomBelow }: CollectionScope,
): Reply {
  if (countKeys(database, given, rights) === 0) return null;
  // Each expired key that is drawn is removed.
  for (;;) {
    const name =
      rights === undefined
        ? (database.randomName(randomBelow) as string)
        : randomNameIn(readableRanges(database, rights), randomBelow);
    if (database.get(name).value !== undefined) return bulk(name);
  }
}

/** At least one of the ranges must have a name. */
function randomNameIn(ranges: readonly NameRange[], randomBelow: CollectionScope['randomBelow']): string {
  let index = randomBelow(ranges.reduce((sum, { count }) => sum + count, 0));
  let at = 0;
  while (index >= ranges[at].count) index -= ranges[at++].count;
  return ranges[at].nameAt(index);
}

/** The commands on all keys, as an atomic database runs them: in one step, also in a transaction or script. */
export const WHOLE_DATABASE_COMMANDS: readonly KeyCommand[] = [
  databaseCommand('dbsize', 1, false, countKeys),
  databaseCommand('scan', -2, false, scan),
  databaseCommand('keys', 2, false, listKeys),
  databaseCommand('randomkey', 1, false, randomKey),
  databaseCommand('flushdb', -1, true, (database, given) => {
    checkFlushMode(given);
    database.clear();
    return OK;
  }),
  /** `memdb.versions key…`: the version of each key, or 0 if it is absent. WATCH reads them, and EXEC compares. */
  {
    ...databaseCommand('memdb.versions', -2, false, (database, keys) =>
      keys.map((key) => database.get(byteText(key)).stamp.counter),
    ),
    usedKeys: (keys) => ({ read: keys }),
  },
];
