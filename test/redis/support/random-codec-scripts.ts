import * as fc from 'fast-check';
import { among, anything, BEGIN, type Code, code, joined, number, quoted, small, text } from './random-scripts.js';

const rarely = <Value>(usual: fc.Arbitrary<Value>, rare: fc.Arbitrary<Value>, weight = 9): fc.Arbitrary<Value> =>
  fc.oneof({ weight, arbitrary: usual }, { weight: 1, arbitrary: rare });
const bytes = (maxLength: number): Code =>
  fc.uint8Array({ maxLength }).map((list) => Buffer.from(list).toString('latin1'));

/** Exactly between two numbers of 14 digits, or of fewer. */
const tie = fc.oneof(
  code`${fc.integer({ min: 1e13, max: 1e14 }).map(String)}${among('5  .5  50')}`,
  code`(${fc.integer({ min: -999, max: 999 }).map(String)} / 2^${fc.nat(20).map(String)})`,
);
/** Where MessagePack changes its format. */
const boundary = code`(${among('1  -1')} * 2^${among('5  7  8  15  16  31  32  63  64')} + ${among('-1  0  1')})`;
/** The sign of NaN is not defined, and MessagePack would show it. */
const anyNumber = fc.oneof(number, tie, boundary).filter((one) => one !== '(0/0)');
const string = fc.oneof(text, bytes(6).map(quoted), code`('a/'):rep(${among('15  16  127  128')})`);
/** A key whose place in the table does not depend on an address. */
const key = rarely(fc.oneof(text, small), fc.oneof(anyNumber, among('true  11  40')));

const { value } = fc.letrec<{ value: string }>((again) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    rarely(fc.oneof(anyNumber, string, among('nil  true  false  {}  cjson.null')), among('type'), 40),
    code`{${joined(again('value'), 4, ', ')}}`,
    code`{${joined(code`[${key}] = ${again('value')}`, 4, ', ')}}`,
    code`{${joined(small, 18, ', ')}}`,
  ),
}));

const space = fc.constantFrom('', '', '', ' ', '\n\t\r');
const jsonString = code`"${joined(
  rarely(
    among(String.raw`a  b  é  \n  \"  \\  \/  \b  \f  \r  \t  \u0000  \u007F  \u00e9  \u20AC  \ud83d\ude00`),
    among(String.raw`\x  \u12  \ud83d  \ude00  \ud83d\u0041  \udbff\udfff  \u07ff  \u0800  ${'\t'}.`),
    20,
  ),
  5,
)}"`;
const jsonNumber = fc.oneof(
  fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.double()).map(String),
  among('-0  007  +1  1.  -.5  .5  1e  1E+2  1e999  0x1F  0x  -0x.8p1  inf  -Infinity  infi  nan  NaN(1)  -  1-2  nul'),
  joined(among('0  1  9'), 25),
);
const { json } = fc.letrec<{ json: string }>((again) => ({
  json: code`${space}${fc.oneof(
    { maxDepth: 3 },
    fc.oneof(jsonString, jsonNumber, among('true  false  null')),
    code`[${joined(again('json'), 4, ',')}]`,
    code`{${joined(code`${space}${jsonString}${space}:${again('json')}`, 4, ',')}}`,
  )}${space}`,
}));
const spoiltJson = fc
  .tuple(json, fc.nat(), fc.nat(2), fc.constantFrom('', '\0', '1', 'true', 'null', ...'{}[]:,"\\x'))
  .map(([whole, place, removed, added]) => {
    const at = place % (whole.length + 1);
    return whole.slice(0, at) + added + whole.slice(at + removed);
  });

const setting = fc.oneof(
  code`encode_sparse_array(${among("true  false  'on'  nil")}, ${small}, ${small})`,
  code`${among('encode_max_depth  decode_max_depth  encode_number_precision  encode_number_precision')}(${small})`,
  code`${among('encode_invalid_numbers  decode_invalid_numbers  encode_keep_buffer')}(${among("true  false  'null'  'off'")})`,
  code`${among('encode_max_depth  encode_invalid_numbers  encode_sparse_array')}(${joined(anything, 2, ', ')})`,
);

const packed = code`cmsgpack.pack(${value}, ${value})`;
/** Few of these bytes begin a table or a long string, and none a NaN. */
const formats = joined(
  fc.constantFrom(
    ...'\0\0\0\x01\x01\x02a\x81\x92\xa1\xc0\xc1\xc3\xc4\xca\xcb\xcc\xcd\xce\xcf\xd0\xd1\xd2\xd3\xd4\xd9\xda\xdb\xdc\xdd\xde\xdf\xe0',
  ),
  14,
);
const messagePack = fc.oneof(packed, code`${packed}:sub(1, ${small})`, formats.map(quoted));
const operand = rarely(fc.oneof(number, small, fc.integer().map(String)), fc.oneof(anything, among("'12'  '0x10'")));

const called = (name: string, ...given: Code[]): [string, Code] => [
  name,
  code`${fc.constant(name)}(${rarely(
    fc.tuple(...given).map((list) => list.join(', ')),
    joined(anything, 3, ', '),
    20,
  )})`,
];

const CALLS: readonly (readonly [name: string, call: Code])[] = [
  called('json.encode', value),
  called('json.encode', anyNumber),
  called('json.decode', json.map(quoted)),
  called('json.decode', spoiltJson.map(quoted)),
  ['json.setting', code`json.${setting}`],
  called('cmsgpack.pack', value, value),
  called('cmsgpack.unpack', messagePack),
  called('cmsgpack.unpack_one', messagePack, small),
  called('cmsgpack.unpack_limit', messagePack, small, small),
];
const layout = joined(
  rarely(among('<  >  b  B  h  H  i  I2  i3  l  L  T  x  c2  c0  s  !  !4'), among('!3  i33  z  ?'), 30),
  4,
).map(quoted);
const field = fc.oneof(small, boundary, tie, among("'12'  'abc'"));
const STRUCT_CALLS = [
  called('struct.pack', layout, field, field, field),
  called('struct.unpack', layout, bytes(24).map(quoted), among('nil  nil  1  2  0')),
  called('struct.unpack', among("'>fd'  '<f!d'"), code`struct.pack(${among("'>fd'  '!fd'")}, ${small} / 4, ${small})`),
  called('struct.size', layout),
];
const BIT_CALLS = [
  ...['tobit', 'bnot', 'bswap'].map((name) => called(`bit.${name}`, operand)),
  ...['band', 'bor', 'bxor'].map((name) =>
    called(
      `bit.${name}`,
      operand,
      joined(operand, 2, ', ').map((list) => list || '0'),
    ),
  ),
  ...['lshift', 'rshift', 'arshift', 'rol', 'ror', 'tohex'].map((name) => called(`bit.${name}`, operand, operand)),
];

/** The names in the lines that `codecScripts` return. */
export const CODEC_CALLS: ReadonlySet<string> = new Set(
  [...CALLS, ...STRUCT_CALLS, ...BIT_CALLS].map(([name]) => name),
);

const tried = (calls: typeof CALLS): Code =>
  fc.oneof(...calls.map(([name, call]) => code`try('${fc.constant(name)}', function() return all(${call}) end)`));

/** `all` turns tables into text, with their keys in the order of `pairs`. */
const SHOW_TABLES = `local function deep(value)
  if value == cjson.null then return 'null' end
  if type(value) ~= 'table' then return show(value) end
  local parts = {}
  for key, item in pairs(value) do
    if type(key) == 'table' then return 'a table as a key' end
    parts[#parts + 1] = deep(key) .. '=' .. deep(item)
  end
  return '{' .. table.concat(parts, ',') .. '}'
end
local function all(...)
  local parts = {}
  for at = 1, select('#', ...) do parts[at] = deep((select(at, ...))) end
  return table.concat(parts, ' ')
end`;

/**
 * Scripts that call `cjson`, `cmsgpack`, `struct` and `bit`, and return a line for each call. They use `cjson.new()`, since Redis
 * would keep the settings of `cjson` for later scripts.
 */
export const codecScripts: Code = code`${fc.constant(`${BEGIN}\n${SHOW_TABLES}`)}
local json = cjson.new()
${tried(CALLS)}
${tried(CALLS)}
${tried(CALLS)}
${tried(CALLS)}
${tried(STRUCT_CALLS)}
${tried(BIT_CALLS)}
return lines`;
