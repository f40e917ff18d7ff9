import * as fc from 'fast-check';
import type { Words } from './raw-redis.js';

export type Text = fc.Arbitrary<string>;
export type Texts = fc.Arbitrary<Words>;

const KEYS = fc.constantFrom('a', 'b', 'c', 'user:1', '\xc3\xa9', '\x00\r\n\xfe');

const INTEGERS = fc.constantFrom(
  ...['0', '1', '-1', '3', '10', '-7', '100', '4294967296', '9223372036854775807', '-9223372036854775808'],
  ...['9223372036854775808', '-9223372036854775809', '007', '-0', '+5', ' 5', '5 ', '1.5', '1e3', '0x1f', 'x', ''],
);
const FRACTIONS = fc.constantFrom(
  ...['0', '1', '-1', '0.1', '0.2', '-0.5', '3.0e3', '1e-5', '.5', '5.', '+3', '-0', '12345.678', '007.50'],
  ...['abc', ' 1', '1 ', '', '1..2', '1e', '--1', 'nan', 'inf', '0x1f'],
);
const LIKELY_VALUES = fc.constantFrom('1', '10', 'x');
const VALUES = fc.oneof(
  LIKELY_VALUES,
  INTEGERS,
  FRACTIONS,
  fc.constantFrom('hello world', '\x00\xff\r\n', 'x'.repeat(70), 'x'.repeat(3000)),
);
/** Offsets into a value: small numbers, and some invalid ones. */
const OFFSETS = fc.constantFrom('0', '1', '2', '5', '-1', '-2', '-5', '100', '-100', 'x', '', '1.5');

/** Expiry arguments that are far in the future, in the past, or invalid. */
function expiries(far: string): Text {
  const odd = ['0', '-1', '-9223372036854775808', '9223372036854775808', 'x', '', '1.5', '007'];
  return fc.oneof(fc.constant(far), fc.constantFrom(...odd));
}
const SECONDS = expiries('2000000');
const MILLISECONDS = expiries('2000000000');
const SECONDS_AT = expiries('99999999999');
const MILLISECONDS_AT = expiries('99999999999999');

const ODD_WORDS = fc.constantFrom(
  '',
  '0',
  '-1',
  'x',
  '\xc3\xa9',
  'NX',
  'XX',
  'GET',
  'KEEPTTL',
  'EX',
  'PERSIST',
  'MATCH',
);

/** A word in lower, upper or mixed case. */
export function word(text: string): Text {
  const mixed = [...text].map((letter, at) => (at % 2 === 0 ? letter.toUpperCase() : letter)).join('');
  return fc.constantFrom(text, text, text.toUpperCase(), mixed);
}

/** Concatenates generators into one list of words. */
export function row(...parts: readonly (Text | Texts)[]): Texts {
  return fc.tuple(...parts).map((words) => words.flat());
}

export function some(words: Text | Texts, minLength = 0): Texts {
  return fc.array<string | Words>(words, { minLength, maxLength: 3 }).map((many) => many.flat());
}

const EXPIRY_OPTIONS: readonly Texts[] = [
  row(word('ex'), SECONDS),
  row(word('px'), MILLISECONDS),
  row(word('exat'), SECONDS_AT),
  row(word('pxat'), MILLISECONDS_AT),
];
const UNCONDITIONAL_SET_OPTION = fc.oneof(
  ...['get', 'keepttl'].map((option) => row(word(option))),
  fc.oneof(...EXPIRY_OPTIONS),
);
const SET_OPTION = fc.oneof(UNCONDITIONAL_SET_OPTION, ...['nx', 'xx'].map((option) => row(word(option))));
const CONDITIONS = some(fc.oneof(...['nx', 'xx', 'gt', 'lt'].map(word)));
/** Without GT and LT, whose result for two relative expiries depends on timing. */
const TIMING_SAFE_CONDITIONS = some(fc.oneof(...['nx', 'xx'].map(word)));

/** The lower-case names of the commands that the reference server supports. */
export type Known = ReadonlySet<string>;

/** Commands that came after Redis 7.0; the same versions brought conditions of SET. */
export const NEW_COMMANDS: readonly string[] = ['delex', 'delifeq', 'increx'];

function newCommands(key: Text, known: Known): readonly Texts[] {
  const on = (name: string, ...more: readonly (Text | Texts)[]): Texts => row(word(name), key, ...more);
  const of = (name: string, ...commands: readonly Texts[]): readonly Texts[] => (known.has(name) ? commands : []);
  const ifEqual = row(word('ifeq'), LIKELY_VALUES);
  const condition = fc.oneof(ifEqual, row(word('ifne'), LIKELY_VALUES));
  const amount = fc.oneof(row(word('byint'), INTEGERS), row(word('byfloat'), FRACTIONS));
  const bound = fc.oneof(row(word('lbound'), INTEGERS), row(word('ubound'), INTEGERS));
  const flag = fc.oneof(...['enx', 'saturate', 'persist'].map((option) => row(word(option))), ...EXPIRY_OPTIONS);
  return [
    ...of('delex', on('delex', some(condition)), on('set', VALUES, condition, some(UNCONDITIONAL_SET_OPTION))),
    ...of('delifeq', on('delifeq', LIKELY_VALUES), on('set', VALUES, ifEqual, some(UNCONDITIONAL_SET_OPTION))),
    ...of('increx', on('increx'), on('increx', some(amount), some(bound), some(flag))),
  ];
}

/** All commands on keys that the table has. */
function keyCommands(key: Text, known: Known): readonly Texts[] {
  const on = (name: string, ...more: readonly (Text | Texts)[]): Texts => row(word(name), key, ...more);
  const onMany = (name: string): Texts => row(word(name), some(key, 1));
  return [
    on('get'),
    on('set', VALUES),
    on('set', VALUES, some(SET_OPTION)),
    on('set', VALUES, some(SET_OPTION)),
    on('setnx', VALUES),
    on('setex', SECONDS, VALUES),
    on('psetex', MILLISECONDS, VALUES),
    on('getset', VALUES),
    on('getdel'),
    on('getex', some(fc.oneof(row(word('persist')), ...EXPIRY_OPTIONS))),
    on('append', VALUES),
    on('strlen'),
    on('getrange', OFFSETS, OFFSETS),
    on('substr', OFFSETS, OFFSETS),
    on('setrange', OFFSETS, VALUES),
    on('incr'),
    on('decr'),
    on('incrby', INTEGERS),
    on('decrby', INTEGERS),
    on('incrbyfloat', FRACTIONS),
    on('type'),
    on('expire', SECONDS, TIMING_SAFE_CONDITIONS),
    on('pexpire', MILLISECONDS, TIMING_SAFE_CONDITIONS),
    on('expireat', SECONDS_AT, CONDITIONS),
    on('pexpireat', MILLISECONDS_AT, CONDITIONS),
    on('persist'),
    ...['ttl', 'pttl', 'expiretime', 'pexpiretime'].map((name) => on(name)),
    ...['mget', 'exists', 'touch', 'del', 'unlink'].map(onMany),
    row(word('mset'), some(row(key, VALUES), 1)),
    row(word('msetnx'), key, VALUES),
    ...newCommands(key, known),
  ];
}

/** Commands about the server and the connection whose answers do not depend on the machine. */
const OTHER_COMMANDS: readonly Texts[] = [
  row(word('ping'), some(VALUES)),
  row(word('echo'), VALUES),
  row(word('dbsize')),
  row(word('keys'), fc.constantFrom('*', 'a', '[a-b]', '?', 'user:*', '[^a]', '\\a', 'x*', '*1', '[', '')),
  row(word('scan'), fc.constant('0'), word('count'), fc.constant('1000')),
  row(
    word('scan'),
    fc.constantFrom('0', '0', 'x', ''),
    fc.constantFrom(
      ['COUNT', '1000'],
      ['count', '1000', 'match', '[a-b]'],
      ['count', '1000', 'type', 'string'],
      ['count', '0'],
    ),
  ),
  row(word('flushdb'), some(fc.constantFrom('sync', 'ASYNC', 'x'))),
  row(word('flushall')),
  row(word('select'), fc.constantFrom('0', '1', '1', '15', '256', '-1', 'x')),
  row(word('wait'), fc.constantFrom('0', 'x'), fc.constantFrom('0', '1', '-1', 'x')),
  row(word('client'), word('setname'), fc.constantFrom('me', '', 'a b')),
  row(word('client'), word('getname')),
  row(word('hello'), fc.constantFrom(['4'], ['x'], ['3', 'x'], ['2', 'setname'], ['3', 'SETNAME', 'a b'])),
  row(word('unwatch')),
  row(fc.constantFrom(['nonsense', 'x'], ['client', 'nonsense'], ['client', 'getname', 'x'], ['config', 'get'])),
];

/** Sometimes corrupts a command by dropping, adding or replacing a word. */
export function corrupted(command: Texts, odd: Text): Texts {
  const places = fc.nat({ max: 9 });
  return fc.oneof(
    { weight: 9, arbitrary: command },
    { weight: 1, arbitrary: command.map((words) => (words.length > 1 ? words.slice(0, -1) : words)) },
    { weight: 1, arbitrary: row(command, odd) },
    {
      weight: 1,
      arbitrary: fc.tuple(command, places, odd).map(([words, place, other]) => {
        const at = 1 + (place % words.length);
        return words.map((word, index) => (index === at ? other : word));
      }),
    },
  );
}

/** A transaction on one key, optionally preceded by WATCH and a command that may abort it. */
function transaction(name: string, known: Known): fc.Arbitrary<readonly Words[]> {
  const key = fc.constant(name);
  const command = corrupted(fc.oneof(...keyCommands(key, known)), key);
  const queued = fc.oneof(
    { weight: 20, arbitrary: command },
    {
      weight: 1,
      arbitrary: fc.constantFrom<Words>(['multi'], ['watch', name], ['ping'], ['echo', 'x'], ['nonsense', 'x']),
    },
  );
  const watch = fc.constantFrom<readonly Words[]>([], [['watch', name]]);
  return fc
    .tuple(
      watch,
      fc.array(command, { maxLength: 1 }),
      fc.array(queued, { maxLength: 6 }),
      fc.constantFrom('exec', 'EXEC', 'discard'),
    )
    .map(([first, before, inside, end]) => [...first, ...before, ['multi'], ...inside, [end]]);
}

/** Runs its arguments as a command. */
export const SCRIPT = 'return redis.pcall(unpack(ARGV))';

/** A command on one key, wrapped in a script. */
function scripted(name: string, known: Known): Texts {
  const command = corrupted(fc.oneof(...keyCommands(fc.constant(name), known)), fc.constant(name));
  return command.map((words) => ['eval', SCRIPT, '1', name, ...words]);
}

/** Unwraps a command that is wrapped in `SCRIPT`. Returns other commands unchanged. */
export function unwrapScript(command: Words): Words {
  return command[1] === SCRIPT ? command.slice(4) : command;
}

/** Runs the commands in its arguments, each of which is its number of words and then those words. */
const SCRIPT_OF_SEVERAL = `local replies, at = {}, 1
while at <= #ARGV do
  local last = at + tonumber(ARGV[at])
  replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last))
  at = last + 1
end
return replies`;

/** One EVAL that declares no key, runs the commands, and replies with their replies. */
export function inOneScript(commands: readonly Words[]): Words {
  return ['eval', SCRIPT_OF_SEVERAL, '0', ...commands.flatMap((words) => [`${words.length}`, ...words])];
}

/** The commands that were passed to `inOneScript`; none for any other command. */
export function commandsInScript(command: Words): Words[] {
  const commands: Words[] = [];
  for (let at = 3; command[1] === SCRIPT_OF_SEVERAL && at < command.length; at += 1 + Number(command[at]))
    commands.push(command.slice(at + 1, at + 1 + Number(command[at])));
  return commands;
}

/** What one client sends: single commands, and whole transactions. */
export function conversations(known: Known): fc.Arbitrary<readonly (readonly Words[])[]> {
  const onKeys = corrupted(fc.oneof(...keyCommands(KEYS, known)), ODD_WORDS);
  const others = corrupted(fc.oneof(...OTHER_COMMANDS), ODD_WORDS);
  const part = fc.oneof(
    { weight: 12, arbitrary: onKeys.map((command) => [command]) },
    { weight: 2, arbitrary: others.map((command) => [command]) },
    { weight: 3, arbitrary: KEYS.chain((name) => scripted(name, known)).map((command) => [command]) },
    { weight: 1, arbitrary: fc.constantFrom([['exec']], [['discard']]) },
    { weight: 1, arbitrary: KEYS.chain((name) => transaction(name, known)) },
  );
  return fc.array(part, { minLength: 1, maxLength: 60, size: 'max' });
}
