import { textBytes } from '@memdb/protocol';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { SCRIPT_TIMEOUT_MS } from '../../../src/model/limits.js';
import { SystemTimers } from '../../../src/platform/process/system-time.js';
import { createSystemLuaPort } from '../../../src/platform/script-thread.js';
import type { CommandContext, LocalRun } from '../../../src/redis/commands/core/command-context.js';
import { plainReply, type Reply } from '../../../src/redis/commands/core/reply.js';
import { type ExecutorOptions, RedisExecutor } from '../../../src/redis/proposer/executor.js';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { NullTelemetry } from '../../harness/support/null-telemetry.js';

const DOOR = { selected: 0, format: FORMAT_HIGHEST, nowMs: 1_700_000_000_000, version: 2 } as CommandContext;

/** Runs commands as a node does, with real threads. */
export function localCommands(options: Partial<ExecutorOptions> = {}): RedisExecutor {
  const ports = { timers: new SystemTimers(), random: new SimRandom(1), telemetry: new NullTelemetry() };
  return new RedisExecutor({
    lua: createSystemLuaPort(),
    scriptTimeoutMs: () => SCRIPT_TIMEOUT_MS,
    ...ports,
    ...options,
  });
}

/** Runs commands on one key that holds `value`, without storing the result. */
export async function runOnValue(
  local: RedisExecutor,
  commands: readonly (readonly string[])[],
  value?: string,
): Promise<LocalRun> {
  const content = {
    value: value === undefined ? undefined : textBytes(value),
    expiresAtMs: 0,
    stamp: { counter: 1, node: 1 },
  };
  return (await local.runHere(commands, content, DOOR)) as LocalRun;
}

export async function evaluate(
  local: RedisExecutor,
  source: string,
  value?: string,
  given: readonly string[] = [],
): Promise<{ readonly reply: Reply; readonly next: LocalRun['next'] }> {
  const { replies, next } = await runOnValue(local, [['eval', source, '1', 'key', ...given]], value);
  return { reply: plainReply(replies[0]), next };
}
