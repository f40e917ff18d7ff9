import { Entry } from '../../../src/collections/entry.js';
import { OneKey } from '../../../src/collections/one-key.js';
import { NO_PAGES, PageReader } from '../../../src/collections/page-reader.js';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { readLua } from '../../../src/platform/lua-file.js';
import type { Command } from '../../../src/redis/commands/core/command.js';
import { KeySpace } from '../../../src/redis/commands/core/key-space.js';
import { type Reply, Status, textReply } from '../../../src/redis/commands/core/reply.js';
import { findCommand } from '../../../src/redis/commands/table.js';
import { compileLua } from '../../../src/redis/lua/lua-program.js';
import { ScriptLibrary } from '../../../src/redis/lua/script-library.js';
import { ScriptMachine } from '../../../src/redis/lua/script-machine.js';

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
  const seeds = [Math.floor(seed / 2 ** 16), (seed % 2 ** 16) * 2 ** 16];
  const scripts = new ScriptLibrary({
    machine: () => machine,
    random: { uint32: () => seeds.shift() ?? 0 },
    log: () => {},
  });
  const keys = new OneKey(
    new PageReader(NO_PAGES),
    value === undefined ? Entry.absent() : Entry.ofString(textReply(value), 0),
  );
  const facts = {
    database: 0,
    format: FORMAT_HIGHEST,
    nowMs: 1_700_000_000_250,
    valueBytesMax: 2 ** 29,
    isReadOnly: false,
  };
  const space = new KeySpace(keys, facts, { find: findCommand, scripts, randomBelow: () => 0 }, true);
  const words = [...(key === undefined ? ['0'] : ['1', key]), ...given].map(textReply);
  const reply = space.call(findCommand(isReadOnly ? 'eval_ro' : 'eval') as Command, [text, ...words]);
  const held = keys.get()?.text;
  const next = !keys.isChanged ? undefined : held === undefined ? null : Buffer.from(held, 'latin1').toString();
  return { reply: shown(reply), next };
}

function shown(reply: Reply): unknown {
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (reply instanceof Status) return `+${reply.text}`;
  if (reply instanceof Error) return `-${reply.message}`;
  return Array.isArray(reply) ? reply.map(shown) : reply;
}
