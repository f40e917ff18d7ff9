import { createHash } from 'node:crypto';
import { readLua } from '../../../src/platform/lua-file.js';
import { OneKeyView } from '../../../src/redis/commands/one-key-view.js';
import type { Reply } from '../../../src/redis/commands/reply.js';
import { Status } from '../../../src/redis/commands/reply.js';
import { COMMANDS } from '../../../src/redis/commands/table.js';
import { compileLua } from '../../../src/redis/lua/lua-program.js';
import { luaValueToReply, replyToLuaValue } from '../../../src/redis/lua/script.js';
import { ScriptMachine } from '../../../src/redis/lua/script-machine.js';
import { STEPS_UNLIMITED } from '../../../src/redis/lua/steps.js';

const machine = new ScriptMachine(compileLua(readLua()));

export interface ScriptSetting {
  readonly key?: string;
  /** The initial value of the key; absent by default. */
  readonly value?: string;
  readonly arguments?: readonly string[];
  readonly isReadOnly?: boolean;
  readonly seed?: number;
}

export interface ScriptOutcome {
  /** Bytes are text here, a status `+text` and an error `-text`. */
  readonly reply: unknown;
  /** The new value of the key: undefined if unchanged, null if deleted. */
  readonly next: string | null | undefined;
}

/** Runs a script in this process. */
export function runScript(text: string, setting: ScriptSetting = {}): ScriptOutcome {
  const { key, value, arguments: given = [], isReadOnly = false, seed = 1 } = setting;
  const source = Buffer.from(text, 'latin1');
  const script = { source, sha: createHash('sha1').update(source).digest('hex') };
  const content = { value: value === undefined ? undefined : Buffer.from(value), expiresAtMs: 0, stamp: NO_STAMP };
  const keys = key === undefined ? [] : [Buffer.from(key)];
  const call = { keys, arguments: given.map((argument) => Buffer.from(argument)), isReadOnly };
  const view = new OneKeyView((name) => COMMANDS.get(`${name}`.toLowerCase()), keys[0], content, {
    nowMs: 1_700_000_000_250,
  });
  const { reply } = machine.run(
    { script, call, seed, wantsCompiled: false },
    (command) => replyToLuaValue(view.call(command.words, command.isReadOnly), command.version),
    STEPS_UNLIMITED,
  );
  const { next } = view;
  const held = next === undefined ? undefined : next.value === undefined ? null : Buffer.from(next.value).toString();
  return { reply: shown(luaValueToReply(reply)), next: held };
}

const NO_STAMP = { counter: 0, node: 0 };

function shown(reply: Reply): unknown {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (reply instanceof Status) return `+${reply.text}`;
  if (reply instanceof Error) return `-${reply.message}`;
  return Array.isArray(reply) ? reply.map(shown) : reply;
}
