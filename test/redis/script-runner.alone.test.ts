import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { readLua } from '../../src/platform/lua-file.js';
import type { Lua, ScriptRequest } from '../../src/redis/lua/script.js';
import type { ScriptLibrary } from '../../src/redis/lua/script-library.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';
import type { Teardown } from '../system/e2e/teardown.js';
import { GREEDY_ARGUMENTS, GREEDY_SCRIPTS } from './support/greedy-scripts.js';
import { evaluate, scriptLibrary } from './support/script-library.js';

const RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0";
/** Loops as many times as its argument says. */
const LOOP = "redis.call('ping') for _ = 1, ARGV[1] do end return 1";
const IN_THREAD = { ok: 'in the thread' };

/** A script library whose worker thread runs nothing, and only records the requests in `sent`. */
function withIdleThread(t: Teardown): { scripts: ScriptLibrary; sent: ScriptRequest[]; slow: { value: number } } {
  const sent: ScriptRequest[] = [];
  const lua: Lua = {
    read: readLua,
    startThread: ({ onReply }) => ({
      post: (request) => {
        sent.push(request);
        queueMicrotask(() => onReply({ reply: IN_THREAD, logs: [], isValid: true, compiled: undefined }));
      },
      end: () => {},
    }),
  };
  const slow = { value: 0 };
  const scripts = scriptLibrary({ lua, telemetry: Object.assign(new NullTelemetry(), { counter: () => slow }) });
  t.teardown(() => scripts.shutDown());
  return { scripts, sent, slow };
}

test.serial('Lua is loaded lazily, and a fast script runs without a worker thread', (t) => {
  let reads = 0;
  const read = (): Uint8Array => {
    reads++;
    return readLua();
  };
  const scripts = scriptLibrary({ lua: { read, startThread: () => t.fail() } });
  scripts.add(Buffer.from(RELEASE));
  t.is(reads, 0);
  const next = { value: undefined, collection: undefined, expiresAtMs: 0, isAbsolute: false };
  t.deepEqual(evaluate(scripts, RELEASE, 'mine', ['mine']), { reply: 1, next, messages: [] });
  t.deepEqual(evaluate(scripts, RELEASE, 'theirs', ['mine']), { reply: 0, messages: [] });
  t.is(reads, 1);
});

test.serial('expensive scripts are aborted in the main thread, and do not affect the next script', async (t) => {
  const { scripts, sent, slow } = withIdleThread(t);
  for (const [title, script] of Object.entries(GREEDY_SCRIPTS)) {
    const { reply, next } = await evaluate(scripts, script, undefined, script.includes('ARGV') ? GREEDY_ARGUMENTS : []);
    t.like(reply, { text: IN_THREAD.ok }, title);
    t.is(next, undefined, title);
    await setImmediate();
    t.like(evaluate(scripts, RELEASE, 'mine', ['mine']), { reply: 1 }, title);
  }
  t.is(slow.value, sent.length);
});

test.serial("the cost of commands counts against a script's step budget", async (t) => {
  const { scripts, sent } = withIdleThread(t);
  const script = "for _ = 1, 10 do redis.call('append', KEYS[1], 'a') end return 1";
  t.like(evaluate(scripts, script, 'short'), { reply: 1 });
  await evaluate(scripts, script, 'a'.repeat(1e6));
  t.is(sent.length, 1);
});

test.serial('unwinding thousands of calls after an error is charged to the step budget', async (t) => {
  const { scripts, sent } = withIdleThread(t);
  const script = 'for _ = 1, 10 do pcall(string.find, ARGV[1], ARGV[2]) end return 1';
  const [text, pattern] = ['a'.repeat(2000), 'a?'.repeat(2000)];
  t.like(evaluate(scripts, script, undefined, [text, pattern]), { reply: 1 });
  await evaluate(scripts, script, undefined, [text, `${pattern}%`]);
  t.is(sent.length, 1);
});

test.serial('a repeatedly slow script mostly skips the main thread until it is fast again', async (t) => {
  const { scripts } = withIdleThread(t);
  const script = scripts.add(Buffer.from(LOOP));
  let tries = 0;
  const view = { work: 0, call: () => tries++ };
  const isAtOnce = async (passes: number): Promise<boolean> => {
    const outcome = scripts.run(
      script,
      { keys: [], arguments: [Buffer.from(`${passes}`)], isReadOnly: false },
      () => view,
    );
    await Promise.all([outcome, setImmediate()]);
    return !(outcome instanceof Promise);
  };
  t.deepEqual([await isAtOnce(1e9), await isAtOnce(1)], [false, true], 'one slow call is forgiven');
  tries = 0;
  for (let calls = 0; calls < 1000; calls++) await isAtOnce(1e9);
  t.true(tries < 15, `${tries} tries`);
  let calls = 0;
  while (!(await isAtOnce(1)) && calls < 1000) calls++;
  t.true(calls <= 256, `${calls} calls`);
  t.true(await isAtOnce(1));
});

test.serial('many scripts in a row yield to the event loop and keep their order', async (t) => {
  const { scripts, sent } = withIdleThread(t);
  const done: number[] = [];
  const all = Array.from({ length: 20 }, async (_, at) => {
    await evaluate(scripts, LOOP, undefined, ['2e5']);
    done.push(at);
  });
  let turns = 0;
  for (; done.length < all.length; turns++) await setImmediate();
  t.true(turns >= 9, `${turns} turns`);
  t.deepEqual(done, [...all.keys()]);
  t.deepEqual(sent, []);
});

test.serial('the watchdog gives a script limited extra time for its commands', async (t) => {
  const secondsOf = async (commandsEachSecond: number): Promise<number> => {
    let modify = (): void => {};
    let thread: Parameters<Lua['startThread']>[0] | undefined;
    const start = (_ms: number, callback: () => void): object => {
      modify = callback;
      return {};
    };
    const startThread: Lua['startThread'] = (events) => {
      thread = events;
      return { post: events.onReady, end: () => {} };
    };
    const timers = { start, stop: () => {}, endOfTurn: () => {} };
    const scripts = scriptLibrary({ timers, lua: { read: readLua, startThread } });
    let isOver = false;
    void t
      .throwsAsync(async () => evaluate(scripts, 'while true do end'), { message: /took longer/ })
      .then(() => {
        isOver = true;
      });
    let seconds = 0;
    for (; !isOver && seconds < 10; seconds++) {
      const ping = { words: [Buffer.from('ping')], isReadOnly: false, version: 2 };
      for (let left = commandsEachSecond; left > 0; left--) thread?.onQuery(ping);
      modify();
      await setImmediate();
    }
    return seconds;
  };
  t.deepEqual([await secondsOf(10), await secondsOf(1000)], [2, 6]);
});

test.serial('the last few hundred scripts that were loaded, or called twice, stay compiled', async (t) => {
  const { scripts, sent } = withIdleThread(t);
  const isCompiledAfter = async (others: number, calls: number): Promise<boolean> => {
    await scripts.compile(scripts.add(Buffer.from(LOOP)));
    for (let call = 0; call < others * calls; call++) await evaluate(scripts, `return ${calls}, ${call % others}`);
    await evaluate(scripts, LOOP, undefined, ['1e9']);
    return 'snapshot' in (sent.at(-1) as ScriptRequest).script;
  };
  t.true(await isCompiledAfter(500, 1));
  t.true(await isCompiledAfter(300, 2));
  t.false(await isCompiledAfter(500, 2));
});

test.serial('a compiled script sees nothing of its earlier runs', async (t) => {
  const { scripts } = withIdleThread(t);
  const script = `local seen = {rawget(_G, 'left') or 0, string.left or 0, #KEYS, ('a'):len(), redis.call('get', KEYS[1]) == false}
    rawset(_G, 'left', 1) string.left = 1 KEYS[2] = 'b' getmetatable('').__index = nil redis.setresp(3) redis.call = nil
    for _ = 1, ARGV[1] do end
    return seen[1] + seen[2] + seen[3] + seen[4] + (seen[5] and 1 or 0)`;
  for (const passes of ['1', '1e9', '1']) {
    await setImmediate();
    await evaluate(scripts, script, undefined, [passes]);
    t.is((await evaluate(scripts, script, undefined, ['1'])).reply, 3);
  }
});

test.serial('the script cache ignores the case of a SHA-1, and evicts the least recently used', (t) => {
  const { scripts } = withIdleThread(t);
  const isKept = (sha: string): boolean => scripts.find(Buffer.from(sha)) !== undefined;
  const [used, unused] = ['return 1', 'return 2'].map((text) => scripts.add(Buffer.from(text)).sha);
  t.true(isKept(unused) && isKept(used.toUpperCase()));
  for (let other = 0; other < 16; other++) {
    scripts.add(Buffer.alloc(1024 * 1024 - 260, other));
    t.true(isKept(used));
  }
  t.false(isKept(unused));
  scripts.forgetAll();
  t.false(isKept(used));
  t.true(isKept(scripts.add(Buffer.from('return 1')).sha));
});
