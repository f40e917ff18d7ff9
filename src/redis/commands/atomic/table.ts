import { type CommandWords, textBytes } from '@memdb/protocol';
import { isAtomicDatabase } from '../../../model/database-prefix.js';
import { planAtProposer } from '../collections/collection-command.js';
import type { Command, CommandContext, KeyCommand, ScriptCommand } from '../command.js';
import { ROOT_KEY } from '../database-prefix.js';
import { execute } from '../execute.js';
import { firstReply, RedisError } from '../reply.js';
import { evalWords } from '../script-commands.js';
import { COMMANDS } from '../table.js';
import type { ParsedCommand } from '../transaction.js';
import { WHOLE_DATABASE_COMMANDS } from './whole-database.js';

/** The commands as the proposer of an atomic database runs them, by lower-case name. */
export const PROPOSER_COMMANDS: ReadonlyMap<string, Command> = new Map([
  ...COMMANDS,
  ...WHOLE_DATABASE_COMMANDS.map((command) => [command.name, command] as const),
]);

/** To an endpoint an atomic database is one key, and each command is an operation on it. */
function sendToProposer(context: CommandContext, words: CommandWords, isWrite: boolean): ParsedCommand {
  const plan = planAtProposer(context, words, isWrite, () => {
    throw new RedisError('ERR only its proposer runs the commands of an atomic database');
  });
  return { plans: [{ key: ROOT_KEY, plan }], join: firstReply };
}

function forwardedKeyCommand({ runAlone, ...command }: KeyCommand): KeyCommand {
  const name = textBytes(command.name);
  const isWrite = command.flags.includes('write');
  const step: KeyCommand['step'] = (given, context) => sendToProposer(context, [name, ...given], isWrite);
  if (runAlone !== undefined && command.flags.includes('blocking')) return { ...command, step, runAlone };
  if (command.name !== 'flushdb') return { ...command, step };
  const logAndFlush: KeyCommand['runAlone'] = (given, context) => {
    context.onFlush('FLUSHDB');
    return execute(context.database, step(given, context).plans[0]);
  };
  return { ...command, step, runAlone: logAndFlush };
}

function forwardedScriptCommand(command: ScriptCommand): ScriptCommand {
  const step: ScriptCommand['step'] = (given, context) => {
    const parsed = command.parse(given, context.scripts);
    const words = evalWords(parsed, given);
    return { ...sendToProposer(context, words, true), words, parsed };
  };
  return { ...command, step };
}

function forwarded(command: Command): Command {
  if (command.kind === 'script') return forwardedScriptCommand(command);
  const usesKeys = command.flags.includes('write') || command.flags.includes('readonly');
  return command.kind === 'keys' && usesKeys ? forwardedKeyCommand(command) : command;
}

const FORWARDED_COMMANDS: ReadonlyMap<string, Command> = new Map(
  [...PROPOSER_COMMANDS].map(([name, command]) => [name, forwarded(command)]),
);

/** The commands that an endpoint offers in a database, by lower-case name. */
export function commandsOfDatabase(number: number): ReadonlyMap<string, Command> {
  return isAtomicDatabase(number) ? FORWARDED_COMMANDS : COMMANDS;
}
