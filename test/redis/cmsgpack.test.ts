import test from 'ava';
import { runScript } from './support/run-script.js';

const run = (script: string): unknown => runScript(script).reply;
const packed = (values: string): string =>
  Buffer.from(`${run(`return cmsgpack.pack(${values})`)}`, 'latin1').toString('hex');

/** Each result is that of Redis 7.0.15. */
const PACKED: readonly (readonly [values: string, hex: string])[] = [
  ['nil, false, true, type, cjson.null', 'c0 c2 c3 c0 c0'],
  ['0, 127, 128, 256, 65536, 2^32', '00 7f cc80 cd0100 ce00010000 cf0000000100000000'],
  ['-32, -33, -129, -32769, -2^31 - 1', 'e0 d0df d1ff7f d2ffff7fff d3ffffffff7fffffff'],
  ['1.5, 0.1, 1 / 0, 2^63', 'ca3fc00000 cb3fb999999999999a ca7f800000 ca5f000000'],
  ["'', 'a', ('a'):rep(32)", `a0 a161 d920${'61'.repeat(32)}`],
  ['{}, {1, {2}}, {a = 1}, {[2] = 1}', '90 92019102 81a16101 810201'],
  ["{('a'):rep(16):byte(1, -1)}", `dc0010${'61'.repeat(16)}`],
  ['(function() local t = {} t[1] = t return t end)()', `${'91'.repeat(16)} c0`],
];

/** Each message is that of Redis 7.0.15. */
const ERRORS: readonly (readonly [code: string, message: string])[] = [
  ['cmsgpack.pack()', "bad argument #0 to 'pack' (MessagePack pack needs input.)"],
  ['cmsgpack.unpack({})', "bad argument #1 to 'unpack' (string expected, got table)"],
  [String.raw`cmsgpack.unpack('\146\1')`, 'Missing bytes in input.'],
  [String.raw`cmsgpack.unpack('\219\255\255\255\255a')`, 'Missing bytes in input.'],
  [String.raw`cmsgpack.unpack('\221\255\255\255\255a')`, 'Missing bytes in input.'],
  [String.raw`cmsgpack.unpack('\196\1a')`, 'Bad data format in input.'],
  ["cmsgpack.unpack_one('a', 2)", 'Start offset 2 greater than input length 1.'],
  ["cmsgpack.unpack_one('abc', -1)", 'Invalid request to unpack with offset of -1 and limit of 3.'],
  [
    "cmsgpack.unpack(('a'):rep(9000))",
    'stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)',
  ],
];

test('cmsgpack packs each value in its shortest format', (t) => {
  for (const [values, hex] of PACKED) t.is(packed(values), hex.replaceAll(' ', ''), values);
});

test('cmsgpack unpacks what it has packed', (t) => {
  const values = '1, -200, 70000, 1798271741000, -2^40, true, {{}, {3}}';
  const expected = [1, -200, 70_000, 1_798_271_741_000, -(2 ** 40), 1, [[], [3]]];
  t.deepEqual(run(`return {cmsgpack.unpack(cmsgpack.pack(${values}))}`), expected);
  t.is(run('return tostring(cmsgpack.unpack(cmsgpack.pack({a = {b = 0.1}})).a.b)'), '0.1');
  const large = `local list, map = {}, {} for i = 1, 65536 do list[i], map[-i] = i, i end
    local a, b, c = cmsgpack.unpack(cmsgpack.pack(list, map, ('a'):rep(65536))) return {#a, b[-65536], #c}`;
  t.deepEqual(run(large), [65_536, 65_536, 65_536]);
});

test('unpack_one and unpack_limit return the offset of the rest first', (t) => {
  const unpacked = (call: string): unknown => run(`local s = cmsgpack.pack(1, 'ab', 3) return {cmsgpack.${call}}`);
  t.deepEqual(unpacked('unpack_one(s)'), [1, 1]);
  t.deepEqual(unpacked('unpack_one(s, 4)'), [-1, 3]);
  t.deepEqual(unpacked('unpack_limit(s, 2)'), [4, 1, 'ab']);
  t.deepEqual(unpacked('unpack_limit(s, 9, 1)'), [-1, 'ab', 3]);
});

test('cmsgpack raises the errors of Redis', (t) => {
  for (const [code, message] of ERRORS) {
    t.is(run(`return select(2, pcall(function() ${code} end))`), `user_script:1: ${message}`, code);
  }
});

test('cmsgpack refuses a result that is too long, and input that is nested too deep', (t) => {
  const repeated = "local s = 'a' for i = 1, 20 do s = s .. s end local t = {} for i = 1, 65 do t[i] = s end";
  t.regex(`${run(`${repeated} cmsgpack.pack(t)`)}`, /the result is longer than 64 MiB/);
  t.regex(`${run(String.raw`cmsgpack.unpack(('\145'):rep(1001))`)}`, /nested more than 1000 deep/);
  t.is(run(String.raw`return #cmsgpack.unpack(('\145'):rep(1000) .. 'a')`), 1);
});
