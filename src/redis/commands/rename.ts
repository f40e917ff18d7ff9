import { byteText, type KeyChange, type WireStamp } from '@memdb/protocol';
import { FORMAT_WHOLE_REDIS } from '../../model/cluster-format.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { type Arguments, integerOf, OptionReader, syntaxError } from './arguments.js';
import { type Command, commandsOf } from './command.js';
import { severalKeysError } from './command-facts.js';
import { prefixOfDatabase } from './database-prefix.js';
import { type Database, type Door, executeOne } from './door.js';
import type { KeySpace } from './key-space.js';
import { decodedReply, OK, RedisError, type Reply } from './reply.js';
import { Adoption, readRoot } from './roots.js';

/** RENAME, MOVE and COPY (docs/design/collections.md#copies). A copy appears whole, in one write of its key. */

const { write } = commandsOf('keyspace');

const RENAME_ATTEMPTS_MAX = 100;
/** How often, and after what pause, a copy asks again whether its proposer has pulled the source's pages. */
const [PULL_CHECKS_MAX, PULL_CHECK_MS] = [3000, 20];
const NO_SUCH_KEY = 'ERR no such key';
const SAME_KEY_ERROR = 'ERR source and destination objects are the same';

interface Place {
  readonly database: Database;
  readonly key: string;
}

/** The version of the source that was copied, or why none was. */
type Copied = WireStamp | NotCopied;
type NotCopied = 'no-source' | 'destination-exists';

async function copy(source: Place, destination: Place, replaces: boolean): Promise<Copied> {
  const { database, key } = destination;
  for (let checks = 0; checks < PULL_CHECKS_MAX; checks++) {
    const { value, collection, expiresAtMs, stamp } = await source.database.get(source.key);
    if (value === undefined) return 'no-source';
    if (collection === undefined)
      return (await copyString(destination, value, expiresAtMs, replaces)) ? stamp : 'destination-exists';
    const read = await readRoot(source.database, source.key);
    if (read === undefined) continue;
    const numbers = [read.hash, read.expiresAtMs, Number(replaces)].map(String);
    const seal = read.seal === undefined ? [] : [byteText(read.seal)];
    const reply = await executeOne(database, key, ['memdb.adopt', key, byteText(read.root), ...numbers, ...seal], true);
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

/** Copies the source, and deletes it if it is unchanged. Otherwise it copies again. */
async function move(source: Place, destination: Place, replaces: boolean): Promise<'moved' | NotCopied> {
  for (let attempt = 0; attempt < RENAME_ATTEMPTS_MAX; attempt++) {
    const stamp = await copy(source, destination, replaces || attempt > 0);
    // If somebody else has deleted the source meanwhile, the copy may be all that is left of it.
    if (typeof stamp === 'string') return attempt === 0 ? stamp : 'moved';
    const removal: KeyChange = {
      condition: { kind: 'stamp', stamp },
      effect: { kind: 'remove' },
      expiry: { kind: 'keep' },
      tells: 'nothing',
    };
    if ((await source.database.change(source.key, removal)).applied) return 'moved';
  }
  throw new RedisError(
    'ERR others change the source all the time; it stays, and the destination has an earlier version of it',
  );
}

/** Returns whether it has copied: the source exists, and the destination may be replaced. */
function copyInOneStep(keys: KeySpace, from: string, to: string, replaces: boolean): boolean {
  if (!keys.has(from) || (!replaces && keys.has(to))) return false;
  keys.copy(from, to);
  return true;
}

function renameCommand(name: string, replaces: boolean): Command {
  const replyOf = (isRenamed: boolean): Reply => (replaces ? OK : Number(isRenamed));
  const run: Command['run'] = (keys, [from, to]) => {
    if (!keys.has(from)) throw new RedisError(NO_SUCH_KEY);
    return replyOf(from !== to && copyInOneStep(keys, from, to, replaces) && keys.delete(from));
  };
  const steps: Command['steps'] = async ([from, to], { database }) => {
    const outcome = from === to ? undefined : await move({ database, key: from }, { database, key: to }, replaces);
    if (from === to ? !(await database.has(from)) : outcome === 'no-source') throw new RedisError(NO_SUCH_KEY);
    return replyOf(outcome === 'moved');
  };
  return write(name, 3, run, { keys: [1, 2, 1], steps });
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
    if (given[0] === given[1]) throw new RedisError(SAME_KEY_ERROR);
    return { replaces, database: selected, prefix: undefined };
  }
  return { replaces, database: Number(number), prefix: prefixOfOther('COPY', selected, number) };
}

function prefixOfOther(name: string, selected: number, other: bigint): Uint8Array {
  const prefix = prefixOfDatabase(other);
  if (other === BigInt(selected)) throw new RedisError(SAME_KEY_ERROR);
  if (!isAtomicDatabase(selected) && !isAtomicDatabase(Number(other))) return prefix;
  const advice = 'use memdb export, then memdb import FILE';
  throw new RedisError(`ERR ${name} cannot enter or leave an atomic database (16 to 255); ${advice}`);
}

const moveInSteps: Command['steps'] = async ([key, other], { database, allDatabases, selected }) => {
  const destination = {
    database: allDatabases(),
    key: byteText(prefixOfOther('MOVE', selected, integerOf(other))) + key,
  };
  return Number((await move({ database, key }, destination, false)) === 'moved');
};

const refuseMove: Command['run'] = (keys, [, other]) => {
  prefixOfOther('MOVE', keys.selected, integerOf(other));
  throw severalKeysError();
};

async function copyInSteps(given: Arguments, { database, allDatabases, selected }: Door): Promise<Reply> {
  const [from, to] = given;
  const { replaces, prefix } = parseCopy(given, selected);
  const destination =
    prefix === undefined ? { database, key: to } : { database: allDatabases(), key: byteText(prefix) + to };
  return Number(typeof (await copy({ database, key: from }, destination, replaces)) !== 'string');
}

const runCopy: Command['run'] = (keys, given) => {
  const { replaces, prefix } = parseCopy(given, keys.selected);
  if (prefix !== undefined) throw severalKeysError();
  return Number(copyInOneStep(keys, given[0], given[1], replaces));
};

export const RENAME_COMMANDS: readonly Command[] = [
  renameCommand('rename', true),
  renameCommand('renamenx', false),
  write('move', 3, refuseMove, {
    format: FORMAT_WHOLE_REDIS,
    steps: moveInSteps,
    usedKeys: ([key, other], selected) => {
      prefixOfOther('MOVE', selected, integerOf(other));
      return { read: [key], written: [key], writtenDatabase: Number(other) };
    },
  }),
  write('copy', -3, runCopy, {
    keys: [1, 2, 1],
    steps: copyInSteps,
    usedKeys: (given, selected) => ({
      read: [given[0]],
      written: [given[1]],
      writtenDatabase: parseCopy(given, selected).database,
    }),
  }),
];
