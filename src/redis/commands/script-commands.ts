import { byteText } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { checkFlushMode } from './all-keys.js';
import { type Arguments, integerOf } from './arguments.js';
import { type Command, type ScriptCommand, type ServerContext, subcommandOf } from './command.js';
import type { Looked } from './plan.js';
import { OK, RedisError, type Reply } from './reply.js';
import type { Script, Scripts } from './scripts.js';
import { serverCommand } from './server-commands.js';
import type { ScriptStep } from './transaction.js';

const SEVERAL_KEYS =
  'CROSSSLOT a script works on one key; this one names several, which are not changed in one step here';

/** EVAL, EVALSHA and their read-only forms. */
function evaluation(
  name: string,
  isReadOnly: boolean,
  scriptOf: (first: Uint8Array, scripts: Scripts) => Script,
): Command {
  const step: ScriptCommand['step'] = ([first, count, ...given], { scripts, nowMs }): ScriptStep => {
    const keyCount = integerOf(count);
    if (keyCount > given.length) throw new RedisError("ERR Number of keys can't be greater than number of args");
    if (keyCount < 0n) throw new RedisError("ERR Number of keys can't be negative");
    if (keyCount > 1n) throw new RedisError(SEVERAL_KEYS);
    const script = scriptOf(first, scripts);
    if (keyCount === 0n) {
      const call = { key: undefined, arguments: given, isReadOnly, nowMs };
      return { plans: [], join: async () => (await scripts.run(script, call, undefined)).reply };
    }
    const [key, ...rest] = given;
    const call = { key, arguments: rest, isReadOnly, nowMs };
    const look = (content: KeyContent): Promise<Looked> => scripts.run(script, call, content);
    return { plans: [{ key, plan: { kind: 'script', look } }], join: ([reply]) => reply };
  };
  const flags = ['noscript', 'movablekeys', ...(isReadOnly ? ['readonly'] : [])];
  return { kind: 'script', name, arity: -3, flags, keys: [0, 0, 0], step };
}

const bySource = (source: Uint8Array, scripts: Scripts): Script => scripts.add(source);

function bySha(sha: Uint8Array, scripts: Scripts): Script {
  const script = scripts.find(byteText(sha).toLowerCase());
  if (script === undefined) throw new RedisError('NOSCRIPT No matching script. Please use EVAL.');
  return script;
}

async function manage(given: Arguments, { scripts }: ServerContext): Promise<Reply> {
  const subcommand = subcommandOf('script', { LOAD: 3, EXISTS: -3, FLUSH: -2 }, given);
  const [, first, ...more] = given;
  switch (subcommand) {
    case 'LOAD': {
      // Added before it is compiled, since the next command of the connection may already call it.
      const script = scripts.add(first);
      await scripts.compile(script);
      return script.sha;
    }
    case 'EXISTS': {
      const found = [first, ...more].map((sha) => scripts.find(byteText(sha).toLowerCase()));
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

export const SCRIPT_COMMANDS: readonly Command[] = [
  evaluation('eval', false, bySource),
  evaluation('evalsha', false, bySha),
  evaluation('eval_ro', true, bySource),
  evaluation('evalsha_ro', true, bySha),
  serverCommand('script', -2, manage, 'noscript'),
];
