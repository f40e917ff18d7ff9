import test from 'ava';
import { SystemTimers } from '../../src/platform/process/system-time.js';
import { startScriptThread } from '../../src/platform/script-thread.js';
import type { LogFields, LogLevel } from '../../src/ports/telemetry.js';
import { RedisError } from '../../src/redis/commands/reply.js';
import type { ScriptCall } from '../../src/redis/commands/scripts.js';
import { ScriptLibrary } from '../../src/redis/lua/script-library.js';
import { ScriptQueue } from '../../src/redis/lua/script-queue.js';
import { SimRandom } from '../simulator/world/sim-random.js';
import { NullTelemetry } from '../support/null-telemetry.js';

const NO_KEY: ScriptCall = { key: undefined, arguments: [], isReadOnly: false, nowMs: 0 };

class KeptLines extends NullTelemetry {
  readonly lines: string[] = [];

  override log(level?: LogLevel, _event?: string, fields?: LogFields): void {
    this.lines.push(`${level} ${fields?.message}`);
  }
}

test('a script that never ends, or breaks its thread, fails alone; those behind it run', async (t) => {
  const queue = new ScriptQueue(startScriptThread, new SystemTimers());
  t.teardown(() => queue.stop());
  const telemetry = new KeptLines();
  const library = new ScriptLibrary(queue, telemetry, new SimRandom(1));
  const run = async (text: string): Promise<unknown> => {
    const { reply } = await library.run(library.add(Buffer.from(text)), NO_KEY, undefined);
    return reply;
  };
  const failures: readonly (readonly [script: string, problem: RegExp])[] = [
    ['while true do end', /^ERR the script took longer than a second, and nothing was changed$/],
    ["return string.find(string.rep('a', 3e5), string.rep('a?', 3e5) .. 'b')", /^ERR the script ended its thread/],
  ];
  const failed = failures.map(async ([script, message]) => {
    await t.throwsAsync(run(script), { instanceOf: RedisError, message }, script);
  });
  const circle = run('local all = {} all[1] = all return all');
  const behind = [run("redis.log(redis.LOG_WARNING, 'hello', 2) return 1"), run('return 2')];
  await Promise.all(failed);
  t.regex(`${await circle}`, /nested more than 1000 deep/);
  t.deepEqual(await Promise.all(behind), [1, 2]);
  t.deepEqual(telemetry.lines, ['warn hello 2']);
});
