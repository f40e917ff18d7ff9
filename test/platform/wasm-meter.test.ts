import test from 'ava';
import { readLua } from '../../src/platform/lua-file.js';
import { instrumentWithFuelMeter } from '../../src/platform/wasm-meter.js';
import { compileLua, startLua } from '../../src/redis/lua/lua-program.js';
import { LuaStack } from '../../src/redis/lua/lua-stack.js';
import { Rand48 } from '../../src/redis/lua/rand48.js';
import { openLibraries } from '../../src/redis/lua/standard-library.js';

test('step metering rejects a WebAssembly module that uses memory.fill, whose cost is unbounded', (t) => {
  const header = [0, 0x61, 0x73, 0x6d, 1, 0, 0, 0];
  const noGlobals = [6, 1, 0];
  const memoryFill = [10, 7, 1, 5, 0, 0xfc, 11, 0, 0x0b];
  t.throws(() => instrumentWithFuelMeter(Uint8Array.from([...header, ...noGlobals, ...memoryFill])), {
    message: /cannot be counted/,
  });
});

test('Lua never writes to the memory region that its snapshots treat as constant', (t) => {
  const lua = startLua(compileLua(readLua()), () => true);
  const constants = Buffer.from(lua.bytes.subarray(0, lua.constantsEnd));
  const stack = new LuaStack(lua, lua.luaL_newstate(), lua.emscripten_stack_get_end());
  openLibraries(lua, stack, new Rand48());
  const script = `for _, library in ipairs({math, string, table, coroutine, {tonumber, tostring, error, unpack}}) do
    for _, run in pairs(library) do
      for _, first in ipairs({'%5.2f %q', '1e999', 0.5, {2, 1}, function() end}) do pcall(run, first, 2, 'a') pcall(run, first) end
    end
  end
  local long = ('a'):rep(1000):rep(2e4)`;
  const noName = lua.malloc(1);
  lua.bytes[noName] = 0;
  t.is(stack.load(Buffer.from(script), noName), undefined);
  t.is(lua.lua_pcall(stack.state, 0, 0, 0), 0);
  t.true(constants.equals(lua.bytes.subarray(0, lua.constantsEnd)));
});
