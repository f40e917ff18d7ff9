import { byteText, textBytes } from '@memdb/protocol';
import type { AtomicDatabase } from '../../../collections/atomic-database.js';
import { checkFlushMode, parseScanRequest } from '../all-keys.js';
import type { Arguments } from '../arguments.js';
import { bulk, ReplyList } from '../collections/reply-list.js';
import { type CollectionScope, type KeyCommand, keyCommand } from '../command.js';
import { checkedPattern, literalPrefix, matchesGlob } from '../glob.js';
import { OK, type Reply } from '../reply.js';
import { typeNameOf } from '../strings.js';

/** One SCAN visits at most this many keys, whatever its COUNT. */
const SCAN_COUNT_MAX = 10_000;

type Run = (database: AtomicDatabase, given: Arguments, scope: CollectionScope) => Reply;

/** Defines a command that only the proposer of an atomic database runs. */
function databaseCommand(name: string, arity: number, isWrite: boolean, run: Run): KeyCommand {
  return keyCommand(name, arity, isWrite, [0, 0, 0], (given, { atomic, scope }) => ({
    plans: [],
    join: () => run(atomic as AtomicDatabase, given, scope as CollectionScope),
  }));
}

function scan(database: AtomicDatabase, given: Arguments): Reply {
  const { cursor, pattern, count, type } = parseScanRequest(given);
  const { names, next } = database.scan(Math.min(cursor, 2 ** 52), Math.min(count, SCAN_COUNT_MAX));
  const found = new ReplyList('give SCAN a lower COUNT');
  for (const name of names) {
    if (pattern !== undefined && !matchesGlob(pattern, textBytes(name))) continue;
    const content = database.get(name);
    if (content.value !== undefined && (type === undefined || type === typeNameOf(content))) found.addText(name);
  }
  return [`${next}`, found.items];
}

function listKeys(database: AtomicDatabase, [pattern]: Arguments): Reply {
  const found = new ReplyList('list the keys with SCAN');
  database.eachName(byteText(literalPrefix(checkedPattern(pattern))), (name) => {
    if (matchesGlob(pattern, textBytes(name))) found.addText(name);
  });
  return found.items.filter((name) => database.get(byteText(name as Uint8Array)).value !== undefined);
}

function randomKey(database: AtomicDatabase, _given: Arguments, { randomBelow }: CollectionScope): Reply {
  if (database.size.keys === 0) return null;
  // Each expired key that is drawn is removed.
  for (;;) {
    const name = database.randomName(randomBelow) as string;
    if (database.get(name).value !== undefined) return bulk(name);
  }
}

/** The commands on all keys, as an atomic database runs them: in one step, also in a transaction or script. */
export const WHOLE_DATABASE_COMMANDS: readonly KeyCommand[] = [
  databaseCommand('dbsize', 1, false, (database) => database.size.keys),
  databaseCommand('scan', -2, false, scan),
  databaseCommand('keys', 2, false, listKeys),
  databaseCommand('randomkey', 1, false, randomKey),
  databaseCommand('flushdb', -1, true, (database, given) => {
    checkFlushMode(given);
    database.clear();
    return OK;
  }),
  /** `memdb.versions key…`: the version of each key, or 0 if it is absent. WATCH reads them, and EXEC compares. */
  databaseCommand('memdb.versions', -2, false, (database, keys) =>
    keys.map((key) => database.get(byteText(key)).stamp.counter),
  ),
];
