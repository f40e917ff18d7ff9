import { type CommandWords, textBytes } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { checkFlushMode } from './all-keys.js';
import type { Arguments } from './arguments.js';
import { type Command, commandFinder, type FindCommand, type ScriptCommand, type ServerContext } from './command.js';
import { publishAfterCommit } from './database.js';
import { crossSlotError } from './key-view.js';
import { OneKeyView } from './one-key-view.js';
import type { ModifyResult } from './plan.js';
import { firstReply, OK, RedisError, type Reply } from './reply.js';
import { ScriptSources } from './script-sources.js';
import { type ParsedScript, parseKeyCount, type Script, type ScriptOutcome, type ScriptRunning } from './scripts.js';
import { serverCommand } from './server-commands.js';
import { helpOf, subcommandOf } from './subcommands.js';
import type { ParsedCommandOrScript } from './transaction.js';

const SEVERAL_KEYS_ERROR = crossSlotError('a script works on one key; this one names several');

const [EVAL, EVAL_RO] = ['eval', 'eval_ro'].map(textBytes);

/** EVAL, EVALSHA and their read-only forms. */
function evalCommand(
  name: string,
  isReadOnly: boolean,
  scriptOf: (first: Uint8Array, scripts: ScriptRunning) => Script,
  find: FindCommand,
  sources: ScriptSources,
): Command {
  const parse: ScriptCommand['parse'] = (given, scripts) => {
    const end = 2 + parseKeyCount(given[1], given.length - 2);
    const call = { keys: given.slice(2, end), arguments: given.slice(end), isReadOnly };
    return { script: scriptOf(given[0], scripts), call };
  };
  const step: ScriptCommand['step'] = (given, context): ParsedCommandOrScript => {
    const { scripts, database } = context;
    if (parseKeyCount(given[1], given.length - 2) > 1) throw new RedisError(SEVERAL_KEYS_ERROR);
    const parsed = parse(given, scripts);
    const { script, call } = parsed;
    const key = call.keys.at(0);
    const modify = (content: KeyContent | undefined): ModifyResult | Promise<ModifyResult> => {
      const outcome = scripts.run(script, call, () => new OneKeyView(find, key, content, context));
      return outcome instanceof Promise ? outcome.then(toModifyResult) : toModifyResult(outcome);
    };
    const { needsProposer, mayPublish } = sources.traitsOf(script);
    if (key === undefined) {
      const join = async (): Promise<Reply> => {
        const { reply, messages = [] } = await modify(undefined);
        if (database !== undefined) await publishAfterCommit(database, messages);
        return reply;
      };
      return { plans: [], join, mayPublish };
    }
    const words = evalWords(parsed, given);
    const remote = needsProposer && context.hasCollections === true ? { words, isWrite: true } : undefined;
    return { plans: [{ key, plan: { kind: 'script', modify, remote } }], join: firstReply, words, parsed, mayPublish };
  };
  const flags = ['noscript', 'movablekeys', ...(isReadOnly ? ['readonly'] : [])];
  return { kind: 'script', name, arity: -3, flags, keys: [0, 0, 0], parse, step };
}

/** The command that runs a script at a proposer. That may not have the script, so it gets the source. */
export function evalWords({ script, call }: ParsedScript, given: Arguments): CommandWords {
  return [call.isReadOnly ? EVAL_RO : EVAL, script.source, ...given.slice(1)];
}

function toModifyResult({ reply, view }: ScriptOutcome<OneKeyView>): ModifyResult {
  if (view.hasEndedInRefusal(reply)) return { reply };
  const { next, messages } = view;
  return next ? { reply, next, messages } : { reply, messages };
}

const cacheScriptFromSource = (source: Uint8Array, scripts: ScriptRunning): Script => scripts.add(source);

function findScriptBySha(sha: Uint8Array, scripts: ScriptRunning): Script {
  const script = scripts.find(sha);
  if (script === undefined) throw new RedisError('NOSCRIPT No matching script. Please use EVAL.');
  return script;
}

async function runScriptSubcommand(given: Arguments, { scripts }: ServerContext): Promise<Reply> {
  const subcommand = subcommandOf('script', given);
  const [, first, ...more] = given;
  switch (subcommand) {
    case 'HELP':
      return helpOf('script');
    case 'LOAD': {
      // Added before it is compiled, since the next command of the connection may already call it.
      const script = scripts.add(first);
      await scripts.compile(script);
      return script.sha;
    }
    case 'EXISTS': {
      const found = [first, ...more].map((sha) => scripts.find(sha));
      const replies: number[] = [];
      for (const script of found) replies.push(script !== undefined && (await scripts.isValid(script)) ? 1 : 0);
      return replies;
    }
    default:
      checkFlushMode(given.slice(1));
      scripts.forgetAll();
      return OK;
  }
}

/** Defines EVAL, EVALSHA, their read-only forms, and SCRIPT. `all` returns the command table for `redis.call`. */
export function scriptCommands(all: () => ReadonlyMap<string, Command>): readonly Command[] {
  const find = commandFinder(all);
  const sources = new ScriptSources((name) => {
    const command = all().get(name);
    const mayPublish = command?.kind === 'server' && command.messageOf !== undefined;
    return { mayPublish, needsProposer: mayPublish || (command?.kind === 'keys' && command.category !== undefined) };
  });
  return [
    evalCommand('eval', false, cacheScriptFromSource, find, sources),
    evalCommand('evalsha', false, findScriptBySha, find, sources),
    evalCommand('eval_ro', true, cacheScriptFromSource, find, sources),
    evalCommand('evalsha_ro', true, findScriptBySha, find, sources),
    serverCommand('script', -2, runScriptSubcommand, 'noscript'),
  ];
}
