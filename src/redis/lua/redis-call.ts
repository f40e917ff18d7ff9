import { byteText } from '@memdb/protocol';
import type { Arguments } from '../commands/arguments.js';
import { checkArity, type KeyCommand } from '../commands/command.js';
import type { KeyView } from '../commands/key-view.js';
import { RedisError, type Reply } from '../commands/reply.js';
import type { ScriptCall } from '../commands/scripts.js';
import { COMMANDS } from '../commands/table.js';

const OTHER_KEY =
  'CROSSSLOT a script works on one key, which has to be the one that its caller names; this is another key: ';

/** Runs a command that a script passes to `redis.call`. It may only use the script's key, and only changes `view`. */
export function redisCall([name, ...given]: Arguments, call: ScriptCall, view: KeyView): Reply {
  try {
    const { plans, join } = commandOf(name, given, call.isReadOnly).step(given, call);
    const other = plans.find(({ key }) => call.key === undefined || Buffer.compare(key, call.key) !== 0);
    if (other !== undefined) throw new RedisError(`${OTHER_KEY}${byteText(other.key.subarray(0, 64))}`);
    return join(plans.map(({ plan }) => view.run(plan)));
  } catch (error) {
    if (error instanceof RedisError) return error;
    throw error;
  }
}

function commandOf(name: Uint8Array, given: Arguments, isReadOnly: boolean): KeyCommand {
  const command = COMMANDS.get(byteText(name).toLowerCase());
  if (command === undefined) throw new RedisError('ERR Unknown Redis command called from script');
  if (command.kind !== 'keys') throw new RedisError('ERR This Redis command is not allowed from script');
  if (isReadOnly && command.flags.includes('write')) {
    throw new RedisError('ERR Write commands are not allowed from read-only scripts.');
  }
  checkArity(command, given);
  return command;
}
