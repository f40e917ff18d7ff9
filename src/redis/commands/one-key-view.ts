import { byteText } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Arguments } from './arguments.js';
import type { CommandContext, FindCommand, KeyCommand } from './command.js';
import { crossSlotError, KeyView } from './key-view.js';
import type { NextContent, Plan } from './plan.js';
import { equalsByteRange } from './recent-words.js';
import { RedisError, type Reply } from './reply.js';
import { CheckedScriptView } from './script-view.js';

/**
 * Work units charged to a script for each read-modify-write command, such as INCRBYFLOAT, which may compute with
 * hundreds of digits. One unit is the time to copy a byte.
 */
const READ_MODIFY_WRITE_COST: number = 32 * 1024;
export const READ_MODIFY_WRITE_COST_PER_BYTE = 12;

/** Runs a Lua script's `redis.call` commands against a private copy of its one declared key. Refuses other keys. */
export class OneKeyView extends CheckedScriptView {
  readonly #key: Uint8Array | undefined;
  readonly #content: KeyContent | undefined;
  readonly #context: CommandContext;
  readonly #view: KeyView;

  /** The clock is frozen at `context.nowMs` while the script runs. */
  constructor(
    find: FindCommand,
    key: Uint8Array | undefined,
    content: KeyContent | undefined,
    context: CommandContext,
  ) {
    super(find, context.rights);
    this.#key = key;
    this.#content = content;
    this.#context = context;
    this.#view = new KeyView(content);
  }

  /** The key's new content after the script's writes, for the caller to store; undefined if it wrote nothing. */
  get next(): NextContent | undefined {
    return this.#view.next;
  }

  protected runCommand(command: KeyCommand, given: Arguments): Reply {
    const { plans, join } = command.step(given, this.#context);
    for (const { key } of plans) {
      if (equalsByteRange(this.#key, key)) continue;
      const problem = 'a script works on one key, which has to be the one that its caller names; this is another key';
      throw new RedisError(crossSlotError(`${problem}: ${byteText(key.subarray(0, 64))}`));
    }
    const replies = new Array<Reply>(plans.length);
    for (let at = 0; at < plans.length; at++) replies[at] = this.#runAndChargeWork(plans[at].plan);
    return join(replies);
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
