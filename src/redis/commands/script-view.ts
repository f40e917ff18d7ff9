import type { Message } from '@memdb/protocol';
import type { Arguments } from './arguments.js';
import { type CommandGuard, checkArity, type FindCommand, type KeyCommand, type ServerCommand } from './command.js';
import { isRefusal } from './command-rights.js';
import { RedisError, type Reply } from './reply.js';
import type { ScriptView } from './scripts.js';

const NOT_FOR_SCRIPTS_ERROR = 'ERR This Redis command is not allowed from script';
const [MESSAGES_BYTES_MAX, MESSAGE_OVERHEAD_BYTES] = [16 * 1024 * 1024, 128];

/** Checks the commands that a script passes to `redis.call`, and collects its messages. A subclass has the keys. */
export abstract class CheckedScriptView implements ScriptView {
  work = 0;
  /** What the script has published. The caller sends it after the commit. */
  readonly messages: Message[] = [];
  readonly #find: FindCommand;
  readonly #rights: CommandGuard | undefined;
  #messageBytes = 0;

  constructor(find: FindCommand, rights: CommandGuard | undefined) {
    this.#find = find;
    this.#rights = rights;
  }

  /** Whether a missing right has ended the script. Its writes and messages are then discarded: a refusal has no effect. */
  hasEndedInRefusal(reply: Reply): boolean {
    return this.#rights !== undefined && isRefusal(reply);
  }

  /** Runs a command, and adds its cost to `work`. Throws RedisError. */
  protected abstract runCommand(command: KeyCommand, given: Arguments): Reply;

  call(words: Arguments, isReadOnly: boolean): Reply {
    try {
      const given = words.slice(1);
      const command = this.#findAllowedCommand(words[0], isReadOnly);
      checkArity(command, given);
      this.#rights?.check(command, given);
      return command.kind === 'server' ? this.#publish(command, given) : this.runCommand(command, given);
    } catch (error) {
      if (error instanceof RedisError) return error;
      throw error;
    }
  }

  /** The message goes out after the commit, so its number of receivers is not known. */
  #publish({ messageOf }: ServerCommand, given: Arguments): Reply {
    if (messageOf === undefined) throw new RedisError(NOT_FOR_SCRIPTS_ERROR);
    const message = messageOf(given);
    this.#messageBytes += message.channel.length + message.payload.length + MESSAGE_OVERHEAD_BYTES;
    if (this.#messageBytes > MESSAGES_BYTES_MAX)
      throw new RedisError(`ERR a script may publish ${MESSAGES_BYTES_MAX / 2 ** 20} MiB`);
    this.messages.push(message);
    return 0;
  }

  #findAllowedCommand(name: Uint8Array, isReadOnly: boolean): KeyCommand | ServerCommand {
    const command = this.#find(name);
    if (command === undefined) throw new RedisError('ERR Unknown Redis command called from script');
    if (command.kind === 'server' && command.messageOf !== undefined) return command;
    if (command.kind !== 'keys') throw new RedisError(NOT_FOR_SCRIPTS_ERROR);
    if (isReadOnly && command.flags.includes('write')) {
      throw new RedisError('ERR Write commands are not allowed from read-only scripts.');
    }
    return command;
  }
}
