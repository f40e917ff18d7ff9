import test from 'ava';
import { readLua } from '../../src/platform/lua-file.js';
import { FUEL_UNLIMITED } from '../../src/redis/lua/fuel.js';
import { compileLua } from '../../src/redis/lua/lua-program.js';
import { ScriptMachine } from '../../src/redis/lua/script-machine.js';
import { runScript } from './support/run-script.js';

const run = (script: string): unknown => runScript(script).reply;
const nested = (depth: number): string => `('['):rep(${depth}) .. (']'):rep(${depth})`;

/** Each result is that of Redis 7.0.15. */
const RESULTS: readonly (readonly [code: string, result: unknown])[] = [
  ["cjson.encode({1, 'a', true, false, cjson.null, {b = {}}})", '[1,"a",true,false,null,{"b":{}}]'],
  ['cjson.encode(nil)', 'null'],
  ['cjson.encode({[1] = 1, [4] = 4})', '[1,null,null,4]'],
  ['cjson.encode({[0.5] = 1})', '{"0.5":1}'],
  ['cjson.encode({1798271741000, 1 / 3, -0.0001, 0.00001})', '[1798271741000,0.33333333333333,-0.0001,1e-05]'],
  ['cjson.encode({1e14, 2^53, 5e-324})', '[1e+14,9.007199254741e+15,4.9406564584125e-324]'],
  ['cjson.encode({100000000000025, 100000000000035})', '[1.0000000000002e+14,1.0000000000004e+14]'],
  [String.raw`cjson.encode('"\\/\b\t\n\f\r\0\127\255')`, `${String.raw`"\"\\\/\b\t\n\f\r\u0000\u007f`}\xff"`],
  [`cjson.decode(' {"a": [1, -2.5e1, "b", true]} ').a`, [1, -25, 'b', 1]],
  ["cjson.decode('[null]')[1] == cjson.null", 1],
  [String.raw`cjson.decode([["\n\u0041\u00e9\u20ac\ud83d\ude00"]])`, Buffer.from('\nAé€😀').toString('latin1')],
  ["cjson.decode('[0x10, +1, 007]')", [16, 1, 7]],
  ["tostring(cjson.decode('-Infinity'))", '-inf'],
  ["cjson.encode(cjson.decode('[[]]'))", '[{}]'],
  [`#cjson.encode(cjson.decode(${nested(1000)}))`, 2000],
  ['{cjson.encode_sparse_array()}', [null, 2, 10]],
  ['cjson.encode_sparse_array(true) and cjson.encode({[20] = 1})', '{"20":1}'],
  ['cjson.encode_number_precision(3) and cjson.encode({math.pi, 1234})', '[3.14,1.23e+03]'],
  ["cjson.encode_invalid_numbers('null') and cjson.encode({1 / 0})", '[null]'],
  ['cjson.new().encode_max_depth(1) and cjson.encode({{}})', '[{}]'],
];

/** Each message is that of Redis 7.0.15. */
const ERRORS: readonly (readonly [code: string, message: string])[] = [
  ['cjson.encode()', "bad argument #1 to 'encode' (expected 1 argument)"],
  ['cjson.encode({type})', 'Cannot serialise function: type not supported'],
  ['cjson.encode(0 / 0)', 'Cannot serialise number: must not be NaN or Inf'],
  ['cjson.encode({[true] = 1})', 'Cannot serialise boolean: table key must be a number or string'],
  ['cjson.encode({[11] = 1})', 'Cannot serialise table: excessively sparse array'],
  ['local t = {} t.t = t cjson.encode(t)', 'Cannot serialise, excessive nesting (1001)'],
  ['cjson.decode(false)', "bad argument #1 to 'decode' (string expected, got boolean)"],
  ["cjson.decode('')", 'Expected value but found T_END at character 1'],
  ["cjson.decode('[1,]')", 'Expected value but found T_ARR_END at character 4'],
  ["cjson.decode('{1:2}')", 'Expected object key string but found T_NUMBER at character 2'],
  ["cjson.decode('1 x')", 'Expected the end but found invalid token at character 3'],
  [`cjson.decode('"a')`, 'Expected value but found unexpected end of string at character 3'],
  [String.raw`cjson.decode([["\ud83d"]])`, 'Expected value but found invalid unicode escape code at character 2'],
  [String.raw`cjson.decode('1\0')`, 'JSON parser does not support UTF-16 or UTF-32'],
  [`cjson.decode(${nested(1001)})`, 'Found too many nested data structures (1001) at character 1001'],
  ["cjson.decode_invalid_numbers(false) cjson.decode('01')", 'Expected value but found invalid number at character 1'],
  ['cjson.encode_keep_buffer(1)', "bad argument #1 to 'encode_keep_buffer' (invalid option '1')"],
];

test('cjson encodes and decodes as in Redis', (t) => {
  for (const [code, result] of RESULTS) t.deepEqual(run(`return ${code}`), result, code);
});

test('cjson raises the errors of Redis', (t) => {
  for (const [code, message] of ERRORS) {
    t.is(run(`return select(2, pcall(function() ${code} end))`), `user_script:1: ${message}`, code);
  }
});

test('the settings of cjson end with the script', (t) => {
  t.is(run('cjson.encode_number_precision(2) return cjson.encode(1.234)'), '1.2');
  t.is(run('return cjson.encode(1.234)'), '1.234');
});

test('cjson refuses more than 1,000 levels, whatever its settings', (t) => {
  const tooDeep = /MemDB lacks support for tables nested more than 1000 deep/;
  t.regex(`${run(`cjson.decode_max_depth(1e6) cjson.decode(${nested(1001)})`)}`, tooDeep);
  t.regex(`${run('cjson.encode_max_depth(1e6) local t = {} t[1] = t cjson.encode(t)')}`, tooDeep);
});

test("cjson decodes a text during which Lua's memory grows", (t) => {
  const source = Buffer.from(String.raw`local text = '[' .. ([[{"a": "\n"},]]):rep(30000) .. '0.5]'
    local ballast = {} for i = 1, 14 do ballast[i] = i .. ARGV[1] end
    redis.call('ping') local list = cjson.decode(text) redis.call('ping')
    return list[30000].a .. list[30001]`);
  const machine = new ScriptMachine(compileLua(readLua()));
  const call = { keys: [], arguments: ['\0'.repeat(1e6)], isReadOnly: false };
  const sizes: number[] = [];
  const request = { script: { source, sha: '' }, call, seed: 1, wantsCompiled: false };
  const { reply } = machine.run(request, () => sizes.push(machine.memoryBytes), FUEL_UNLIMITED);
  t.is(reply, '\n0.5');
  t.true(sizes[1] > sizes[0]);
});
