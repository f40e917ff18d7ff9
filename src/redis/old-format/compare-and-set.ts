import { type ChangeExpiry, capabilitiesOf, type KeyChange, MemDbError, textBytes } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { FORMAT_COLLECTIONS } from '../../model/cluster-format.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Words } from '../commands/core/arguments.js';
import type { Call } from '../commands/core/command.js';
import type { CommandContext, Executed, LocalRun } from '../commands/core/command-context.js';

/**
 * How clusters of the formats 1 to 3 run commands on a string. Below format 3 proposers run no commands, and in format 3
 * they keep no replies of a string for a retry. So the door reads the key, runs the commands, and stores the outcome by
 * compare-and-set.
 */

const ATTEMPTS_MAX = 100;
/** In format 3 the commands go to the proposer after this many lost attempts. */
const ATTEMPTS_BEFORE_PROPOSER = 8;
const CONTENDED_KEY_MESSAGE = 'others change this key all the time; nothing was done, try again';

/** For each process, the last run on each key. Its clients take turns, so that they do not fail each other. */
const lastRuns: WeakMap<object, Map<string, Promise<unknown>>> = new WeakMap();

export function takesCompareAndSet(calls: readonly Call[], { selected }: CommandContext): boolean {
  return !isAtomicDatabase(selected) && calls.every(({ command }) => command.format < FORMAT_COLLECTIONS);
}

/** Like `Database.execute`. */
export function runByCompareAndSet(
  key: string,
  commands: readonly Words[],
  isWrite: boolean,
  context: CommandContext,
): Promise<Executed> {
  const runs = lastRuns.get(context.local) ?? new Map<string, Promise<unknown>>();
  lastRuns.set(context.local, runs);
  const name = `${context.selected} ${key}`;
  const attempt = (): Promise<Executed> => runUntilStored(key, commands, isWrite, context);
  const running = runs.get(name)?.then(attempt, attempt) ?? attempt();
  const forget = (): unknown => runs.get(name) === running && runs.delete(name);
  runs.set(name, running);
  running.then(forget, forget);
  return running;
}

async function runUntilStored(
  key: string,
  commands: readonly Words[],
  isWrite: boolean,
  context: CommandContext,
): Promise<Executed> {
  const { database, local, format } = context;
  const isWatched = commands[0][0] === 'memdb.unchanged';
  if (isWrite) database.fence(key);
  for (
    let attempts = 0;
    attempts < (capabilitiesOf(format).collections ? ATTEMPTS_BEFORE_PROPOSER : ATTEMPTS_MAX);
    attempts++
  ) {
    const content = await database.get(key);
    const ran = content.collection === undefined ? await local.runHere(commands, content, context) : undefined;
    if (ran === undefined) return database.execute(key, commands, isWrite);
    if (ran.next === undefined || (await database.change(key, compareAndSetOf(content, ran.next, isWatched))).applied)
      return ran;
  }
  if (!capabilitiesOf(format).collections) throw new MemDbError('overloaded', CONTENDED_KEY_MESSAGE);
  return database.execute(key, commands, isWrite);
}

/** An absent key need only still be absent, unless it `isWatched`: then its stamp must match too. */
function compareAndSetOf(content: KeyContent, next: NonNullable<LocalRun['next']>, isWatched: boolean): KeyChange {
  const { value, expiresAtMs } = next;
  const expiry: ChangeExpiry =
    expiresAtMs === 0 ? { kind: 'never' } : { kind: 'at', ms: expiresAtMs, unlessSet: false, isAbsolute: true };
  return {
    condition: content.value === undefined && !isWatched ? { kind: 'absent' } : { kind: 'stamp', stamp: content.stamp },
    effect: value === undefined ? { kind: 'remove' } : { kind: 'put', value: textBytes(value) },
    // A plain value keeps its stamp when it expires, and must not come back then.
    expiry: expiresAtMs !== 0 && expiresAtMs === content.expiresAtMs ? { kind: 'keep' } : expiry,
    tells: 'nothing',
  };
}
