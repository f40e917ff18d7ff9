import { DoubleReply, oneLine, RedisError, type Reply, Resp3Reply, Status } from '../commands/core/reply.js';
import { toLong } from './c-integers.js';
import { FUEL_COSTS } from './fuel.js';
import { LuaType } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

/**
 * Maximum nesting depth of tables in a script's reply. Replies are later processed recursively (RESP
 * and JSON writers, most clients), which overflows the stack at about twice this depth.
 */
export const DEPTH_MAX = 1000;
/** Approximate memory overhead of one value. */
const VALUE_OVERHEAD_BYTES = 64;

/**
 * Converts a Lua script's return value into a reply by Redis's rules. Raises a Lua error if it is too long or too deep.
 */
export class ReplyReader {
  readonly #stack: LuaStack;
  readonly #version: number;

  /** `version` is the RESP version (2 or 3) that the script has chosen with `redis.setresp`. */
  constructor(stack: LuaStack, version: number) {
    this.#stack = stack;
    this.#version = version;
  }

  /** Pops and converts the top value. `depth` is the number of tables that enclose it. */
  pop(depth = 0): Reply {
    this.#stack.chargeCopiedOutBytes(VALUE_OVERHEAD_BYTES);
    if (depth > 0) this.#stack.lua.spend(FUEL_COSTS.replyItem);
    const value = this.#convertTopValue(depth);
    this.#stack.pop();
    return value;
  }

  #convertTopValue(depth: number): Reply {
    const stack = this.#stack;
    switch (stack.typeAt(-1)) {
      case LuaType.boolean: {
        const plain = stack.lua.lua_toboolean(stack.state, -1);
        if (this.#version === 3) return new Resp3Reply({ type: 'boolean', plain });
        return plain === 1 ? 1 : null;
      }
      case LuaType.number: {
        const whole = Math.trunc(stack.numberAt(-1));
        return Number.isSafeInteger(whole) ? whole + 0 : toLong(whole);
      }
      case LuaType.string:
        return stack.wordAt(-1);
      case LuaType.table:
        if (depth >= DEPTH_MAX) stack.raise(`ERR the reply has tables nested more than ${DEPTH_MAX} deep`);
        stack.reserveSlots();
        return (
          (this.#hasStringKey() ? this.#convertTypedTable(depth + 1) : undefined) ?? this.#readListItems(depth + 1)
        );
      default:
        return null;
    }
  }

  /**
   * Whether the table on top of the Lua stack has a string key. If not, the slower lookups of `ok`, `err` etc. are
   * skipped.
   */
  #hasStringKey(): boolean {
    const stack = this.#stack;
    stack.push(null);
    while (stack.lua.lua_next(stack.state, -2) !== 0) {
      stack.pop();
      if (!stack.isStringAt(-1)) continue;
      stack.pop();
      return true;
    }
    return false;
  }

  /**
   * Converts a Lua table that names its reply type, such as `{ok = 'fine'}` or `{err = ...}`; undefined for other
   * tables. If several such fields are set, the first one checked wins.
   */
  #convertTypedTable(depth: number): Reply | undefined {
    const stack = this.#stack;
    stack.lua.spend(FUEL_COSTS.typedReply);
    const text = (): string => stack.textAt(-1, 'utf8');
    return (
      this.#readFieldOfType('err', LuaType.string, () => new RedisError(text())) ??
      this.#readFieldOfType('ok', LuaType.string, () => new Status(text())) ??
      this.#readFieldOfType('double', LuaType.number, () => new DoubleReply(doubleText(stack.numberAt(-1)))) ??
      this.#readFieldOfType(
        'big_number',
        LuaType.string,
        () => new Resp3Reply({ type: 'big-number', plain: oneLine(stack.textAt(-1)) }),
      ) ??
      this.#readFieldOfType('verbatim_string', LuaType.table, () => this.#convertVerbatimString()) ??
      this.#readFieldOfType(
        'map',
        LuaType.table,
        () => new Resp3Reply({ type: 'map', plain: this.#readTableEntries(depth + 1, true) }),
      ) ??
      this.#readFieldOfType(
        'set',
        LuaType.table,
        () => new Resp3Reply({ type: 'set', plain: this.#readTableEntries(depth + 1, false) }),
      )
    );
  }

  /** Calls `read` with a field of the table at the top of the stack, if the field has this type. */
  #readFieldOfType<const Value>(name: string, type: number, read: () => Value): Value | undefined {
    const value = this.#stack.pushField(name) === type ? read() : undefined;
    this.#stack.pop();
    return value;
  }

  #convertVerbatimString(): Reply | undefined {
    const format = this.#readFieldOfType('format', LuaType.string, () => this.#stack.textAt(-1));
    const plain = this.#readFieldOfType('string', LuaType.string, () => this.#stack.wordAt(-1));
    return format === undefined || plain === undefined
      ? undefined
      : new Resp3Reply({ type: 'verbatim', format, plain });
  }

  /** The keys of a table, each followed by its value if `withValues`. */
  #readTableEntries(depth: number, withValues: boolean): Reply[] {
    const { lua, state } = this.#stack;
    const items: Reply[] = [];
    this.#stack.push(null);
    while (lua.lua_next(state, -2) !== 0) {
      // `lua_next` needs the key again, so a copy is read.
      lua.lua_pushvalue(state, -2);
      items.push(this.pop(depth));
      if (withValues) items.push(this.pop(depth));
      else this.#stack.pop();
    }
    return items;
  }

  /** The items of a table up to the first nil. */
  #readListItems(depth: number): Reply[] {
    const stack = this.#stack;
    const items: Reply[] = [];
    for (;;) {
      stack.lua.lua_rawgeti(stack.state, -1, items.length + 1);
      if (stack.typeAt(-1) === LuaType.nil) break;
      items.push(this.pop(depth));
    }
    stack.pop();
    return items;
  }
}

/** Formats a double as the shortest text that round-trips. Infinity and NaN are spelled as in RESP3. */
function doubleText(value: number): string {
  return Object.is(value, -0) ? '-0' : `${value}`.replace('Infinity', 'inf').toLowerCase();
}
