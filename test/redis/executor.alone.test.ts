import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { readLua } from '../../src/platform/lua-file.js';
import type { RedisExecutor } from '../../src/redis/proposer/executor.js';
import type { LongRequest, Lua } from '../../src/redis/proposer/long-call.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import type { Teardown } from '../system/e2e/teardown.js';
import { GREEDY_ARGUMENTS, GREEDY_SCRIPTS } from './support/greedy-scripts.js';
import { evaluate, localCommands, runOnValue } from './support/local-commands.js';

const RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
/** Loops as many times as its argument says. */
const LOOP = "redis.call('ping') for _ = 1, ARGV[1] do end return 1";
const IN_THREAD = { reply: { text: 'thread' }, next: undefined };
const THREAD_REPLY = Buffer.from('\x01\0\0\0\x09\0\0\0+thread\r\n');

/** An executor whose threads run nothing, and only record the requests in `sent`. */
function withIdleThread(t: Teardown): { local: RedisExecutor; sent: LongRequest[]; slow: { value: number } } {
  const sent: LongRequest[] = [];
  const lua: Lua = {
    read: readLua,
    startThread: ({ onReply }) => ({
      post: (request) => {
        sent.push(request);
        queueMicrotask(() =>
          onReply({ kind: 'done', reply: THREAD_REPLY, next: undefined, readyKeys: [], pageRuns: [] }),
        );
      },
      end: () => {},
    }),
  };
  const slow = { value: 0 };
  const local = localCommands({ lua, telemetry: Object.assign(new NullTelemetry(), { counter: () => slow }) });
  t.teardown(() => local.shutDown());
  return { local, sent, slow };
}

test.serial('Lua is loaded lazily, and a fast script runs without a thread', async (t) => {
  let reads = 0;
  const read = (): Uint8Array => {
    reads++;
    return readLua();
  };
  const local = localCommands({ lua: { read, startThread: () => t.fail() } });
  local.scripts.add(RELEASE);
  t.is(reads, 0);
  t.deepEqual(await evaluate(local, RELEASE, 'mine', ['mine']), {
    reply: 1,
    next: { value: undefined, expiresAtMs: 0 },
  });
  t.deepEqual(await evaluate(local, RELEASE, 'theirs', ['mine']), { reply: 0, next: undefined });
  t.is(reads, 1);
});

test.serial('expensive scripts are abandoned in the main thread, and do not affect the next script', async (t) => {
  const { local, sent, slow } = withIdleThread(t);
  for (const [title, script] of Object.entries(GREEDY_SCRIPTS)) {
    t.like(await evaluate(local, script, undefined, script.includes('ARGV') ? GREEDY_ARGUMENTS : []), IN_THREAD, title);
    t.like(await evaluate(local, RELEASE, 'mine', ['mine']), { reply: 1 }, title);
  }
  t.is(slow.value, sent.length);
});

test.serial('the bytes that commands copy count as steps, in a script and in a transaction', async (t) => {
  const { local, sent } = withIdleThread(t);
  const script = "for _ = 1, 100 do redis.call('get', KEYS[1]) end return 1";
  const commands = Array(100).fill(['get', 'key']);
  t.like(await evaluate(local, script, 'short'), { reply: 1 });
  await runOnValue(local, commands, 'short');
  t.is(sent.length, 0);
  t.like(await evaluate(local, script, 'a'.repeat(1e6)), IN_THREAD);
  await runOnValue(local, commands, 'a'.repeat(1e6));
  t.is(sent.length, 2);
});

test.serial('many small writes to a long string in one operation do not copy it each', async (t) => {
  const { local, sent } = withIdleThread(t);
  const script = "for at = 0, 199 do redis.call('setrange', KEYS[1], 5000 * at, 'b') end return 1";
  const { next } = await evaluate(local, script, 'a'.repeat(1e6));
  t.true(next?.value === 'b'.padEnd(5000, 'a').repeat(200));
  t.is(sent.length, 0);
});

test.serial('unwinding thousands of calls after an error counts as steps', async (t) => {
  const { local } = withIdleThread(t);
  const script = 'for _ = 1, 100 do pcall(string.find, ARGV[1], ARGV[2]) end return 1';
  const [text, pattern] = ['a'.repeat(2000), 'a?'.repeat(2000)];
  t.like(await evaluate(local, script, undefined, [text, pattern]), { reply: 1 });
  t.like(await evaluate(local, script, undefined, [text, `${pattern}%`]), IN_THREAD);
});

test.serial('a script with a long source stays in the main thread', async (t) => {
  const { local } = withIdleThread(t);
  const script = `local function unused(x) ${'x = x + 1 '.repeat(20_000)} end return redis.call('incr', KEYS[1])`;
  for (const value of [1, 2, 3]) t.like(await evaluate(local, script, `${value}`), { reply: value + 1 });
});

test.serial('many scripts in a row yield to the event loop and keep their order', async (t) => {
  const { local, sent } = withIdleThread(t);
  const done: number[] = [];
  const all = Array.from({ length: 20 }, async (_, at) => {
    await evaluate(local, LOOP, undefined, ['5e5']);
    done.push(at);
  });
  let turns = 0;
  for (; done.length < all.length; turns++) await setImmediate();
  t.true(turns >= 9, `${turns} turns`);
  t.deepEqual(done, [...all.keys()]);
  t.deepEqual(sent, []);
});

test.serial('a compiled script sees nothing of its earlier runs', async (t) => {
  const { local } = withIdleThread(t);
  const script = `local seen = {1000 - cjson.encode_max_depth(), 200 - collectgarbage('setpause', 100), #KEYS, ('a'):len(), redis.call('get', KEYS[1]) == false}
    cjson.encode_max_depth(1) KEYS[2] = 'b' redis.setresp(3)
    for _ = 1, ARGV[1] do end
    return seen[1] + seen[2] + seen[3] + seen[4] + (seen[5] and 1 or 0)`;
  for (const passes of ['1', '1e9', '1']) {
    await setImmediate();
    await evaluate(local, script, undefined, [passes]);
    t.is((await evaluate(local, script, undefined, ['1'])).reply, 3);
  }
});

test.serial('a script that is repeated keeps no setting and no argument', async (t) => {
  const { local } = withIdleThread(t);
  const cases = [
    ['local text = cjson.encode(1.25) cjson.encode_number_precision(1) return text', '1.25'],
    ["return collectgarbage('setpause', 100)", 200],
    ['table.insert(ARGV, KEYS) return #ARGV', 1],
  ] as const;
  for (const [script, reply] of cases)
    for (let run = 0; run < 200; run++) t.is((await evaluate(local, script)).reply, reply);
});

test.serial('the script cache ignores the case of a SHA-1, and evicts the least recently used', (t) => {
  const { scripts } = withIdleThread(t).local;
  const isKept = (sha: string): boolean => scripts.find(sha) !== undefined;
  const [used, unused] = ['return 1', 'return 2'].map((text) => scripts.add(text).sha);
  t.true(isKept(unused) && isKept(used.toUpperCase()));
  for (let other = 0; other < 16; other++) {
    scripts.add(String.fromCharCode(other).repeat(1024 * 1024 - 260));
    t.true(isKept(used));
  }
  t.false(isKept(unused));
  scripts.forgetAll();
  t.false(isKept(used));
  t.true(isKept(scripts.add('return 1').sha));
});
