import { byteText } from '@memdb/protocol';
import type { RedisOptions } from '../../../../src/node/options.js';
import { readLua } from '../../../../src/platform/lua-file.js';
import { compileLua } from '../../../../src/redis/lua/lua-program.js';
import type { Lua } from '../../../../src/redis/lua/script.js';
import { ScriptMachine } from '../../../../src/redis/lua/script-machine.js';
import { MAIN_THREAD_STEPS_MAX, STEPS_UNLIMITED } from '../../../../src/redis/lua/steps.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import type { SimPorts } from './sim-world.js';

export const SIM_REDIS_PORT = 6379;
export const SIM_SENTINEL_PORT = 26_379;

/** A thread never answers a script that has this argument. Running an endless script would stop virtual time. */
export const ENDLESS = 'endless';

/** Times that a script may take in the thread. The longer ones let other commands change its key meanwhile. */
const SCRIPT_MS = [0.05, 0.05, 1, 10];
/** About what a short script needs. */
const FEW_STEPS = 3000;

/** One Lua VM serves the threads of all nodes and worlds, since a script leaves no state in it. */
let machine: ScriptMachine | undefined;

/** The Redis endpoint of a simulated node. */
export function simRedis(ports: SimPorts, host: string, sentinel: boolean | 'open' = false): RedisOptions {
  const { transport } = ports;
  return {
    listen: { host, port: SIM_REDIS_PORT },
    transport,
    clientKeys: () => [TEST_KEYS.client],
    sentinel:
      sentinel === false
        ? undefined
        : {
            listen: { host, port: SIM_SENTINEL_PORT },
            advertise: { host, port: SIM_REDIS_PORT },
            advertisedHost: host,
            transport,
            requiresPassword: sentinel !== 'open',
            isDataPortOpen: () => true,
          },
  };
}

/** The real Lua machine, on virtual time. Half of all attempts have so few steps that they may be abandoned anywhere. */
export function simLua({ timers, random }: SimPorts): Lua {
  return {
    read: readLua,
    get mainThreadSteps() {
      return random.uint32() % 2 === 0 ? MAIN_THREAD_STEPS_MAX : random.uint32() % FEW_STEPS;
    },
    startThread: (events) => {
      let hasEnded = false;
      timers.start(0, () => hasEnded || events.onReady());
      return {
        post: (request) => {
          if (request.call?.arguments.some((word) => byteText(word) === ENDLESS)) return;
          machine ??= new ScriptMachine(compileLua(readLua()));
          const result = structuredClone(machine.run(structuredClone(request), events.onQuery, STEPS_UNLIMITED));
          timers.start(SCRIPT_MS[random.uint32() % SCRIPT_MS.length], () => hasEnded || events.onReply(result));
        },
        end: () => {
          hasEnded = true;
        },
      };
    },
  };
}
