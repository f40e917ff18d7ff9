import { serveScriptRequests } from './platform/script-thread.js';
import { compileLua } from './redis/lua/lua-program.js';
import { ScriptMachine } from './redis/lua/script-machine.js';
import {
  type LongAnswer,
  type LongQuery,
  type LongRequest,
  type LongResult,
  longCallServer,
} from './redis/proposer/long-call.js';

/** A thread for long commands and scripts: `createSystemLuaPort` starts it. */
serveScriptRequests<LongRequest, LongResult, LongQuery, LongAnswer>(
  (bytes, ask) => {
    let lua: ReturnType<typeof compileLua> | undefined;
    let machine: ScriptMachine | undefined;
    let firstBytes = 0;
    const serve = longCallServer(() => {
      lua ??= compileLua(bytes);
      machine ??= new ScriptMachine(lua);
      firstBytes ||= machine.memoryBytes;
      return machine;
    }, ask);
    return (request) => {
      const result = serve(request);
      // WebAssembly memory never shrinks, so a machine that has grown is replaced.
      if (machine?.memoryBytes !== firstBytes) machine = undefined;
      return result;
    };
  },
  (result) =>
    result.kind === 'done' ? [result.reply, ...result.pageRuns].map(({ buffer }) => buffer as ArrayBuffer) : [],
);
