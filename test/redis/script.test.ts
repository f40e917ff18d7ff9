import test from 'ava';
import { runScript } from './support/run-script.js';

/** Each reply is that of Redis 7.0.15. */
const REPLIES: readonly (readonly [script: string, reply: unknown])[] = [
  ['return 3.99', 3],
  ['return -3.99', -3],
  ['return 2 ^ 62', 2n ** 62n],
  ['return 1 / 0', -(2n ** 63n)],
  ['return true', 1],
  ['return false', null],
  ['return nil', null],
  ['return', null],
  ['return 1, 2', 1],
  ['return function() end', null],
  ["return {1, {2, 'a'}, true, false, 3.5, nil, 7}", [1, [2, 'a'], 1, null, 3]],
  ["return {one = 1, 'first'}", ['first']],
  ["return {ok = 'fine'}", '+fine'],
  ["return {err = 'WORD text'}", '-WORD text'],
  ["return redis.status_reply('fine')", '+fine'],
  ["return redis.error_reply('text')", '-ERR text'],
  ["return redis.error_reply('WORD text')", '-WORD text'],
  ["return redis.error_reply('-WORD text')", '-WORD text'],
  ["return redis.sha1hex('')", 'da39a3ee5e6b4b0d3255bfef95601890afd80709'],
  ["return '\\0\\1\\255'", '\u0000\u0001\u00ff'],
  // Lua 5.1: all numbers are doubles, and convert to text with 14 digits.
  ["return 10 / 2 .. ''", '5'],
  ["return tonumber('1700000000') * 1000 .. ''", '1700000000000'],
  ['return tostring(1 / 3)', '0.33333333333333'],
  ["return string.format('%d', 3.7)", '3'],
  ['return {unpack({1, 2}), table.getn({1, 2}), math.pow(2, 3), math.mod(7, 4)}', [1, 2, 8, 3]],
  // C's `long` has 64 bits.
  ["return string.format('%d %5.1f %s %i', 1798271741000, 2.25, 'a', -2 ^ 40)", '1798271741000   2.2 a -1099511627776'],
  [
    "return string.format('%x %#o %016X', -1, 2 ^ 33, '1099511627776')",
    'ffffffffffffffff 0100000000000 0000010000000000',
  ],
  ["return {tonumber('ffffffffff', 16), tonumber('-1', 2) / 2 ^ 60}", [1099511627775, 16]],
  ["return {('abc'):sub(2, 2 ^ 53), ('abc'):byte(3, 1e10)}", ['bc', 99]],
  ["return (('aa'):gsub('a', 'b', 1e10))", 'bb'],
  ["return {type(tonumber('0x')), select(2, math.frexp(1 / 0))}", ['nil', 0]],
  ['math.randomseed(1) return {math.random(1000000), math.random(1e10)}', [41631, 640864075]],
  ["return select('#', pcall(function() end))", 1],
  ['redis.set_repl(redis.REPL_ALL) return redis.REPL_ALL', 3],
  [
    "return {tonumber('007'), tonumber('999999999999999'), type(tonumber('')), type(tonumber('1:'))}",
    [7, 1e15 - 1, 'nil', 'nil'],
  ],
  [
    'local function f(n) if n == 0 then error(7, 0) end error(select(2, pcall(f, n - 1)), 0) end return {pcall(f, 50)}',
    [null, 7],
  ],
  // Replies of `redis.call`.
  ["return type(redis.call('get', KEYS[1]))", 'boolean'],
  ["return type(redis.call('incr', KEYS[1]))", 'number'],
  ["return redis.call('set', KEYS[1], 'a').ok", 'OK'],
  ["return redis.call('set', KEYS[1], 10 / 3) and redis.call('get', KEYS[1])", '3.3333333333333335'],
  [
    "return {redis.call('echo', -0.5 * 0), redis.call('ECHO', -2 ^ 53), redis.call('echo', 1e17)}",
    ['-0', '-9007199254740992', '1e+17'],
  ],
  ["return redis.call('wait', 1, 0)", 0],
  ['return redis.pcall().err', 'ERR Please specify at least one argument for this call'],
  ["return redis.pcall('get', {}).err", 'ERR Command arguments must be strings or integers'],
  ["return redis.call('time')", ['1700000000', '250000']],
  ["return redis.pcall('set', KEYS[1]).err", 'ERR Wrong number of args calling command from script'],
  ["return {pcall(redis.call, 'nothing')}", [null, 'ERR Unknown command called from script']],
];

test('values are converted between Lua and replies as in Redis', (t) => {
  for (const [script, reply] of REPLIES) t.deepEqual(runScript(script, { key: 'a' }).reply, reply, script);
});

test('a script error names the cause, the script and the line', (t) => {
  const told = (script: string): string => `${runScript(script, { key: 'a' }).reply}`;
  t.regex(told("\nerror('no')"), /^-ERR user_script:2: no script: [0-9a-f]{40}, on @user_script:2\.$/);
  t.regex(told("error({err = 'OWN word'})"), /^-OWN word script: /);
  t.regex(
    told("local a = redis.call('incrby', KEYS[1], 'x')"),
    /^-ERR value is not an integer .* on @user_script:1\.$/,
  );
  t.regex(told('return lokced'), /attempted to access nonexistent global variable 'lokced'/);
  t.regex(told('return 1 +'), /^-ERR Error compiling script \(new function\): user_script:1: unexpected symbol/);
});

test('a script changes one key atomically, and keeps the writes before an error', (t) => {
  const setting = { key: 'a', value: '5', arguments: ['7'] };
  t.deepEqual(runScript("redis.call('set', KEYS[1], ARGV[1]) return redis.call('incr', KEYS[1])", setting), {
    reply: 8,
    next: '8',
  });
  t.deepEqual(runScript("return redis.call('get', KEYS[1])", setting), { reply: '5', next: undefined });
  t.is(runScript("return redis.call('del', KEYS[1])", setting).next, null);
  const failed = runScript("redis.call('incr', KEYS[1]) error('no')", setting);
  t.is(failed.next, '6', 'as in Redis, what was done before an error stays');
  t.regex(`${runScript("return redis.call('get', 'b')", setting).reply}`, /^-CROSSSLOT .* another key: b/);
  t.regex(`${runScript("return redis.call('get', 'a')").reply}`, /^-CROSSSLOT/);
  const written = runScript("return redis.call('incr', KEYS[1])", { ...setting, isReadOnly: true });
  t.regex(`${written.reply}`, /^-ERR Write commands are not allowed from read-only scripts/);
  t.regex(`${runScript("return redis.call('eval', 'return 1', 0)").reply}`, /not allowed from script/);
});

test('math.random depends only on the seed of the request', (t) => {
  const draw = (seed: number): unknown => runScript('return {math.random(1e9), math.random(1e9)}', { seed }).reply;
  const first = draw(7);
  t.notDeepEqual(draw(7 + 2 ** 40), first);
  runScript('math.randomseed(3)');
  t.deepEqual(draw(7), first);
});

test('a first line with #!lua declares whether a script writes, and its other flags are ignored', (t) => {
  const incr = "\nreturn redis.call('incr', KEYS[1])";
  const told = (script: string, isReadOnly = false): string => `${runScript(script, { key: 'a', isReadOnly }).reply}`;
  t.is(told(`#!lua${incr}`), '1');
  t.is(told(`#!lua flags=allow-key-locking,allow-oom\r${incr}`), '1');
  t.regex(told(`#!lua flags=allow-stale,no-writes${incr}`), /^-ERR Write commands are not allowed/);
  t.is(told('#!lua flags=no-writes\nreturn 2', true), '2');
  t.regex(told('#!lua\nreturn 2', true), /^-ERR Can not execute a script with write flag/);
  t.regex(told("#!lua\nerror('no')"), /^-ERR user_script:2: no/);
  t.is(told('#!lua'), '-ERR Invalid script shebang');
  t.is(told('#!lua name=a\nreturn 1'), '-ERR Unknown lua shebang option: name=a');
});

test('a script sees the Redis version of HELLO, and gets clear errors for missing features', (t) => {
  t.deepEqual(runScript('return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}').reply, ['7.2.4', 0x070204]);
  t.regex(`${runScript("return redis.acl_check_cmd('get', 'k')").reply}`, /MemDB lacks/);
});

test('a script has server, loadstring, load, and a clock that counts its work', (t) => {
  const run = (source: string): unknown => runScript(source, { arguments: ['a'] }).reply;
  t.is(run("return loadstring('return server.call(...) .. ARGV[1]')('echo', 'b')"), 'ba');
  t.is(run("local left = {'2', 'return 4'} return load(function() return table.remove(left) end)()"), 42);
  t.is(run('local began = os.clock() for _ = 1, 1e6 do end return (os.clock() - began) * 1000'), 5);
});
