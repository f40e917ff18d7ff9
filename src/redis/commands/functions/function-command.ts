import { byteText, textBytes } from '@memdb/protocol';
import { readLibrariesPayload, writeLibrariesPayload } from '../../../rdb/payload.js';
import { RdbError } from '../../../rdb/values.js';
import { type Arguments, optionOf, printableArgument } from '../core/arguments.js';
import type { CommandContext } from '../core/command-context.js';
import { nameMatcher } from '../core/glob.js';
import { decodedReply, OK, RedisError, type Reply, Resp3Reply, Status } from '../core/reply.js';
import { helpOf, subcommandOf } from '../core/subcommands.js';
import { killScripts } from '../server/script-commands.js';
import { checkedName, Libraries, type Library, NO_LIBRARIES, nameOfLibrary } from './libraries.js';
import { StoredLibraries } from './stored-libraries.js';

/** A reply has bytes if it comes from a thread. */
type Text = string | Uint8Array;

const textOf = (text: Text): string => (typeof text === 'string' ? text : byteText(text));
const mapOf = (fields: Readonly<Record<string, Reply>>): Reply => new Map(Object.entries(fields));

/** Runs FUNCTION. */
export async function runFunctionCommand(args: Arguments, context: CommandContext): Promise<Reply> {
  const stored = new StoredLibraries(context.allDatabases(), context.local);
  const rest = args.slice(1);
  // It runs alone, so the connection's next FCALL reads what it has changed.
  context.libraryReads.forget();
  switch (subcommandOf('function', args)) {
    case 'LOAD':
      return load(rest, stored, context);
    case 'DELETE':
      await stored.change((before) => {
        if (before.get(rest[0]) === undefined && context.shardPort === undefined)
          throw new RedisError('ERR Library not found');
        return new Libraries(before.all.filter(({ name }) => name !== rest[0]));
      });
      return OK;
    case 'FLUSH':
      checkAtMost(2, args);
      if (!['SYNC', 'ASYNC'].includes(optionOf(rest[0] ?? 'SYNC')))
        throw new RedisError('ERR FUNCTION FLUSH only supports SYNC|ASYNC option');
      await stored.flush();
      return OK;
    case 'LIST':
      return list(rest, stored);
    case 'DUMP':
      return writeLibrariesPayload((await stored.read()).all.map(({ code }) => code));
    case 'RESTORE':
      checkAtMost(3, args);
      return restore(rest, stored, context);
    case 'STATS':
      return stats(stored, context);
    case 'KILL':
      return killScripts(true, context);
    default:
      return helpOf('function');
  }
}

function checkAtMost(count: number, args: Arguments): void {
  if (args.length > count)
    throw new RedisError(`ERR unknown subcommand or wrong number of arguments for '${args[0]}'. Try FUNCTION HELP.`);
}

/** Runs the body of a library, to learn its functions. */
async function compile(code: string, context: CommandContext): Promise<Library> {
  const name = nameOfLibrary(code);
  const ran = await context.local.runHere([['memdb.functions', code]], undefined, { ...context, version: 2 });
  const described = decodedReply(ran?.replies[0] ?? []) as readonly (readonly [Text, Text | null, Text[]])[];
  if (described.length === 0) throw new RedisError('ERR No functions registered');
  const functions = described.map(([name, description, flags]) => ({
    name: checkedName('Function', textOf(name)),
    description: description === null ? null : textOf(description),
    flags: flags.map(textOf),
  }));
  return new Libraries([{ name, code, functions }]).all[0];
}

/** A client of Redis Cluster sends a library to each node that it knows, so there the same code may come again. */
function isInTheWay(before: Libraries, { name, code }: Library, { shardPort }: CommandContext): boolean {
  const existing = before.get(name);
  return existing !== undefined && (shardPort === undefined || existing.code !== code);
}

async function load(args: Arguments, stored: StoredLibraries, context: CommandContext): Promise<Reply> {
  const unknown = args.slice(0, -1).find((option) => optionOf(option) !== 'REPLACE');
  if (unknown !== undefined) throw new RedisError(`ERR Unknown option given: ${printableArgument(unknown)}`);
  const library = await compile(args[args.length - 1], context);
  await stored.change((before) => {
    if (args.length === 1 && isInTheWay(before, library, context))
      throw new RedisError(`ERR Library '${library.name}' already exists`);
    return before.with([library]);
  });
  return library.name;
}

async function restore(
  [payload, option = 'APPEND']: Arguments,
  stored: StoredLibraries,
  context: CommandContext,
): Promise<Reply> {
  const policy = optionOf(option);
  if (!['FLUSH', 'APPEND', 'REPLACE'].includes(policy))
    throw new RedisError('ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.');
  const added: Library[] = [];
  try {
    for (const code of readLibrariesPayload(textBytes(payload))) added.push(await compile(code, context));
  } catch (error) {
    throw error instanceof RdbError ? new RedisError('ERR DUMP payload version or checksum are wrong') : error;
  }
  await stored.change((before) => {
    const existing = policy === 'APPEND' ? added.find((one) => isInTheWay(before, one, context)) : undefined;
    if (existing !== undefined) throw new RedisError(`ERR Library ${existing.name} already exists`);
    return (policy === 'FLUSH' ? NO_LIBRARIES : before).with(added);
  });
  return OK;
}

async function list(args: Arguments, stored: StoredLibraries): Promise<Reply> {
  let withCode = false;
  let pattern: string | undefined;
  for (let at = 0; at < args.length; at++) {
    const option = optionOf(args[at]);
    if (option === 'WITHCODE' && !withCode) withCode = true;
    else if (option !== 'LIBRARYNAME' || pattern !== undefined)
      throw new RedisError(`ERR Unknown argument ${printableArgument(args[at])}`);
    else if (++at === args.length) throw new RedisError('ERR library name argument was not given');
    else pattern = args[at];
  }
  const matches = nameMatcher(pattern ?? '*');
  const found = (await stored.read()).all.filter(({ name }) => matches(name.toLowerCase()));
  return found.map((library) => {
    const functions = library.functions.map(({ name, description, flags }) =>
      mapOf({
        name,
        description,
        flags: new Resp3Reply({ type: 'set', plain: flags.map((flag) => new Status(flag)) }),
      }),
    );
    return mapOf({
      library_name: library.name,
      engine: 'LUA',
      functions,
      ...(withCode && { library_code: library.code }),
    });
  });
}

async function stats(stored: StoredLibraries, { local, rights, nowMs }: CommandContext): Promise<Reply> {
  const { all, functions } = await stored.read();
  const running = await local.slowScripts({ ofFunctions: true, kills: false, rights: rights?.granted });
  const [oldest = null] = running
    .sort((one, other) => one.beganAtMs - other.beganAtMs)
    .map(({ words, beganAtMs }) =>
      mapOf({ name: words[1], command: words, duration_ms: Math.max(0, Math.round(nowMs - beganAtMs)) }),
    );
  const counts = mapOf({ libraries_count: all.length, functions_count: functions.size });
  return mapOf({ running_script: oldest, engines: mapOf({ LUA: counts }) });
}
