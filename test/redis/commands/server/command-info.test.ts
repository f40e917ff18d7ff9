import test from 'ava';
import { unknownCommandError } from '../../../../src/redis/commands/core/command-facts.js';
import type { Status } from '../../../../src/redis/commands/core/reply.js';
import { subcommandOf } from '../../../../src/redis/commands/core/subcommands.js';
import { docsOf } from '../../../../src/redis/commands/server/command-docs.js';
import { describeCommands } from '../../../../src/redis/commands/server/command-info.js';
import { COMMANDS } from '../../../../src/redis/commands/table.js';

type Docs = ReadonlyMap<string, unknown>;

function leastWordsOf(docs: Docs): number {
  if ((docs.get('flags') as Status[] | undefined)?.some(({ text }) => text === 'optional')) return 0;
  const parts = (docs.get('arguments') as Docs[] | undefined)?.map(leastWordsOf);
  if (parts === undefined) return Number(docs.has('type'));
  return docs.get('type') === 'oneof' ? Math.min(...parts) : parts.reduce((sum, one) => sum + one);
}

test('COMMAND DOCS describes each command, with as many arguments as its arity asks for', (t) => {
  const all = docsOf(COMMANDS);
  const wrong = COMMANDS.filter(({ name, arity }) => {
    const docs = all.get(name) as Docs;
    const least = 1 + leastWordsOf(docs);
    return !docs.has('subcommands') && (docs.get('summary') === '' || (arity > 0 ? least !== arity : least < -arity));
  });
  t.deepEqual(
    wrong.map(({ name }) => name),
    [],
  );
});

test('COMMAND DOCS takes names, and COMMAND GETKEYS finds keys wherever they stand', (t) => {
  const ask = (line: string) => describeCommands(line.split(' '), COMMANDS);
  t.deepEqual([...(ask('DOCS GET nope client|id') as Docs).keys()], ['get', 'client|id']);
  t.deepEqual(ask('GETKEYS MSET a 1 b 2'), ['a', 'b']);
  t.deepEqual(ask('GETKEYS COPY a b'), ['a', 'b']);
  t.deepEqual(ask('GETKEYS ZUNIONSTORE to 2 a b WEIGHTS 1 2'), ['to', 'a', 'b']);
  for (const line of ['PING', 'GET', 'NOPE a']) t.throws(() => ask(`GETKEYS ${line}`), { message: /^ERR / });
});

test("a command that has no meaning here names MemDB's way, and repeats no argument", (t) => {
  t.regex(unknownCommandError('SAVE', []).message, /^ERR unknown command 'SAVE': .*memdb backup$/);
  t.regex(unknownCommandError('acl', ['SETUSER', 'a', '>secret']).message, /^[^>]*memdb keygen$/);
  t.throws(() => subcommandOf('config', ['REWRITE']), { message: /memdb setting$/ });
});

test('COMMAND tells a cluster client where the keys and sharded channels are, or that it must ask', (t) => {
  const placeOf = (name: string): string => {
    const [[, , flags, ...rest]] = describeCommands(['INFO', name], COMMANDS) as [
      [string, number, Status[], ...number[]],
    ];
    return `${rest.slice(0, 3)}${flags.some(({ text }) => text === 'movablekeys') ? ' movable' : ''}`;
  };
  const expected = {
    '1,-1,1': 'watch ssubscribe sunsubscribe',
    '1,1,1': 'spublish get',
    '0,0,0 movable': 'lmpop blmpop zmpop bzmpop eval fcall xread xreadgroup msetex zunion sintercard',
    '1,1,1 movable': 'sort sort_ro zunionstore zinterstore zdiffstore georadius',
  };
  for (const [place, names] of Object.entries(expected))
    for (const name of names.split(' ')) t.is(placeOf(name), place, name);
  for (const { name, usage } of COMMANDS) if (/\bkey(?!-)\b/.test(usage[0] ?? '')) t.not(placeOf(name), '0,0,0', name);
});
