import { byteText } from '@memdb/protocol';
import type { RedisOptions } from '../../../../src/node/options.js';
import { readLua } from '../../../../src/platform/lua-file.js';
import type { ClientKey } from '../../../../src/redis/endpoint/password.js';
import { compileLua } from '../../../../src/redis/lua/lua-program.js';
import { ScriptMachine } from '../../../../src/redis/lua/script-machine.js';
import { MAIN_THREAD_FUEL_MAX } from '../../../../src/redis/proposer/executor.js';
import { type Lua, longCallServer } from '../../../../src/redis/proposer/long-call.js';
import { TEST_KEYS } from '../../support/test-keys.js';
import type { SimPorts } from './sim-world.js';

export const SIM_REDIS_PORT = 6379;
export const SIM_SENTINEL_PORT = 26_379;
export const SIM_CLUSTER_PORT = 7000;

/** A thread never answers a script that has this argument. Running an endless script would stop virtual time. */
export const ENDLESS = 'endless';

/** Times that a command may take in a thread. The longest are beyond the timeout of a request. */
const THREAD_MS = [0.05, 0.05, 1, 10];
const [LONG_THREAD_MS, LONG_THREAD_RARITY] = [2500, 400];
/** About what a short command or script needs. */
const FEW_STEPS = 6000;

/** One Lua VM serves the threads of all nodes and worlds, since a script leaves no state in it. */
let machine: ScriptMachine | undefined;

/** The Redis endpoint of a simulated node. */
export function simRedis(
  ports: SimPorts,
  host: string,
  sentinel: boolean | 'open' = false,
  clientKeys: readonly ClientKey[] = [TEST_KEYS.client],
  cluster?: 'nodes' | 'balanced',
): RedisOptions {
  const { transport } = ports;
  return {
    listen: { host, port: SIM_REDIS_PORT },
    transport,
    clientKeys: () => clientKeys,
    sentinel:
      sentinel === false
        ? undefined
        : {
            listen: { host, port: SIM_SENTINEL_PORT },
            advertise: { host, port: SIM_REDIS_PORT },
            advertisedHost: host,
            transport,
            requiresPassword: sentinel !== 'open',
          },
    cluster: cluster && {
      listen: { host, port: SIM_CLUSTER_PORT },
      transport,
      advertise: { host: cluster === 'balanced' ? 'balancer' : host, port: SIM_CLUSTER_PORT },
      isBalanced: cluster === 'balanced',
      isEncrypted: false,
    },
  };
}

/** A script with this comment takes `SLOW_SCRIPT_MS` in its thread. */
export const SLOW_SCRIPT = '--[[slow]]';
const SLOW_SCRIPT_MS = 4500;

/** The real Lua machine and the real code of threads, on virtual time. Some operations have so few steps that they may be abandoned anywhere. */
export function simLua({ timers, random }: SimPorts, hasUsualFuel = false, mayBeSlow: () => boolean = () => true): Lua {
  return {
    read: readLua,
    get mainThreadFuel() {
      return !hasUsualFuel && random.uint32() % 8 === 0 ? random.uint32() % FEW_STEPS : MAIN_THREAD_FUEL_MAX;
    },
    startThread: (events) => {
      let hasEnded = false;
      timers.start(0, () => hasEnded || events.onReady());
      const serve = longCallServer(() => {
        machine ??= new ScriptMachine(compileLua(readLua()));
        return machine;
      }, events.onQuery);
      return {
        post: (request) => {
          const drawnMs =
            random.uint32() % LONG_THREAD_RARITY === 0 && mayBeSlow()
              ? LONG_THREAD_MS
              : THREAD_MS[random.uint32() % THREAD_MS.length];
          const ms = byteText(request.commands).includes(SLOW_SCRIPT) ? SLOW_SCRIPT_MS : drawnMs;
          // The pages may change before they are read, and before the result arrives.
          timers.start(ms / 2, () => {
            if (hasEnded) return;
            if (byteText(request.commands).includes(ENDLESS)) return void events.onQuery({ kind: 'script-begins' });
            const result = structuredClone(serve(structuredClone(request)));
            timers.start(ms / 2, () => hasEnded || events.onReply(result));
          });
        },
        end: () => {
          hasEnded = true;
        },
      };
    },
  };
}
