import { ByteStringCache } from '../commands/recent-words.js';
import { FIRST_UPVALUE_INDEX, LuaType } from './lua-program.js';
import type { LuaStack } from './lua-stack.js';
import { STEP_COSTS } from './steps.js';

const NO_ARGUMENTS_ERROR = { err: 'ERR Please specify at least one argument for this redis lib call' };
const ARGUMENT_TYPE_ERROR = { err: 'ERR Lua redis lib command arguments must be strings or integers' };

/** Reads the arguments of `redis.call`. */
export class RedisCallArgumentReader {
  /** Caches recurring command names, options and keys, to avoid copying them each time. */
  readonly #recent: ByteStringCache<Uint8Array> = new ByteStringCache();

  /**
   * Reads the arguments of `redis.call` from the Lua stack as byte strings, which are shared and must not be mutated.
   * The running function must have `string.format` as its upvalue, to format numbers.
   */
  read(stack: LuaStack): Uint8Array[] | { readonly err: string } {
    const { size } = stack;
    if (size === 0) return NO_ARGUMENTS_ERROR;
    stack.lua.spend(STEP_COSTS.command + size * STEP_COSTS.commandWord);
    const words = new Array<Uint8Array>(size);
    for (let index = 1; index <= size; index++) {
      const type = stack.typeAt(index);
      if (type === LuaType.string) words[index - 1] = stack.bytesAt(index, this.#recent);
      else if (type === LuaType.number) words[index - 1] = numberToArgument(stack.numberAt(index), stack);
      else return ARGUMENT_TYPE_ERROR;
    }
    return words;
  }
}

/** Formats a number with full precision. Lua's own conversion keeps only 14 digits. */
function numberToArgument(number: number, stack: LuaStack): Uint8Array {
  if (Number.isSafeInteger(number) && !Object.is(number, -0)) return Buffer.from(`${number}`, 'latin1');
  stack.lua.lua_pushvalue(stack.state, FIRST_UPVALUE_INDEX);
  stack.push('%.17g');
  stack.push(number);
  stack.lua.lua_call(stack.state, 2, 1);
  const word = stack.bytesAt(-1);
  stack.pop();
  return word;
}
