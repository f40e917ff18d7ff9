/** Repeats a statement forever, even if it raises an error. */
const always = (statement: string, before = ''): string =>
  `${before} while true do pcall(function() while true do ${statement} end end) end`;
const text = (kilobytes: number, letter = 'a'): string =>
  `local s = ('${letter}'):rep(256) while #s < ${kilobytes} * 1024 do s = s .. s end`;
const keys = (count: number): string => `local t = {} for i = 1, ${count} do t[i] = KEYS[1] end`;

/** Scripts on one key that are expensive in every known way. None of them may finish in the main thread. */
export const GREEDY_SCRIPTS: Readonly<Record<string, string>> = {
  'a loop': 'while true do end',
  'a loop in pcall': always(''),
  'a loop in xpcall and its handler': 'local function f() while true do end end while true do xpcall(f, f) end',
  'a loop in a coroutine': 'while true do coroutine.resume(coroutine.create(function() while true do end end)) end',
  'a loop in the text of an error': 'error(setmetatable({}, {__tostring = function() while true do end end}))',
  'tail calls': 'local function f() return f() end f()',
  'deep calls': always('f()', 'local function f() f() end'),
  'deep calls through C': always('f()', "local function f() ('a'):gsub('a', f) end"),
  'commands deep in the stack': always('f()', "local function f() redis.call('get', KEYS[1]) pcall(f) end"),
  'errors deep in metamethods': always(
    'local _ = t.a',
    'local t = setmetatable({}, {__index = function(t) return t.a end})',
  ),
  'errors deep in a pattern': always('s:find(p)', "local s, p = ('a'):rep(3000), ('a?'):rep(3000) .. '%'"),
  errors: always('error()'),
  'yielding coroutines': always('c()', 'local c = coroutine.wrap(function() while true do coroutine.yield() end end)'),
  'a pattern that backtracks': "return ('a'):rep(99):find(('.-'):rep(20) .. 'b')",
  'a pattern that overflows the stack': `${text(512)} return s:find(s:gsub('a', 'a?') .. 'b')`,
  'a pattern in the arguments that overflows the stack': 'return ARGV[1]:find(ARGV[2])',
  'a plain search': `${text(256)} return s:find(s:sub(1, 1e5) .. 'b', 1, true)`,
  'an empty string, often repeated': "return (''):rep(2e9)",
  'a huge string': "return #('a'):rep(1e8)",
  'strings that double': "local s = 'a' while true do s = s .. s end",
  'long copies': always("local _ = s .. 'b'", text(256)),
  'long comparisons': always('local _ = s < z', `${text(128)} local z = s .. 'b'`),
  'many tables': 'local all = {} while true do all = {all} end',
  'keys that collide': 'local t = {} for i = 1, 1e9 do t[2 ^ 52 + i * (2 ^ 32 - 1)] = 1 end',
  'an insert far before a list': 'table.insert({}, -2e9, 1)',
  'a range that overflows': always('unpack({}, -2 ^ 31, 2 ^ 31 - 1)'),
  'many values': always('unpack({}, 1, 7000)'),
  sorting: always('table.sort(t)', 'local t = {} for i = 1, 1000 do t[i] = -i end'),
  powers: always('x = x ^ 1.0001 % 7 + math.sin(1e300)', 'local x = 2'),
  'long numbers': always("local _ = ('%99.99f'):format(1e308) + 0"),
  'wide integers': always("string.format('%d %x %o', -2 ^ 60, 2 ^ 60, 2 ^ 60)"),
  'many directives': always('string.format(s, -1)', text(16, '%%')),
  'other bases': always('tonumber(s, 2)', "local s = ('1'):rep(64)"),
  'random numbers': always('math.random()'),
  'functions that JavaScript adapts': always("select(1, 2) string.char(1, 2, 3) string.sub('a', 1e10)"),
  hashes: always("redis.sha1hex('')"),
  'long hashes': always('redis.sha1hex(s)', text(256)),
  'log lines': always("redis.log(0, 'line')"),
  commands: always("redis.call('set', KEYS[1], 1, 'px', 1e6, 'xx', 'get')"),
  'commands that fail': always("redis.pcall('incrby', KEYS[1], 'x')"),
  'commands with many words': always("redis.call('del', unpack(t))", keys(1000)),
  'commands with long words': always("redis.call('set', KEYS[1], s)", text(256)),
  'commands with long replies': `${text(64)} redis.call('set', KEYS[1], s) ${keys(1000)} redis.call('mget', unpack(t))`,
  'commands on a long value': always("redis.call('append', KEYS[1], 'a')", "redis.call('setrange', KEYS[1], 1e6, 'a')"),
  'commands that parse a long value': always(
    "redis.pcall('incrbyfloat', KEYS[1], 1)",
    `${text(64, '1')} redis.call('set', KEYS[1], s .. 'x')`,
  ),
  'commands with long decimals': always("redis.call('incrbyfloat', KEYS[1], '1e-399')"),
  'a reply of many values': 'local t = {1} for i = 1, 40 do t = {t, t} end return t',
  'a reply of many strings': "local t = {'a'} for i = 1, 8 do t = {t, t, t, t, t, t, t, t} end return t",
  'a reply of many errors': "local t = {err = 'a'} for i = 1, 40 do t = {t, t} end return t",
  'a reply of long strings': `${text(256)} local t = {} for i = 1, 200 do t[i] = s end return t`,
  'a long source': `local x = 0 ${'x = x + 1 '.repeat(30_000)}`,
  'a source that compiles slowly': `local x return ${'x or '.repeat(5000)} 1`,
};

/** For the scripts that take arguments. */
export const GREEDY_ARGUMENTS: readonly string[] = ['a'.repeat(1e5), 'a?'.repeat(1e5)];
