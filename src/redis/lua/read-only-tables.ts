import { READ_ONLY_TABLE } from '../../ports/lua.js';
import { type LuaProgram, LuaType, type Pointer } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

const { offset, bit, error } = READ_ONLY_TABLE;

/** Hot path. */
export function setReadOnly({ bytes }: LuaProgram, table: Pointer, isReadOnly: boolean): void {
  bytes[table + offset] = isReadOnly ? bytes[table + offset] | bit : bytes[table + offset] & ~bit;
}

/** For the preludes: `protect(table, isReadOnly)` returns the table. */
export function protect({ lua, state }: LuaStack): number {
  setReadOnly(lua, lua.lua_topointer(state, 1), lua.lua_toboolean(state, 2) === 1);
  lua.lua_settop(state, 1);
  return 1;
}

/** Stands before `setmetatable`, which changes a table without an assignment. */
export function refuseReadOnlyTable(stack: LuaStack, original: () => number): number {
  const { lua, state } = stack;
  if (stack.typeAt(1) !== LuaType.table || (lua.bytes[lua.lua_topointer(state, 1) + offset] & bit) === 0)
    return original();
  stack.push(error);
  return lua.lua_error(state);
}
