import { byteText, type Message } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Arguments } from './arguments.js';
import { type CommandContext, checkArity, type FindCommand, type KeyCommand, type ServerCommand } from './command.js';
import { KeyView } from './key-view.js';
import type { NextContent, Plan } from './plan.js';
import { equalsByteRange } from './recent-words.js';
import { RedisError, type Reply } from './reply.js';
import type { ScriptView } from './scripts.js';

const UNDECLARED_KEY_ERROR =
  'CROSSSLOT a script works on one key, which has to be the one that its caller names; this is another key: ';
/**
 * Work units charged to a script for each read-modify-write command, such as INCRBYFLOAT, which may compute with
 * hundreds of digits. One unit is the time to copy a byte.
 */
const READ_MODIFY_WRITE_COST: number = 32 * 1024;
const READ_MODIFY_WRITE_COST_PER_BYTE = 12;
const NOT_FOR_SCRIPTS_ERROR = 'ERR This Redis command is not allowed from script';
const [MESSAGES_BYTES_MAX, MESSAGE_OVERHEAD_BYTES] = [16 * 1024 * 1024, 128];

/** Runs a Lua script's `redis.call` commands against a private copy of its one declared key. Refuses other keys. */
export class OneKeyView implements ScriptView {
  work = 0;
  readonly #find: FindCommand;
  readonly #key: Uint8Array | undefined;
  readonly #content: KeyContent | undefined;
  readonly #context: CommandContext;
  readonly #view: KeyView;
  #messageBytes = 0;

  /** The clock is frozen at `context.nowMs` while the script runs. */
  constructor(
    find: FindCommand,
    key: Uint8Array | undefined,
    content: KeyContent | undefined,
    context: CommandContext,
  ) {
    this.#find = find;
    this.#key = key;
    this.#content = content;
    this.#context = context;
    this.#view = new KeyView(content);
  }

  /** The key's new content after the script's writes, for the caller to store; undefined if it wrote nothing. */
  get next(): NextContent | undefined {
    return this.#view.next;
  }

  /** What the script has published. */
  get messages(): readonly Message[] {
    return this.#view.messages;
  }

  call(words: Arguments, isReadOnly: boolean): Reply {
    try {
      const given = words.slice(1);
      const command = this.#findAllowedCommand(words[0], isReadOnly);
      checkArity(command, given);
      if (command.kind === 'server') return this.#publish(command, given);
      const { plans, join } = command.step(given, this.#context);
      for (const { key } of plans) {
        if (!equalsByteRange(this.#key, key))
          throw new RedisError(`${UNDECLARED_KEY_ERROR}${byteText(key.subarray(0, 64))}`);
      }
      const replies = new Array<Reply>(plans.length);
      for (let at = 0; at < plans.length; at++) replies[at] = this.#runAndChargeWork(plans[at].plan);
      return join(replies);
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
    this.#view.messages.push(message);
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

  /**
   * Runs one command on the script's key and adds its CPU cost to `work`, even if it fails: it may have read the value.
   */
  #runAndChargeWork(plan: Plan): Reply {
    try {
      return this.#view.run(plan);
    } finally {
      const bytes = (this.next ?? this.#content)?.value?.length ?? 0;
      this.work += plan.kind === 'modify' ? READ_MODIFY_WRITE_COST + bytes * READ_MODIFY_WRITE_COST_PER_BYTE : bytes;
    }
  }
}
