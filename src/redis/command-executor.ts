import { byteText, CollectionType, encodeMessage, type Message, OutgoingBuffer } from '@memdb/protocol';
import { AtomicDatabase } from '../collections/atomic-database.js';
import type { CommandExecutor, CommandsCall, CommandsOutcome } from '../collections/executor.js';
import { isAtomicDatabase, RESTORE_MARKER } from '../model/database-prefix.js';
import { COLLECTION_REPLY_BYTES_MAX } from '../model/limits.js';
import { Span } from '../model/span.js';
import type { Random } from '../ports/random.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import { StorageError } from '../storage/log/storage-error.js';
import type { Arguments } from './commands/arguments.js';
import { AtomicView } from './commands/atomic/atomic-view.js';
import { PROPOSER_COMMANDS } from './commands/atomic/table.js';
import { treeOf } from './commands/collections/collection-command.js';
import {
  type CollectionScope,
  type Command,
  type CommandGuard,
  checkArity,
  commandFinder,
  type ScriptContext,
  unknownCommandError,
} from './commands/command.js';
import { CommandRights } from './commands/command-rights.js';
import { KeyView, SEVERAL_KEYS_ERROR } from './commands/key-view.js';
import type { ModifyResult, Plan, ScriptPlan } from './commands/plan.js';
import { equalsByteRange } from './commands/recent-words.js';
import { RedisError, type Reply } from './commands/reply.js';
import type { RootSeals } from './commands/root-seals.js';
import { runAdopt, runRoot } from './commands/roots.js';
import type { ScriptRunning } from './commands/scripts.js';
import { STRING_TOO_LONG } from './commands/strings.js';
import { UNCHANGED } from './commands/transaction.js';
import { writeReply } from './endpoint/resp-writer.js';
import type { ScriptLibrary } from './lua/script-library.js';
import { ADOPT, decodeCommands, findAtomicCommand, findCommand, ROOT, takeLong, takeRights } from './sent-commands.js';

export interface ExecutorOptions {
  readonly scripts: ScriptLibrary;
  readonly turn: Turn;
  readonly random: Random;
  readonly telemetry: Telemetry;
  readonly seals: RootSeals;
}

const findCommandOfAtomicScript = commandFinder(() => PROPOSER_COMMANDS);

/** Thrown when the commands must run between two rounds. */
const NOT_NOW = new Error('the commands cannot end within this turn');
const OCCUPIED_ROOT_ERROR =
  'ERR a client of another database has written the key that stores this one; select another database';
const RESTORING_ERROR =
  'LOADING a restore has not finished this database; if it was interrupted, run memdb restore --merge, or empty the database with FLUSHDB';
/** The share of an operation's time that a script may take. The rest is for the round that follows. */
const SCRIPT_TIME_SHARE = 0.85;
const REPLIES_BYTES_MAX: number = 2 * COLLECTION_REPLY_BYTES_MAX;
const REPLIES_TOO_LONG = new RedisError(
  `ERR the command was run, but its reply is left out: those of one transaction may have ${REPLIES_BYTES_MAX / 2 ** 20} MiB`,
);

/** The commands of one call, and what they have done so far. */
interface Execution {
  readonly call: CommandsCall;
  readonly commands: readonly Arguments[];
  /** The key, or all keys of the atomic database whose root it is. Undefined if that root holds something else. */
  readonly view: KeyView | AtomicView | undefined;
  readonly context: ScriptContext;
  readonly out: OutgoingBuffer;
  readonly seals: RootSeals;
  /** Whether a command's arguments may be longer than `limits.max_value`. */
  readonly isLong: boolean;
  /** The key, as the first command has named it. */
  key: Uint8Array | undefined;
  replies: number;
  /** Whether the atomic database is being restored, and the commands are not those of that restore. */
  isLockedOut: boolean;
}

/** Runs the Redis commands that reach a key's proposer (docs/design/collections.md#commands). */
export class RedisExecutor implements CommandExecutor {
  readonly #options: ExecutorOptions;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  readonly #reply: Span = new Span();
  readonly #scriptsNow: ScriptRunning;

  constructor(options: ExecutorOptions) {
    const { scripts } = options;
    this.#options = options;
    this.#scriptsNow = {
      add: (source) => scripts.add(source),
      find: (sha) => scripts.find(sha),
      run: (script, call, open) => {
        const outcome = scripts.runNow(script, call, open);
        if (outcome === undefined) throw NOT_NOW;
        return outcome;
      },
    };
  }

  runNow(call: CommandsCall): CommandsOutcome | undefined {
    this.#out.clearAndShrink();
    const execution = this.#begin(call, this.#scriptsNow, this.#out);
    for (const words of execution.commands) {
      try {
        addReply(execution, runCommand(execution, words) as Reply);
      } catch (error) {
        if (error === NOT_NOW) return undefined;
        addReply(execution, this.#errorReply(error));
      }
    }
    return finish(execution, this.#reply);
  }

  run(call: CommandsCall, deadlineMs: number): Promise<CommandsOutcome> {
    // Opening and finishing an atomic database read pages too, outside any command.
    return this.#runSlowly(call, deadlineMs).catch((error: unknown) => {
      const failure = this.#errorReply(error);
      const failed = { call, view: undefined, out: new OutgoingBuffer(), replies: 0 };
      failed.out.reserve(4);
      const commands = decodeCommands(call.commands);
      takeRights(commands);
      takeLong(commands);
      for (const _ of commands) addReply(failed, failure);
      return finish(failed, new Span());
    });
  }

  async #runSlowly(call: CommandsCall, deadlineMs: number): Promise<CommandsOutcome> {
    const { scripts, turn } = this.#options;
    const run: ScriptRunning['run'] = (script, scriptCall, open) =>
      scripts.run(script, { ...scriptCall, timeoutMs: SCRIPT_TIME_SHARE * (deadlineMs - turn.nowMs) }, open);
    const execution = this.#begin(call, { ...this.#scriptsNow, run }, new OutgoingBuffer());
    for (const words of execution.commands) {
      try {
        addReply(execution, await runCommand(execution, words));
      } catch (error) {
        addReply(execution, this.#errorReply(error));
      }
    }
    return finish(execution, new Span());
  }

  #begin(call: CommandsCall, scripts: ScriptRunning, out: OutgoingBuffer): Execution {
    const { beginMs: nowMs, wallMs } = this.#options.turn;
    const scope = { pages: call.pages, randomBelow: this.#randomBelow, nowMs };
    const commands = decodeCommands(call.commands);
    const granted = takeRights(commands);
    const isLong = takeLong(commands);
    const rights =
      granted &&
      new CommandRights(granted, call.database, isAtomicDatabase(call.database) ? undefined : call.key.copy());
    const context = { nowMs, scripts, scope, rights };
    const view = isAtomicDatabase(call.database)
      ? openAtomicView(call, scope, wallMs, rights)
      : new KeyView(call.content);
    out.reserve(4);
    const isLockedOut = view instanceof AtomicView && isBeingRestored(view) && !watchesRestoreMarker(commands[0]);
    return {
      call,
      commands: commandsToRun(commands, view),
      view,
      context,
      out,
      seals: this.#options.seals,
      isLong,
      key: undefined,
      replies: 0,
      isLockedOut,
    };
  }

  readonly #randomBelow = (bound: number): number => Math.floor((this.#options.random.uint32() / 2 ** 32) * bound);

  #errorReply(error: unknown): RedisError {
    if (error instanceof RedisError) return error;
    if (error instanceof StorageError) throw error;
    // One command must not end the node. Pages also vanish under a slow script whose key has changed; it runs again.
    const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#options.telemetry.log('warn', 'redis-command-failed', { message });
    return new RedisError('ERR the node failed to run this command; its log says why');
  }
}

/** Keys expire by `nowMs`. While the cluster's clocks disagree, it is behind the time at which a time to live starts. */
function openAtomicView(
  { content, pages, database: number, valueBytesMax }: CommandsCall,
  scope: CollectionScope,
  nowMs: number,
  rights: CommandGuard | undefined,
): AtomicView | undefined {
  if (content.value !== undefined && content.collection?.type !== CollectionType.database) return undefined;
  // Each write gives the root a higher stamp, also after it was deleted.
  const version = content.stamp.counter + 1;
  const database = new AtomicDatabase(treeOf(content, CollectionType.database, scope), { pages, nowMs, version });
  database.removeExpired();
  return new AtomicView(database, { find: findCommandOfAtomicScript, scope, number, valueBytesMax, rights });
}

const isBeingRestored = ({ database }: AtomicView): boolean => database.get(RESTORE_MARKER).value !== undefined;

function watchesRestoreMarker(first: Arguments | undefined): boolean {
  return first?.length === 3 && equalsByteRange(UNCHANGED, first[0]) && byteText(first[1]) === RESTORE_MARKER;
}

/** No command is run if they begin with a `memdb.unchanged` that does not hold. Hot path. */
function commandsToRun(commands: readonly Arguments[], view: Execution['view']): readonly Arguments[] {
  const [first] = commands;
  if (view === undefined || !(first?.length > 0) || !equalsByteRange(UNCHANGED, first[0])) return commands;
  if (view instanceof AtomicView) {
    for (let at = 1; at + 1 < first.length; at += 2)
      if (`${view.database.get(byteText(first[at])).stamp.counter}` !== byteText(first[at + 1])) return [];
    return commands.slice(1);
  }
  if (first.length !== 4) return commands;
  const [counter, node, isPresent] = first.slice(1).map((word) => Number(byteText(word)));
  const then = { stamp: { counter, node }, value: isPresent === 1 ? first[0] : undefined, expiresAtMs: 0 };
  return view.isUnchangedSince(then) ? commands.slice(1) : [];
}

/** Returns a promise only for a script that cannot run at once. Throws RedisError. Hot path. */
function runCommand(execution: Execution, words: Arguments): Reply | Promise<Reply> {
  const { call, view, context } = execution;
  if (words.length === 0) throw new RedisError('ERR the commands are malformed');
  for (const { length } of words) {
    if (length > call.valueBytesMax && !execution.isLong)
      throw new RedisError(
        `${STRING_TOO_LONG}: an argument has ${length} bytes, and limits.max_value is ${call.valueBytesMax}`,
      );
  }
  const name = words[0];
  const given = words.slice(1);
  if (view === undefined) throw new RedisError(OCCUPIED_ROOT_ERROR);
  if (view instanceof AtomicView) return runAtomicCommand(execution, view, name, given);
  const command = findCommand(name);
  if (command === undefined) return view.run({ kind: 'modify', modify: () => runRootCommand(execution, name, given) });
  if (command.kind !== 'keys' && command.kind !== 'script') throw notOnKeyError(command);
  checkArity(command, given);
  const { plans, join } = command.step(given, context);
  if (call.isReadOnly && (command.kind === 'script' || plans.some(({ plan }) => mayWrite(plan, command.flags))))
    throw mayWriteError(command);
  for (const { key } of plans) {
    execution.key ??= key;
    if (!equalsByteRange(execution.key, key)) throw new RedisError(SEVERAL_KEYS_ERROR);
  }
  if (command.kind === 'script' && plans.length === 1) return view.runPlanOrScript(plans[0].plan);
  if (command.kind === 'script') throw new RedisError('ERR a script needs its key here');
  return join(plans.map(({ plan }) => view.runPlanOrScript(plan) as Reply));
}

function runAtomicCommand(
  execution: Execution,
  view: AtomicView,
  name: Uint8Array,
  given: Arguments,
): Reply | Promise<Reply> {
  const { call, context } = execution;
  const command = findAtomicCommand(name);
  if (command === undefined) throw unknownCommandError(name, given);
  // An earlier command may have been FLUSHDB.
  execution.isLockedOut &&= isBeingRestored(view);
  if (execution.isLockedOut && command.name !== 'flushdb') throw new RedisError(RESTORING_ERROR);
  if (command.kind !== 'keys' && command.kind !== 'script') throw notOnKeyError(command);
  checkArity(command, given);
  if (call.isReadOnly && (command.kind === 'script' || command.flags.includes('write'))) throw mayWriteError(command);
  if (command.kind === 'keys') return view.runCommand(command, given);
  const { script, call: scriptCall } = command.parse(given, context.scripts);
  return view.runScript(context.scripts, script, scriptCall);
}

const notOnKeyError = ({ name }: Command): RedisError => new RedisError(`ERR '${name}' is no command on a key`);
const mayWriteError = ({ name }: Command): RedisError =>
  new RedisError(`ERR '${name}' may write, so it needs the operation execute`);

function mayWrite(plan: Plan | ScriptPlan, flags: readonly string[]): boolean {
  return (plan.kind === 'modify' ? plan.remote?.isWrite : undefined) ?? flags.includes('write');
}

/** These run alone, so that no script can delay them while their pages are freed. */
function runRootCommand(
  { call, commands, context, seals }: Execution,
  name: Uint8Array,
  given: Arguments,
): ModifyResult {
  const isAlone = commands.length === 1;
  if (isAlone && !call.isReadOnly && equalsByteRange(ADOPT, name)) return runAdopt(call, given);
  if (!isAlone || !equalsByteRange(ROOT, name)) throw unknownCommandError(name, given);
  const result = runRoot(call, context.rights && seals);
  if (result === undefined) throw NOT_NOW;
  return result;
}

function addReply(execution: Pick<Execution, 'call' | 'out' | 'replies'>, reply: Reply): void {
  const { out, call } = execution;
  const version = call.commands.bytes[call.commands.start] === 3 ? 3 : 2;
  const at = out.reserve(4);
  writeReply(out, reply, version);
  if (out.end > REPLIES_BYTES_MAX) {
    out.end = at + 4;
    writeReply(out, REPLIES_TOO_LONG, version);
  }
  out.view.setUint32(at, out.end - at - 4, true);
  execution.replies++;
}

function finish({ out, view, replies }: Pick<Execution, 'out' | 'view' | 'replies'>, reply: Span): CommandsOutcome {
  out.view.setUint32(0, replies, true);
  if (view !== undefined) for (const message of view.messages) appendMessage(out, message);
  reply.point(out.bytes, out.view, 0, out.end);
  if (view instanceof AtomicView) return { reply, next: view.database.next, readyKeys: view.database.readyKeys };
  return { reply, next: view?.next, readyKeys: undefined };
}

function appendMessage(out: OutgoingBuffer, message: Message): void {
  const encoded = encodeMessage(message);
  const at = out.reserve(4);
  out.view.setUint32(at, encoded.length, true);
  out.append(encoded);
}
