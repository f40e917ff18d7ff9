import { serveScriptRequests } from './platform/script-thread.js';
import { compileLua } from './redis/lua/lua-program.js';
import type { CallValue, RedisCall, ScriptRequest, ScriptResult } from './redis/lua/script.js';
import { ScriptMachine } from './redis/lua/script-machine.js';
import { STEPS_UNLIMITED } from './redis/lua/steps.js';

/** The thread of slow scripts: `createSystemLuaPort` starts it. */
serveScriptRequests<ScriptRequest, ScriptResult, RedisCall, CallValue>((bytes, ask) => {
  const lua = compileLua(bytes);
  let machine = new ScriptMachine(lua);
  const { memoryBytes } = machine;
  return (request) => {
    const result = machine.run(request, ask, STEPS_UNLIMITED);
    // WebAssembly memory never shrinks, so a machine that has grown is replaced.
    if (machine.memoryBytes > memoryBytes) machine = new ScriptMachine(lua);
    return result;
  };
});
