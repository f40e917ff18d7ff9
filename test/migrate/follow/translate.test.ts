import test from 'ava';
import { Deadlines } from '../../../src/migrate/follow/deadlines.js';
import { simplified } from '../../../src/migrate/follow/rewrites.js';
import { translate } from '../../../src/migrate/follow/translate.js';
import { keysOfCommand } from '../../../src/migrate/known-commands.js';
import { Selection } from '../../../src/migrate/selection.js';

const NOW_MS = 1_000_000;

/** What a follower does for a command of its source: the commands that it runs, and the keys that it copies anew. */
function followed(line: string, { database = 16, lags = false, unknown = '' } = {}): string {
  const [name, ...args] = line.split(' ');
  const done: string[] = [];
  for (const command of simplified({ database: 0, name, args: args.map((word) => Buffer.from(word)) })) {
    translate(command, keysOfCommand(command.name, command.args) ?? { written: [command.args[0]], read: [] }, {
      selection: new Selection({ source: 0, database, prefix: 'k' }),
      deadlines: new Deadlines(() => NOW_MS),
      isKnown: (id) => id.slice(1) !== unknown,
      setKnown: () => {},
      onWrite: ({ words }) => done.push(words.join(' ')),
      onStale: (id) => done.push(`(anew ${id.slice(1)})`),
      onStaleExpiry: (id) => done.push(`(expiry of ${id.slice(1)})`),
      hasStaleExpiry: () => false,
      ranAtMs: () => (lags ? undefined : NOW_MS),
      nowMs: () => NOW_MS,
    });
  }
  return done.join('; ');
}

test('a follower makes each expiry absolute, and holds one that is near', (t) => {
  const cases = {
    'set k v PXAT 9000000': 'set k v pxat 9000000',
    'set k v PXAT 1000001': 'set k v pxat 1060000',
    'set k ex IFEQ px NX EX 100': 'set k ex pxat 1100000',
    'set k v XX KEEPTTL': 'set k v keepttl',
    'setex k 100 v': 'set k v pxat 1100000',
    'psetex k 100 v': 'set k v pxat 1060000',
    'pexpireat k 5 GT': 'pexpireat k 1060000',
    'expireat k 9000': 'pexpireat k 9000000',
    'pexpireat k 9223372036854775807': 'pexpireat k 8640000000000000',
    'hpexpireat k 5 FIELDS 2 a b': 'hpexpireat k 1060000 fields 1 a; hpexpireat k 1060000 fields 1 b',
    'hpexpireat k 5 NX FIELDS 1 a': '(anew k)',
    'hsetex k FNX PXAT 9000000 FIELDS 1 a 1': 'hset k a 1; hpexpireat k 9000000 fields 1 a',
    'restore k 100 payload': '(anew k)',
  };
  for (const [line, expected] of Object.entries(cases)) t.is(followed(line), expected, line);
  t.is(followed('expire k 100', { lags: true }), '(expiry of k); pexpireat k 1100000');
  t.is(followed('msetex 2 k1 a k2 b NX PXAT 9000000'), 'set k1 a pxat 9000000; set k2 b pxat 9000000');
});

test('a follower copies a key anew if a command on it crosses the prefix, or cannot run in its database', (t) => {
  t.is(followed('lmove k1 k2 left right'), 'lmove k1 k2 left right');
  t.is(followed('lmove k1 k2 left right', { database: 0 }), '(anew k1); (anew k2)');
  t.is(followed('lmove k1 k1 left right', { database: 0 }), 'lmove k1 k1 left right');
  t.is(followed('lmove x k2 left right'), '(anew k2)');
  t.is(followed('sunionstore k1 k2 x'), '(anew k1)');
  t.is(followed('sunionstore x k1 k2'), '');
  t.is(followed('bitop or k1 k2 k3'), 'bitop or k1 k2 k3');
  t.is(followed('pfmerge k1 k2', { database: 0 }), '(anew k1)');
  t.is(followed('georadius k1 0 0 1 m storedist k2'), 'georadius k1 0 0 1 m storedist k2; (anew k2)');
  t.is(followed('json.set k $ 1'), '(anew k)');
  t.is(followed('mset k1 1 x 2 k2 3', { database: 0 }), 'set k1 1; set k2 3');
  t.is(followed('smove k1 k2 m', { database: 0 }), 'srem k1 m; sadd k2 m');
  t.regex(followed('xackdel k g ACKED IDS 2 1-1 1-2'), /^eval .*end 1 k acked 1 g 1-1 1-2$/s);
  t.is(followed('xadd k KEEPREF IDMP p i 1-1 f v'), 'xadd k 1-1 f v');
  t.is(followed('unlink x k1'), 'del k1');
});

test('a follower builds on no key that was in MemDB before, and trims a stream as the source did', (t) => {
  t.is(followed('rpush k a', { unknown: 'k' }), 'del k; rpush k a');
  t.is(followed('set k a', { unknown: 'k' }), 'set k a');
  t.is(followed('sunionstore k1 k2', { unknown: 'k2' }), 'sunionstore k1 k2; (anew k1)');
  t.is(followed('xadd k NOMKSTREAM MAXLEN = 5 LIMIT 1 1-1 limit 2'), 'xadd k NOMKSTREAM MAXLEN = 5 1-1 limit 2');
  t.is(followed('xadd k 1-1 limit 2'), 'xadd k 1-1 limit 2');
});
