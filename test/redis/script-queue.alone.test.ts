import { byteText } from '@memdb/protocol';
import test from 'ava';
import { blockFor } from '../../src/platform/process/system-time.js';
import type { LogFields, LogLevel } from '../../src/ports/telemetry.js';
import { RedisError } from '../../src/redis/commands/reply.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import { evaluate, scriptLibrary } from './support/script-library.js';

/** Exceeds the step budget of the main thread. */
const SLOW = 'for _ = 1, 1e6 do end';

class KeptLines extends NullTelemetry {
  readonly lines: string[] = [];

  override log(level?: LogLevel, _event?: string, fields?: LogFields): void {
    this.lines.push(`${level} ${fields?.message}`);
  }
}

test.serial('a script that loops forever or crashes its thread fails, and queued scripts still run', async (t) => {
  const scripts = scriptLibrary();
  t.teardown(() => scripts.shutDown());
  const run = async (text: string): Promise<unknown> => (await evaluate(scripts, text)).reply;
  const failures: readonly (readonly [script: string, problem: RegExp])[] = [
    [
      "redis.call('incr', KEYS[1]) while true do end",
      /^ERR the script took longer than a second, and nothing was changed$/,
    ],
    ["return string.find(string.rep('a', 3e5), string.rep('a?', 3e5) .. 'b')", /^ERR the script ended its thread/],
  ];
  const failed = failures.map(async ([script, message]) => {
    await t.throwsAsync(run(script), { instanceOf: RedisError, message }, script);
  });
  const circle = run('local all = {} all[1] = all return all');
  const broken = { call: () => JSON.parse('{'), work: 0 };
  const call = { keys: [], arguments: [], isReadOnly: false };
  const onBroken = async () => scripts.run(scripts.add(Buffer.from("pcall(redis.call, 'ping')")), call, () => broken);
  failed.push(t.throwsAsync(onBroken, { instanceOf: RedisError, message: /ended its thread.*JSON/ }).then(() => {}));
  const behind = [1, 2].map((amount) => run(`${SLOW} return redis.call('incrby', KEYS[1], ${amount})`));
  await Promise.all(failed);
  t.regex(`${await circle}`, /nested more than 1000 deep/);
  t.deepEqual(await Promise.all(behind), [1, 2]);
});

test.serial('a slow script restarts in the worker thread, and its first attempt has no effect', async (t) => {
  const telemetry = new KeptLines();
  const scripts = scriptLibrary({ telemetry });
  t.teardown(() => scripts.shutDown());
  const script = `redis.log(redis.LOG_WARNING, 'hello', 2)
    for _ = 1, 20 do redis.call('incr', KEYS[1]) end ${SLOW}
    return {redis.call('getrange', KEYS[1], 0, 0), redis.pcall('set', 'other', 1).err:sub(1, 9)}`;
  const looked = evaluate(scripts, script, '5');
  t.true(looked instanceof Promise);
  const { reply, next } = await looked;
  t.is(Buffer.from(next?.value ?? []).toString(), '25');
  t.deepEqual((reply as Uint8Array[]).map(byteText), ['2', 'CROSSSLOT']);
  t.deepEqual(telemetry.lines, ['warn hello 2']);
});

test.serial('cjson, cmsgpack and bit work in a script that one thread compiles and the other runs', async (t) => {
  const scripts = scriptLibrary();
  t.teardown(() => scripts.shutDown());
  const script = `if ARGV[1] then ${SLOW} end return bit.bor(unpack(cmsgpack.unpack(cmsgpack.pack(cjson.decode('[1,4]')))))`;
  for (const given of [[], [], ['slow']]) t.like(await evaluate(scripts, script, undefined, given), { reply: 5 });
});

test.serial('a script with a long source runs in the main thread once the worker has compiled it', async (t) => {
  const scripts = scriptLibrary();
  t.teardown(() => scripts.shutDown());
  const script = `local function unused(x) ${'x = x + 1 '.repeat(20_000)} end return redis.call('incr', KEYS[1])`;
  const first = evaluate(scripts, script, '1');
  t.true(first instanceof Promise);
  t.is((await first).reply, 2);
  t.like(evaluate(scripts, script, '2'), { reply: 3 });
});

test.serial('commands of a slow script yield to the event loop, and transfer only the bytes read', async (t) => {
  const scripts = scriptLibrary();
  t.teardown(() => scripts.shutDown());
  let [turns, callsInTurn, mostCalls] = [0, 0, 0];
  const endTurn = (): void => {
    turns++;
    callsInTurn = 0;
  };
  const value = new Uint8Array(256 * 1024 * 1024);
  const view = {
    work: 0,
    call: () => {
      if (callsInTurn++ === 0) setImmediate(endTurn);
      mostCalls = Math.max(mostCalls, callsInTurn);
      blockFor(1);
      return value.subarray(0, 1);
    },
  };
  const script = scripts.add(Buffer.from(`${SLOW} for i = 1, 30 do redis.call('get') end return 1`));
  t.like(await scripts.run(script, { keys: [], arguments: [], isReadOnly: false }, () => view), { reply: 1 });
  t.true(mostCalls <= 3 && turns >= 9, `${turns} turns, up to ${mostCalls} commands in one`);
});
