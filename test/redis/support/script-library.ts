import { SystemTimers } from '../../../src/platform/process/system-time.js';
import { createSystemLuaPort } from '../../../src/platform/script-thread.js';
import type { ScriptCommand } from '../../../src/redis/commands/command.js';
import type { ModifyResult, ScriptPlan } from '../../../src/redis/commands/plan.js';
import type { Scripts } from '../../../src/redis/commands/scripts.js';
import { COMMANDS } from '../../../src/redis/commands/table.js';
import { type LibraryOptions, ScriptLibrary } from '../../../src/redis/lua/script-library.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { NullTelemetry } from '../../harness/support/null-telemetry.js';

/** Scripts as a node runs them, with a real thread. */
export function scriptLibrary(options: Partial<LibraryOptions> = {}): ScriptLibrary {
  const ports = { timers: new SystemTimers(), random: new SimRandom(1), telemetry: new NullTelemetry() };
  return new ScriptLibrary({ lua: createSystemLuaPort(), ...ports, ...options });
}

/** Runs EVAL on one key that holds `value`, without storing the result. */
export function evaluate(
  scripts: Scripts,
  source: string | Uint8Array,
  value?: string,
  given: readonly (string | Uint8Array)[] = [],
): ModifyResult | Promise<ModifyResult> {
  const words = [source, '1', 'key', ...given].map((word) => (typeof word === 'string' ? Buffer.from(word) : word));
  const { plans } = (COMMANDS.get('eval') as ScriptCommand).step(words, { scripts, nowMs: 1_700_000_000_000 });
  const content = { value: value === undefined ? undefined : Buffer.from(value), expiresAtMs: 0 };
  return (plans[0].plan as ScriptPlan).modify({ ...content, stamp: { counter: 1, node: 1 } });
}
