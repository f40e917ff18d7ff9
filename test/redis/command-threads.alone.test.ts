import { byteText } from '@memdb/protocol';
import test from 'ava';
import type { LogFields, LogLevel } from '../../src/ports/telemetry.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import { evaluate, localCommands } from './support/local-commands.js';

/** Exceeds the steps of the main thread. */
const SLOW = 'for _ = 1, 5e6 do end';

// Threads do not keep a process alive.
const keptAlive = setInterval(() => {}, 1000);
test.after.always(() => clearInterval(keptAlive));

class KeptLines extends NullTelemetry {
  readonly lines: string[] = [];

  override log(level?: LogLevel, _event?: string, fields?: LogFields): void {
    this.lines.push(`${level} ${fields?.message}`);
  }
}

test.serial(
  'a script that loops forever or overflows the stack fails without effect, and others still run',
  async (t) => {
    let timeoutMs = 500;
    const local = localCommands({ scriptTimeoutMs: () => timeoutMs });
    t.teardown(() => local.shutDown());
    const stopped = 'ERR the script was stopped after 0.5 s (limits.script_timeout), and nothing was changed';
    t.like(await evaluate(local, "redis.call('incr', KEYS[1]) while true do end"), {
      reply: { message: stopped },
      next: undefined,
    });
    timeoutMs = 60_000;
    const crash = evaluate(local, "return string.find(string.rep('a', 3e5), string.rep('a?', 3e5) .. 'b')");
    const circle = evaluate(local, 'local all = {} all[1] = all return all');
    const behind = [1, 2, 3, 4].map((amount) =>
      evaluate(local, `${SLOW} return redis.call('incrby', KEYS[1], ${amount})`),
    );
    t.regex(String((await crash).reply), /ERR the script has crashed, and nothing was changed: Maximum call stack/);
    t.regex(String((await circle).reply), /nested more than 1000 deep/);
    t.deepEqual(
      (await Promise.all(behind)).map(({ reply }) => reply),
      [1, 2, 3, 4],
    );
  },
);

test.serial('a script that crashes after more writes than it can take back has no effect', async (t) => {
  const local = localCommands();
  t.teardown(() => local.shutDown());
  const crash = "string.find(string.rep('a', 3e5), string.rep('a?', 3e5) .. 'b')";
  const { reply, next } = await evaluate(local, `for _ = 1, 6e4 do redis.call('incr', KEYS[1]) end return ${crash}`);
  t.regex(String(reply), /ended its thread, and nothing was changed/);
  t.is(next, undefined);
});

test.serial('a slow script begins again in a thread, and its first attempt has no effect', async (t) => {
  const telemetry = new KeptLines();
  const local = localCommands({ telemetry });
  t.teardown(() => local.shutDown());
  const script = `redis.log(redis.LOG_WARNING, 'hello', 2)
    for _ = 1, 20 do redis.call('incr', KEYS[1]) end ${SLOW}
    return {redis.call('getrange', KEYS[1], 0, 0), redis.pcall('set', 'other', 1).err:sub(1, 9)}`;
  const { reply, next } = await evaluate(local, script, '5');
  t.is(next?.value, '25');
  t.deepEqual((reply as Uint8Array[]).map(byteText), ['2', 'CROSSSLOT']);
  t.deepEqual(telemetry.lines, ['warn hello 2']);
});

test.serial('cjson, cmsgpack and bit work in the main thread and in another', async (t) => {
  const local = localCommands();
  t.teardown(() => local.shutDown());
  const script = `if ARGV[1] then ${SLOW} end return bit.bor(unpack(cmsgpack.unpack(cmsgpack.pack(cjson.decode('[1,4]')))))`;
  for (const given of [[], [], ['slow']]) t.like(await evaluate(local, script, undefined, given), { reply: 5 });
});
