import { spawn, spawnSync } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { type RedisNode, startRedisNode } from './redis-node.js';

/** A program that hangs fails its test. */
const PROGRAM_TIMEOUT_MS = 120_000;

interface Printed {
  readonly code: number | null;
  readonly text: string;
}

/** Runs a program of the system to its end, or until it has printed `until`. */
async function run(words: readonly string[], input = '', until?: RegExp): Promise<Printed> {
  const [program = '', ...rest] = words;
  const child = spawn(program, rest, { timeout: PROGRAM_TIMEOUT_MS, env: { ...process.env, TERM: 'dumb' } });
  let text = '';
  const take = (chunk: Buffer): void => {
    text += chunk;
    if (until?.test(text)) child.kill();
  };
  child.stdout.on('data', take);
  child.stderr.on('data', take);
  child.stdin.on('error', () => {});
  child.stdin.end(input);
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', resolve);
  });
  return { code, text };
}

/** Starts a node. Undefined if the machine lacks the program; `words` are a harmless command that probes for it. */
async function nodeFor(t: ExecutionContext, why: string, words: readonly string[]): Promise<RedisNode | undefined> {
  const [program = '', ...rest] = words;
  if (spawnSync(program, rest).status === 0) return await startRedisNode(t);
  t.log(`skipped: ${why}`);
  t.pass();
  return undefined;
}

const NO_CLI = 'redis-cli is not installed';
const CLI = ['redis-cli', '--version'];

test('redis-cli works interactively and from a pipe', async (t) => {
  const node = await nodeFor(t, NO_CLI, CLI);
  if (node === undefined) return;
  const cli = ['redis-cli', '--no-auth-warning', '-u', node.redisUrl];
  t.is((await run([...cli, 'set', 'k', 'a b'])).text, 'OK\n');
  const typed = ['get k', 'multi', 'incr n', 'exec', 'select 1', 'get k', 'help incr', 'quit'].join('\n');
  const { text } = await run(['script', '-qec', cli.join(' '), '/dev/null'], `${typed}\n`);
  t.regex(text, /"a b".*> OK.*\(TX\)> QUEUED.*1\) \(integer\) 1.*> OK.*\[1\]> \(nil\).*Counts up by one/s);

  const count = 5000;
  const commands = Array.from({ length: count }, (_, index) => `SET "key ${index}" ${'v'.repeat(index % 100)}x\r\n`);
  t.regex((await run([...cli, '--pipe'], commands.join(''))).text, new RegExp(`errors: 0, replies: ${count}\n`));
  const scanned = await run([...cli, '--scan', '--pattern', 'key *']);
  t.is(new Set(scanned.text.trimEnd().split('\n')).size, count);
  const biggest = await run([...cli, '--bigkeys']);
  t.regex(biggest.text, /Biggest string found '"key \d*99"' has 100 bytes/);
  const stat = await run(['stdbuf', '-oL', ...cli, '--stat'], '', /\n500\d .*\n/);
  t.regex(stat.text, /\n500\d +\d\S+ +1 +0 +\d{4,} \(\+0\) +\d+ *\n/);
});

test('redis-benchmark runs SET, GET, INCR and MSET without errors', async (t) => {
  const node = await nodeFor(t, 'redis-benchmark is not installed', ['redis-benchmark', '--version']);
  if (node === undefined) return;
  const words = ['-u', node.redisUrl, '-t', 'set,get,incr,mset', '-n', '1000', '-P', '4', '-q'];
  const { code, text } = await run(['redis-benchmark', ...words]);
  t.is(code, 0, text);
  for (const name of ['SET', 'GET', 'INCR', 'MSET \\(10 keys\\)']) {
    t.regex(text, new RegExp(`${name}: [\\d.]+ requests per second`));
  }
  t.notRegex(text, /error/i);
});

const PYTHON = `
import redis, sys
r = redis.Redis.from_url(sys.argv[1], decode_responses=True)
assert r.set('kept', 'Adä') and r.get('kept') == 'Adä'
assert r.set('lock', 'me', nx=True, ex=60) and not r.set('lock', 'you', nx=True, ex=60)
assert r.expire('kept', 1000) and r.ttl('kept') > 900
assert [r.incr('n'), r.incr('n'), r.incrby('n', 5)] == [1, 2, 7]
assert r.delete('lock', 'absent') == 1
assert r.pipeline().incr('hits').expire('hits', 60).get('hits').execute() == [1, True, '1']
assert r.pipeline(transaction=False).set('a', 1).get('a').set('b', 2).execute() == [True, '1', True]
r.mset({f'many:{i}': i for i in range(200)})
assert len(set(r.scan_iter('many:*', count=50))) == 200
print('ready', flush=True)
sys.stdin.readline()
assert r.get('kept') == 'Adä' and r.incr('n') == 8
print('done')
`;

const PHP = `
$url = parse_url($argv[1]);
$r = new Redis();
$r->connect($url['host'], $url['port']);
assert($r->auth([$url['user'], $url['pass']]));
assert($r->set('kept', 'Adä') && $r->get('kept') === 'Adä');
assert($r->set('lock', 'me', ['nx', 'ex' => 60]) && !$r->set('lock', 'you', ['nx', 'ex' => 60]));
assert($r->expire('kept', 1000) && $r->ttl('kept') > 900);
assert([$r->incr('n'), $r->incr('n'), $r->incrBy('n', 5)] === [1, 2, 7]);
assert($r->del('lock', 'absent') === 1);
assert($r->multi()->incr('hits')->expire('hits', 60)->get('hits')->exec() === [1, true, '1']);
assert($r->pipeline()->set('a', 1)->get('a')->set('b', 2)->exec() === [true, '1', true]);
$r->mset(array_combine(array_map(fn($i) => "many:$i", range(1, 200)), range(1, 200)));
$found = [];
$r->setOption(Redis::OPT_SCAN, Redis::SCAN_RETRY);
for ($at = null; $keys = $r->scan($at, 'many:*', 50);) foreach ($keys as $key) $found[$key] = 1;
assert(count($found) === 200);
echo "ready\\n";
fgets(STDIN);
assert($r->get('kept') === 'Adä' && $r->incr('n') === 8);
echo "done\\n";
`;

/** Runs a script that prints `ready`, reads a line once the node was restarted, and prints `done`. */
async function overRestart(t: ExecutionContext, node: RedisNode, words: readonly string[]): Promise<void> {
  const [program = '', ...rest] = words;
  const child = spawn(program, [...rest, node.redisUrl], { timeout: PROGRAM_TIMEOUT_MS });
  let text = '';
  const isReady = new Promise<void>((resolve) => {
    const take = (chunk: Buffer): void => {
      text += chunk;
      if (text.includes('ready\n')) resolve();
    };
    child.stdout.on('data', take);
    child.stderr.on('data', take);
    child.once('close', () => resolve());
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  await isReady;
  t.regex(text, /^ready\n$/);
  await node.restart();
  child.stdin.end('\n');
  t.is(await ended, 0, text);
  t.regex(text, /done\n$/);
}

test('the redis-py client runs common commands and survives a node restart', async (t) => {
  const python = '/usr/bin/python3';
  const node = await nodeFor(t, 'python3-redis is not installed', [python, '-c', 'import redis']);
  if (node !== undefined) await overRestart(t, node, [python, '-c', PYTHON]);
});

const DJANGO = `
import sys
from django.conf import settings
settings.configure(CACHES={'default': {'BACKEND': 'django_redis.cache.RedisCache', 'LOCATION': sys.argv[1] + '/17'}})
from django.core.cache import cache
cache.set('user', {'name': 'Ada'}, 60)
assert cache.get('user') == {'name': 'Ada'} and not cache.add('user', 1) and cache.touch('user', 90)
cache.set('n', 1)
assert [cache.incr('n'), cache.incr('n', 5), cache.decr('n')] == [2, 7, 6]
cache.set_many({'a': 1, 'b': 2}, 60)
assert cache.get_many(['a', 'b', 'c']) == {'a': 1, 'b': 2}
assert cache.delete_many(['a', 'b', 'c']) == 2 and cache.delete_pattern('us*') == 1
cache.clear()
assert cache.get('n') is None
`;

test('the Django cache API works against a node through django-redis', async (t) => {
  const python = '/usr/bin/python3';
  const node = await nodeFor(t, 'python3-django-redis is not installed', [python, '-c', 'import django_redis']);
  if (node !== undefined) t.deepEqual(await run([python, '-c', DJANGO, node.redisUrl]), { code: 0, text: '' });
});

test('the phpredis client runs common commands and survives a node restart', async (t) => {
  const strict = ['php', '-d', 'zend.assertions=1', '-d', 'assert.exception=1'];
  const node = await nodeFor(t, 'php-redis is not installed', [...strict, '-r', 'exit((int) !class_exists("Redis"));']);
  if (node !== undefined) await overRestart(t, node, [...strict, '-r', PHP, '--']);
});
