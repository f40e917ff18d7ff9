import type { AtomicDatabase } from '../../../collections/atomic-database.js';
import { latin1Of } from '../../../model/page.js';
import type { Arguments } from '../arguments.js';
import type { CollectionScope, CommandContext, CommandGuard, FindCommand, KeyCommand } from '../command.js';
import { KeyView } from '../key-view.js';
import { READ_MODIFY_WRITE_COST_PER_BYTE } from '../one-key-view.js';
import type { KeyPlan } from '../plan.js';
import { ErrorAfterWrite, RedisError, type Reply } from '../reply.js';
import { CheckedScriptView } from '../script-view.js';
import type { Script, ScriptCall, ScriptOutcome, ScriptRunning } from '../scripts.js';
import { STRING_TOO_LONG } from '../strings.js';

/** Work units charged to a script for each key of a command. One unit is the time to copy a byte. */
const KEY_COST: number = 8 * 1024;

export interface AtomicViewOptions {
  /** Finds the commands that a script may call. */
  readonly find: FindCommand;
  readonly scope: CollectionScope;
  readonly number: number;
  /** Size limit in bytes of a string. */
  readonly valueBytesMax: number;
  readonly rights: CommandGuard | undefined;
}

/** Runs commands and scripts on a private copy of an atomic database, at its proposer. */
export class AtomicView extends CheckedScriptView {
  readonly database: AtomicDatabase;
  readonly #options: AtomicViewOptions;
  readonly #context: CommandContext;

  constructor(database: AtomicDatabase, options: AtomicViewOptions) {
    super(options.find, options.rights);
    const { scope, number, rights } = options;
    this.database = database;
    this.#options = options;
    this.#context = { nowMs: scope.nowMs, scope, selected: number, atomic: database, rights };
  }

  /** Throws RedisError. Hot path. */
  runCommand(command: KeyCommand, given: Arguments): Reply {
    const { plans, join } = command.step(given, this.#context);
    const replies = new Array<Reply>(plans.length);
    if (plans.length === 0) this.work += 2 * KEY_COST;
    for (let at = 0; at < plans.length; at++) replies[at] = this.#runPlan(plans[at]);
    return join(replies);
  }

  #runPlan({ key, plan }: KeyPlan): Reply {
    const name = latin1Of(key, 0, key.length);
    const content = this.database.get(name);
    this.work +=
      KEY_COST + (content.value?.length ?? 0) * (plan.kind === 'modify' ? READ_MODIFY_WRITE_COST_PER_BYTE : 2);
    const view = new KeyView(content);
    const reply = view.run(plan);
    const { next } = view;
    if (next === undefined) return reply;
    const { valueBytesMax } = this.#options;
    if ((next.value?.length ?? 0) > valueBytesMax)
      throw new RedisError(`${STRING_TOO_LONG}: limits.max_value is ${valueBytesMax}`);
    this.database.set(name, next);
    return reply;
  }

  /** Each attempt of the script runs on a copy, and only the last one counts. Throws, or rejects with, a RedisError. */
  runScript(scripts: ScriptRunning, script: Script, call: ScriptCall): Reply | Promise<Reply> {
    const outcome = scripts.run(script, call, () => new AtomicView(this.database.fork(), this.#options));
    return outcome instanceof Promise ? outcome.then((later) => this.#adopt(later)) : this.#adopt(outcome);
  }

  #adopt({ reply, view }: ScriptOutcome<AtomicView>): Reply {
    if (view.hasEndedInRefusal(reply)) return reply;
    for (const message of view.messages) this.messages.push(message);
    this.database.adopt(view.database);
    return reply instanceof RedisError && view.database.next !== undefined ? new ErrorAfterWrite(reply.message) : reply;
  }
}
