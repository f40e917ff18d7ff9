import { type Arguments, numberOf, optionOf } from '../core/arguments.js';
import { type Command, command, described, type RowOptions } from '../core/command.js';
import type { CommandContext } from '../core/command-context.js';
import { crossSlotError } from '../core/command-facts.js';
import { OK, plainReply, RedisError, type Reply } from '../core/reply.js';
import { ownerOfScripts, type Script, type Scripts } from '../core/scripts.js';
import { helpOf, subcommandOf } from '../core/subcommands.js';
import { checkFlushMode } from '../keys/all-keys.js';

/** The end of EVAL's keys among its arguments. */
export function endOfKeys(args: Arguments, problem?: string): number {
  const count = numberOf(args[1], problem);
  if (count > args.length - 2) throw new RedisError("ERR Number of keys can't be greater than number of args");
  if (count < 0) throw new RedisError("ERR Number of keys can't be negative");
  return 2 + count;
}

/** EVAL, or a command like it. For a library, the last argument names the function. */
export function evalCommand(
  name: string,
  isReadOnly: boolean,
  scriptOf: (first: string, scripts: Scripts) => Script,
  options: RowOptions = {},
): Command {
  return command({
    name,
    arity: -3,
    flags: ['noscript', ...(isReadOnly ? ['readonly'] : [])],
    group: 'scripting',
    // Each `redis.call` is checked when the script makes it.
    usedKeys: (args) => ({ read: args.slice(2, endOfKeys(args)) }),
    script: (args, scripts) => scriptOf(args[0], scripts),
    run: (keys, args) => {
      const end = endOfKeys(args);
      const script = scriptOf(args[0], keys.scripts);
      const rest = args.slice(end);
      const functionName = script.isLibrary ? rest.pop() : undefined;
      return keys.runScript(script, { keys: args.slice(2, end), arguments: rest, isReadOnly, functionName });
    },
    split: () => {
      throw crossSlotError('a script works on one key; this one names several');
    },
    ...options,
  });
}

const cacheSource = (source: string, scripts: Scripts): Script => scripts.add(source);

export function findBySha(sha: string, scripts: Scripts, isLibrary = false): Script {
  const script = scripts.find(sha);
  if (script?.isLibrary !== isLibrary) throw new RedisError('NOSCRIPT No matching script. Please use EVAL.');
  return script;
}

/** Returns the compiler's error, if there is one. Such a script leaves the cache. */
async function compile(script: Script, context: CommandContext): Promise<RedisError | undefined> {
  if (script.isValid) return undefined;
  const compiled = await context.local.runHere([['memdb.compile', script.source]], undefined, {
    ...context,
    version: 2,
  });
  const reply = plainReply(compiled?.replies[0] ?? null);
  script.isValid = !(reply instanceof RedisError);
  if (!script.isValid) context.local.scripts.forget(script);
  return reply instanceof RedisError ? reply : undefined;
}

/** SCRIPT KILL and FUNCTION KILL. */
export async function killScripts(ofFunctions: boolean, { local, rights }: CommandContext): Promise<Reply> {
  const killed = await local.slowScripts({ ofFunctions, kills: true, rights: rights?.granted });
  if (killed.length === 0) throw new RedisError('NOTBUSY No scripts in execution right now.');
  return OK;
}

async function runScriptSubcommand(args: Arguments, context: CommandContext): Promise<Reply> {
  const { scripts } = context.local;
  const subcommand = subcommandOf('script', args);
  const [, first, ...more] = args;
  switch (subcommand) {
    case 'HELP':
      return helpOf('script');
    case 'LOAD': {
      // Added before it is compiled, since the next command of the connection may already call it.
      const script = scripts.add(first);
      const { flushes } = scripts;
      const error = await compile(script, context);
      if (error !== undefined) throw error;
      const owner = ownerOfScripts(context.rights?.granted);
      // A SCRIPT FLUSH may have followed meanwhile.
      if (scripts.flushes === flushes) scripts.keep(script, owner);
      await Promise.all([scripts.share(script, owner), context.shardPort?.changeScripts(first)]);
      return script.sha;
    }
    case 'EXISTS': {
      const replies: number[] = [];
      for (const script of [first, ...more].map((sha) => scripts.find(sha)))
        replies.push(Number(script !== undefined && (await compile(script, context)) === undefined));
      return replies;
    }
    case 'SHOW': {
      const script = scripts.find(first);
      if (script === undefined) throw new RedisError('NOSCRIPT No matching script.');
      return script.source;
    }
    case 'KILL':
      return killScripts(false, context);
    default:
      checkFlushMode(args.slice(1));
      scripts.forgetAll();
      await context.shardPort?.changeScripts();
      return OK;
  }
}

const USAGE = `
eval eval_ro; script numkeys [key ...] [arg ...]; Runs Lua as one transaction.
evalsha evalsha_ro; sha1 numkeys [key ...] [arg ...]; Runs a cached script.
`;

export const SCRIPT_COMMANDS: readonly Command[] = described(USAGE, [
  evalCommand('eval', false, cacheSource),
  evalCommand('evalsha', false, findBySha),
  evalCommand('eval_ro', true, cacheSource),
  evalCommand('evalsha_ro', true, findBySha),
  command({
    name: 'script',
    // All access keys share the cache of scripts.
    missingRight: ([word], granted) => {
      const access = optionOf(word) === 'FLUSH' ? 'write' : optionOf(word) === 'SHOW' ? 'read' : undefined;
      const missing = access && granted.missingAll(access, undefined, `SCRIPT ${optionOf(word)}`);
      return missing ?? (access === 'write' ? granted.missingFlush('SCRIPT FLUSH') : undefined);
    },
    arity: -2,
    flags: ['noscript'],
    group: 'scripting',
    serve: runScriptSubcommand,
  }),
  /** `memdb.compile source`: nil, or the compiler's error. */
  command({
    name: 'memdb.compile',
    arity: 2,
    flags: [],
    group: 'internal',
    script: ([source], scripts) => scripts.add(source),
    run: (keys, [source]) => keys.runScript(keys.scripts.add(source), undefined),
  }),
]);
