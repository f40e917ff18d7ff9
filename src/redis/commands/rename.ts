import { byteText, type KeyChange, textBytes, type WireStamp } from '@memdb/protocol';
import type { AtomicDatabase } from '../../collections/atomic-database.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { type Arguments, integerOf, OptionReader, syntaxError } from './arguments.js';
import { wordsOf } from './collections/collection-command.js';
import { type KeyCommand, keyCommand, type ServerContext } from './command.js';
import type { Database } from './database.js';
import { prefixOfDatabase } from './database-prefix.js';
import { onlyKeyOf } from './key-view.js';
import { DELETED_CONTENT } from './plan.js';
import { decodedReply, OK, RedisError, type Reply } from './reply.js';
import { Adoption, readRoot } from './roots.js';

/** RENAME and COPY (docs/design/collections.md#copies). A copy appears whole, in one write of its key. */

const RENAME_ATTEMPTS_MAX = 100;
/** How often, and after what pause, a copy asks again whether its proposer has pulled the source's pages. */
const [PULL_CHECKS_MAX, PULL_CHECK_MS] = [3000, 20];
const NO_SUCH_KEY = 'ERR no such key';
const SAME_KEY_ERROR = 'ERR source and destination objects are the same';
const OTHER_DATABASE_ERROR =
  'ERR COPY cannot enter or leave an atomic database (16 to 255); use memdb export, then memdb import FILE';

interface Place {
  readonly database: Database;
  readonly key: Uint8Array;
}

/** The version of the source that was copied, or why none was. */
type Copied = WireStamp | 'no-source' | 'destination-exists';

async function copy(source: Place, destination: Place, replaces: boolean): Promise<Copied> {
  const { database, key } = destination;
  for (let checks = 0; checks < PULL_CHECKS_MAX; checks++) {
    const { value, collection, expiresAtMs, stamp } = await source.database.get(source.key);
    if (value === undefined) return 'no-source';
    if (collection === undefined)
      return (await copyString(destination, value, expiresAtMs, replaces)) ? stamp : 'destination-exists';
    const read = await readRoot(source.database, source.key);
    if (read === undefined) continue;
    const numbers = [read.hash, read.expiresAtMs, Number(replaces)].map((number) => textBytes(`${number}`));
    const seal = read.seal === undefined ? [] : [read.seal];
    const [reply] = await database.execute(
      key,
      [[textBytes('memdb.adopt'), key, read.root, ...numbers, ...seal]],
      true,
    );
    const adoption = decodedReply(reply);
    if (adoption !== Adoption.pulling) return adoption === Adoption.done ? read.stamp : 'destination-exists';
    await database.pause(PULL_CHECK_MS);
  }
  throw new RedisError(
    "TRYAGAIN the destination's nodes could not fetch the collection in time; the source is unchanged",
  );
}

async function copyString({ database, key }: Place, value: Uint8Array, expiresAtMs: number, replaces: boolean) {
  if (replaces) return database.set(key, value, expiresAtMs, true).then(() => true);
  const expiry: KeyChange['expiry'] =
    expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute: true };
  const change: KeyChange = { condition: { kind: 'absent' }, effect: { kind: 'put', value }, expiry, tells: 'nothing' };
  return (await database.change(key, change)).applied;
}

/** Copies the source, and deletes it if it is unchanged. Otherwise it copies again. Returns whether it renamed. */
async function rename(database: Database, [from, to]: Arguments, replaces: boolean): Promise<boolean> {
  for (let attempt = 0; attempt < RENAME_ATTEMPTS_MAX; attempt++) {
    const stamp = await copy({ database, key: from }, { database, key: to }, replaces || attempt > 0);
    if (stamp === 'no-source' && attempt === 0) throw new RedisError(NO_SUCH_KEY);
    // If somebody else has deleted the source meanwhile, the copy may be all that is left of it.
    if (typeof stamp === 'string') return stamp === 'no-source';
    const removal: KeyChange = {
      condition: { kind: 'stamp', stamp },
      effect: { kind: 'remove' },
      expiry: { kind: 'keep' },
      tells: 'nothing',
    };
    if ((await database.change(from, removal)).applied) return true;
  }
  throw new RedisError(
    'ERR others change the source all the time; it stays, and the destination has an earlier version of it',
  );
}

/** Returns 1 if it has copied, and 0 if the source is absent or the destination may not be replaced. */
function copyAtomically(atomic: AtomicDatabase, from: string, to: string, replaces: boolean): number {
  const content = atomic.get(from);
  if (content.value === undefined || (!replaces && atomic.get(to).value !== undefined)) return 0;
  atomic.set(to, content);
  return 1;
}

function renameCommand(name: string, replaces: boolean): KeyCommand {
  const toItself = (exists: unknown): Reply => {
    if (Number(exists) === 0) throw new RedisError(NO_SUCH_KEY);
    return replaces ? OK : 0;
  };
  const renameAtomically = (atomic: AtomicDatabase, [from, to]: readonly string[]): Reply => {
    const content = atomic.get(from);
    if (content.value === undefined || from === to) return toItself(content.value !== undefined);
    if (copyAtomically(atomic, from, to, replaces) === 0) return 0;
    atomic.set(from, DELETED_CONTENT);
    return replaces ? OK : 1;
  };
  const command = keyCommand(name, 3, true, [1, 2, 1], (keys, { atomic }) => {
    if (atomic !== undefined) return { plans: [], join: () => renameAtomically(atomic, wordsOf(keys, 0)) };
    return { plans: [{ key: onlyKeyOf(keys), plan: { kind: 'exists' } }], join: ([exists]) => toItself(exists) };
  });
  const runAlone = async (keys: Arguments, { database }: ServerContext): Promise<Reply> => {
    if (Buffer.compare(keys[0], keys[1]) === 0) return toItself(await database.has(keys[0]));
    const isRenamed = await rename(database, keys, replaces);
    return replaces ? OK : Number(isRenamed);
  };
  return { ...command, runAlone };
}

/** Parses COPY's options. Returns the destination's database, and its prefix unless it is the selected one. */
function parseCopy(
  given: Arguments,
  selected: number,
): { replaces: boolean; database: number; prefix: Uint8Array | undefined } {
  const options = new OptionReader(given, 2);
  let [replaces, number] = [false, BigInt(selected)];
  while (!options.isExhausted) {
    const option = options.option();
    if (option === 'REPLACE') replaces = true;
    else if (option === 'DB') number = integerOf(options.value());
    else syntaxError();
  }
  if (number === BigInt(selected)) {
    if (Buffer.compare(given[0], given[1]) === 0) throw new RedisError(SAME_KEY_ERROR);
    return { replaces, database: selected, prefix: undefined };
  }
  const prefix = prefixOfDatabase(number);
  if (isAtomicDatabase(selected) || isAtomicDatabase(Number(number))) throw new RedisError(OTHER_DATABASE_ERROR);
  return { replaces, database: Number(number), prefix };
}

async function runCopy(given: Arguments, { database, allDatabases, selected }: ServerContext): Promise<Reply> {
  const [from, to] = given;
  const { replaces, prefix } = parseCopy(given, selected);
  const destination =
    prefix === undefined ? { database, key: to } : { database: allDatabases(), key: Buffer.concat([prefix, to]) };
  return Number(typeof (await copy({ database, key: from }, destination, replaces)) !== 'string');
}

export const RENAME_COMMANDS: readonly KeyCommand[] = [
  renameCommand('rename', true),
  renameCommand('renamenx', false),
  {
    ...keyCommand('copy', -3, true, [1, 2, 1], (given, { atomic, selected = 0 }) => {
      if (atomic !== undefined) {
        const { replaces } = parseCopy(given, selected);
        return { plans: [], join: () => copyAtomically(atomic, byteText(given[0]), byteText(given[1]), replaces) };
      }
      onlyKeyOf(given.slice(0, 2));
      throw new RedisError(SAME_KEY_ERROR);
    }),
    runAlone: runCopy,
    usedKeys: (given, selected) => ({
      read: [given[0]],
      written: [given[1]],
      writtenDatabase: parseCopy(given, selected).database,
    }),
  },
];
