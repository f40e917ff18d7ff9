import { answerNode } from './platform/script-thread.js';
import { compileLua } from './redis/lua/lua-program.js';
import type { ScriptRequest, ScriptResult } from './redis/lua/script.js';
import { ScriptMachine } from './redis/lua/script-machine.js';

/** The thread of scripts: `startScriptThread` starts it. */
answerNode<ScriptRequest, ScriptResult>((bytes) => {
  const lua = compileLua(bytes);
  let machine = new ScriptMachine(lua);
  const { memoryBytes } = machine;
  return (request) => {
    const result = machine.run(request);
    // WebAssembly memory never shrinks, so a machine that has grown is replaced.
    if (machine.memoryBytes > memoryBytes) machine = new ScriptMachine(lua);
    return result;
  };
});
