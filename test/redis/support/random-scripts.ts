import * as fc from 'fast-check';

export type Code = fc.Arbitrary<string>;

/** Picks one of several Lua snippets, which are separated by two spaces. */
export const among = (pieces: string): Code => fc.constantFrom(...pieces.trim().split(/\s{2,}/));
export const joined = (piece: Code, maxLength: number, between = ''): Code =>
  fc.array(piece, { maxLength, size: 'max' }).map((pieces) => pieces.join(between));
export const quoted = (text: string): string => `'${text.replaceAll(/[^ -&(-[\]-~]/g, escaped)}'`;
const escaped = (character: string): string => `\\${`${character.charCodeAt(0)}`.padStart(3, '0')}`;

/** Fills the gaps of a template with random code. */
export function code(parts: TemplateStringsArray, ...gaps: Code[]): Code {
  return fc.tuple(...gaps).map((filled) => String.raw({ raw: parts }, ...filled));
}

export const small: Code = fc.integer({ min: -4, max: 12 }).map((value) => `(${value})`);
const edge = code`(${among('1  -1')} * 2^${among('8  16  31  31  32  32  40  53  62  63  64  70')} + ${small})`;
const finite = fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => `(${value})`);
export const number: Code = fc.oneof(
  small,
  edge,
  finite,
  fc.integer({ min: -1e6, max: 1e6 }).map((value) => `(${value / 1000})`),
  fc.maxSafeInteger().map((value) => `(${value})`),
  among('0  0.5  2.5  (-0.5)  1798271741000  1e10  1e15  1e100  math.pi  math.huge  (-math.huge)  (0/0)'),
);
/** Small in its lower 32 bits, which Lua uses, so that no script runs for minutes or fills the memory. */
const count = fc.oneof(small, small, code`(${small} + ${among('0.5  2^32  -2^32  2^40')})`, among("math.huge  '2'"));
const position = fc.oneof(small, small, number);

const letters = fc.constantFrom(...'aaabbcAZ019  .,-%()[]"\\\n\r\t\0\x7f\xe9\xff');
export const text: Code = joined(letters, 12).map(quoted);
const digits = fc.oneof(joined(among('0  1  7  9'), 24), joined(among('0  1  a  f  F  z'), 18));
const numeral = code`${fc.constantFrom('', '', '', ' ', '-', '+', '0x', '-0X', '.')}${digits}${fc.constantFrom(
  ...['', '', '', '', ' ', '.5', 'e3', 'e-400', 'e999', 'p2', 'inf', 'nan', '\0z'],
)}`.map(quoted);
const patternItem = code`${among(`
  a  b  .  .  %a  %A  %c  %d  %l  %p  %s  %S  %u  %w  %x  %z  %.  %%  [a-c]  [^%s]  [%d,]  (.)  (%a+)  ()  (.-)  %b()  %f[%w]  %1  ^  $  (  )  [  %
`)}${fc.constantFrom('', '', '*', '+', '-', '?')}`;
const pattern = joined(patternItem, 3).map(quoted);
const replacement = fc.oneof(
  joined(among('x  %0  %1  %2  %%  %'), 3).map(quoted),
  among('{a = 1, b = false, c = {}}  string.upper  string.byte  function() end  7'),
);
const list = fc.oneof(...[small, number, text].map((item) => code`{${joined(item, 8, ', ')}}`));
const table = fc.oneof(fc.constant('t'), fc.constant('t'), list, among("{1, nil, 3}  {1, 'a', {}}  {[2^40] = 1}"));
export const anything: Code = fc.oneof(small, text, among('nil  true  {}'));
const order = among('nil  function(a, b) return a > b end  function() return true end');
const visitor = among('function(k, v) if k == 2 then return v end end  function() end  math.max');

/** A directive of `string.format`, and its argument. */
const directive = (conversions: string, argument: Code): fc.Arbitrary<[string, string]> => {
  const flags = fc.oneof(fc.constant(''), joined(fc.constantFrom(...'-+ #0'), 3), among('-+#0-+'));
  const width = fc.constantFrom('', '', '', '1', '5', '22', '99', '100');
  const precision = fc.constantFrom('', '', '', '', '.', '.0', '.3', '.14', '.25', '.99');
  const before = fc.constantFrom('', '', 'a', '%%', '%%d', '\xff\0');
  return fc.tuple(code`${before}%${flags}${width}${precision}${fc.constantFrom(...conversions)}`, argument);
};
const formatArguments = fc
  .array(
    fc.oneof(
      { weight: 8, arbitrary: directive('ddiouxX', fc.oneof(number, number, numeral)) },
      { weight: 6, arbitrary: directive('eEfgGc', number) },
      { weight: 4, arbitrary: directive('sq', fc.oneof(text, number)) },
      { weight: 1, arbitrary: directive('dsl%y', anything) },
    ),
    { maxLength: 3 },
  )
  .map((parts) => [quoted(parts.map(([one]) => one).join('')), ...parts.map(([, argument]) => argument)].join(', '));

const each = (library: string, names: string, ...given: Code[]): [string, Code[]][] =>
  names.split(' ').map((name) => [`${library}${name}`, given]);

/** Functions whose last digits depend on the C library. */
const INEXACT = [
  ...each('math.', 'acos asin atan cos cosh exp log log10 sin sinh tan tanh', number),
  ...each('math.', 'atan2 pow', number, number),
];

/** The functions with their arguments. A name may come twice. */
const FUNCTIONS: readonly [name: string, given: Code[]][] = [
  ...INEXACT,
  ...each('math.', 'abs ceil deg floor frexp modf rad sqrt randomseed', number),
  ...each('math.', 'fmod mod ldexp random', number, number),
  ...each('math.', 'random', small, count),
  ...each('math.', 'max min', number, number, number),
  ...each('string.', 'len lower upper reverse', fc.oneof(text, number)),
  ...each('string.', 'byte sub sub', text, position, position),
  ...each('string.', 'char', fc.oneof(count, number), count),
  ...each('string.', 'dump', among('function() end  string.len')),
  ...each('string.', 'find match', text, pattern, position, among('nil  nil  true')),
  ...each('string.', 'format format format format format format', formatArguments),
  ...each('string.', 'gfind gmatch', text, pattern),
  ...each('string.', 'gsub gsub', text, pattern, replacement, position),
  ...each('string.', 'rep', text, count),
  ...each('table.', 'concat', table, text, fc.oneof(count, number), fc.oneof(count, number)),
  ...each('table.', 'foreach foreachi', list, visitor),
  ...each('table.', 'getn maxn', table),
  ...each('table.', 'insert', table, count, number),
  ...each('table.', 'remove setn', table, position),
  ...each('table.', 'sort', table, order),
  ...each('', 'select', position, text, number),
  ...each('', 'tonumber tonumber', numeral, fc.oneof(among('2  8  10  16  16  36'), count)),
  ...each('', 'tostring', number),
  ...each('', 'unpack', table, count, count),
];

/** The functions that `libraryScripts` calls. */
export const CALLED: ReadonlySet<string> = new Set(FUNCTIONS.map(([name]) => name));

/** A call, usually with all arguments. Sometimes the last ones are missing, or one has another type. */
function callOf(name: string, given: Code[]): Code {
  const kept = fc.nat(2 * given.length + 3);
  const spoilt = fc.nat(12 * given.length);
  return fc.tuple(fc.tuple(...given), kept, spoilt, anything).map(([values, length, at, other]) => {
    const list = values.map((value, index) => (index === at ? other : value)).slice(0, length);
    const call = `${name}(${list.join(', ')})`;
    // Bytecode depends on the machine.
    return `try('${name}', function() return ${name === 'string.dump' ? `type(${call})` : call} end)`;
  });
}

const operation = fc.oneof(
  code`try('operator', function() return ${number} ${among('+  -  *  /  %  ..  <  ==')} ${fc.oneof(number, numeral)} end)`,
  code`try('operator', function() return ${among('2  10  (-2)  0.5')} ^ ${fc.nat(22).map(String)} end)`,
  code`try('method', function() return (${text}):${among('sub  byte')}(${position}, ${position}) end)`,
);

/** `try` records a line per call: its name, whether it succeeded, and all that it returned, with every digit. */
export const BEGIN = `local lines = {}
local function show(value)
  if type(value) == 'number' then return value ~= value and 'nan' or string.format('%.17g', value) end
  if type(value) == 'string' then return '"' .. value .. '"' end
  if type(value) == 'table' then return 'table' end
  if type(value) ~= 'function' then return tostring(value) end
  local found = {}
  for a, b in value do found[#found + 1] = show(a) .. show(b) end
  return table.concat(found)
end
local function note(name, ...)
  for at = 1, select('#', ...) do name = name .. ' ' .. select(2, pcall(show, (select(at, ...)))) end
  lines[#lines + 1] = name
end
local function try(name, run) note(name, pcall(run)) end`;

const call = fc.oneof(operation, operation, operation, ...FUNCTIONS.map(([name, given]) => callOf(name, given)));

/** Scripts that call functions of the libraries. Each returns a line for each call, and one for its table `t`. */
export const libraryScripts: Code = code`${fc.constant(BEGIN)}
math.randomseed(${number}) local t = ${list}
${fc.array(call, { minLength: 8, maxLength: 8 }).map((calls) => calls.join('\n'))}
note('t', #t, unpack(t, -4, 14)) return lines`;

export const isInexact = (name: string): boolean => INEXACT.some(([inexact]) => inexact === name);

const line = code`'a${joined(among(String.raw`b  -  \32  \r  \n  \r\n+`), 4)}c'`;
/** Redis 7.0 prints a double with 17 digits, and later versions with as few as needed. These print the same in both. */
const double = among('0  3  3.5  -0.25  1e15  2^53  math.huge  -math.huge');
const { value } = fc.letrec<{ value: string }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(number, text, among('nil  true  false  {}  type')),
    code`{${among('ok  err  big_number  map  set  other')} = ${fc.oneof(line, line, small)}}`,
    code`{double = ${fc.oneof(double, line)}, 1}`,
    code`{verbatim_string = {format = ${fc.oneof(
      text.filter((one) => !one.includes('\\000')),
      small,
    )}, string = ${anything}}}`,
    code`redis.${among('status_reply  error_reply')}(${fc.oneof(line, among('nil  {}'))})`,
    code`redis.pcall(${among("'get', KEYS[1]  'mget', KEYS[1], KEYS[1]  'exists', KEYS[1]  'type', KEYS[1]  'ping'")})`,
    code`{${joined(tie('value'), 4, ', ')}}`,
    // The order of several keys is not defined.
    code`{${among('map  set')} = {[${fc.oneof(small, text, among('true  {1}'))}] = ${tie('value')}}}`,
    code`{${among('map  set')} = {${joined(tie('value'), 3, ', ')}}, ${among('1  ok = 1  double = 2  big_number = "3"')}}`,
  ),
}));

/** Scripts that return values of all types. They take one key, and do not write. */
export const replyScripts: Code = code`${fc.constantFrom('', '', '#!lua\n', '#!lua flags=no-writes,allow-stale\n')}${fc.constantFrom(
  ...['', 'redis.setresp(2) ', 'redis.setresp(3) '],
)}return ${value}`;
