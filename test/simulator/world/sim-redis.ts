import type { RedisOptions } from '../../../src/node/options.js';
import { readLua } from '../../../src/platform/lua-file.js';
import { compileLua } from '../../../src/redis/lua/lua-program.js';
import { ScriptMachine } from '../../../src/redis/lua/script-machine.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import type { SimPorts } from './sim-world.js';

export const SIM_REDIS_PORT = 6379;

/** Times that a script may take. The longer ones let other commands change its key meanwhile. */
const SCRIPT_MS = [0.05, 0.05, 1, 10];

/** One machine serves all nodes and worlds, since a script leaves nothing behind in it. */
let machine: ScriptMachine | undefined;

/** The Redis endpoint of a simulated node. Its scripts run in the real Lua machine, on virtual time. */
export function simRedis({ transport, timers, clock, random }: SimPorts, host: string): RedisOptions {
  return {
    listen: { host, port: SIM_REDIS_PORT },
    transport,
    clientKeys: () => [TEST_KEYS.client],
    startScripts: (events) => {
      let hasEnded = false;
      let busyUntilMs = 0;
      timers.start(0, () => hasEnded || events.onReady());
      return {
        post: (request) => {
          machine ??= new ScriptMachine(compileLua(readLua()));
          const result = structuredClone(machine.run(structuredClone(request)));
          const nowMs = clock.monotonicMs();
          busyUntilMs = Math.max(busyUntilMs, nowMs) + SCRIPT_MS[random.uint32() % SCRIPT_MS.length];
          timers.start(busyUntilMs - nowMs, () => hasEnded || events.onReply(result));
        },
        end: () => {
          hasEnded = true;
        },
      };
    },
  };
}
