import { DoubleReply, NULL_ARRAY, RedisError, type Reply, Resp3Reply, Status } from '../commands/core/reply.js';
import { FUEL_COSTS } from './fuel.js';
import { FIRST_UPVALUE_INDEX, LuaType } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';

/** What passes between Lua and a command in `redis.call`. Hot path. */

const NO_ARGUMENTS_ERROR = 'ERR Please specify at least one argument for this call';
const ARGUMENT_TYPE_ERROR = 'ERR Command arguments must be strings or integers';

/** Reads the arguments. The running function must have `string.format` as its upvalue, to format numbers. */
export function readWords(stack: LuaStack): string[] | RedisError {
  const { size } = stack;
  if (size === 0) return new RedisError(NO_ARGUMENTS_ERROR);
  stack.lua.spend(FUEL_COSTS.command + size * FUEL_COSTS.commandWord);
  const words = new Array<string>(size);
  for (let index = 1; index <= size; index++) {
    const type = stack.typeAt(index);
    if (type === LuaType.string) words[index - 1] = stack.wordAt(index);
    else if (type === LuaType.number) words[index - 1] = numberToWord(stack.numberAt(index), stack);
    else return new RedisError(ARGUMENT_TYPE_ERROR);
  }
  return words;
}

/** Formats a number with full precision. Lua's own conversion keeps only 14 digits. */
function numberToWord(number: number, stack: LuaStack): string {
  if (Number.isSafeInteger(number) && !Object.is(number, -0)) return `${number}`;
  stack.lua.lua_pushvalue(stack.state, FIRST_UPVALUE_INDEX);
  stack.push('%.17g');
  stack.push(number);
  stack.lua.lua_call(stack.state, 2, 1);
  const word = stack.wordAt(-1);
  stack.pop();
  return word;
}

/** Pushes the value that `redis.call` returns for a reply after `redis.setresp(version)`. */
export function pushReply(stack: LuaStack, reply: Reply, version: number): void {
  if (typeof reply === 'string') stack.pushWord(reply);
  else if (typeof reply === 'number') stack.pushNumber(reply);
  else if (reply === null || reply === NULL_ARRAY) stack.push(version === 3 ? null : false);
  else if (Array.isArray(reply)) pushList(stack, reply, version);
  else if (reply instanceof Status) stack.pushTagged('ok', reply.text);
  else if (typeof reply === 'bigint' || reply instanceof Uint8Array) stack.push(reply);
  else if (reply instanceof RedisError) stack.pushTagged('err', reply.message);
  else if (reply instanceof DoubleReply) stack.push(version === 3 ? { double: doubleOfText(reply.text) } : reply.text);
  else if (reply instanceof Map) pushTyped(stack, 'map', [...reply].flat(), version);
  else if (reply instanceof Resp3Reply && Array.isArray(reply.value.plain))
    pushTyped(stack, reply.value.type, reply.value.plain, version);
  else throw new Error('no command that scripts may call answers so');
}

const doubleOfText = (text: string): number => Number(text.replace('inf', 'Infinity'));

function pushList(stack: LuaStack, items: readonly Reply[], version: number): void {
  const { lua, state } = stack;
  stack.reserveSlots();
  lua.lua_createtable(state, items.length, 0);
  for (let index = 0; index < items.length; index++) {
    pushReply(stack, items[index], version);
    lua.lua_rawseti(state, -2, index + 1);
  }
}

function pushTyped(stack: LuaStack, type: string, plain: readonly Reply[], version: number): void {
  if (version !== 3) {
    pushList(stack, plain, version);
    return;
  }
  const items = type === 'map-of-pairs' ? (plain as readonly (readonly Reply[])[]).flat() : plain;
  const pairs: Reply[][] =
    type === 'set'
      ? items.map((item) => [item])
      : items.flatMap((item, at) => (at % 2 === 0 ? [[item, items[at + 1]]] : []));
  if (type === 'pairs') {
    pushList(stack, pairs, version);
    return;
  }
  const { lua, state } = stack;
  stack.reserveSlots();
  lua.lua_createtable(state, 0, 1);
  stack.push(type === 'set' ? 'set' : 'map');
  lua.lua_createtable(state, 0, pairs.length);
  for (const [name, value] of pairs) {
    pushReply(stack, name, version);
    if (type === 'set') stack.push(true);
    else pushReply(stack, value, version);
    lua.lua_rawset(state, -3);
  }
  lua.lua_rawset(state, -3);
}
