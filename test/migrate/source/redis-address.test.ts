import test from 'ava';
import { otherServer, parseRedisUrl } from '../../../src/migrate/source/redis-address.js';

function parse(url: string, notes: string[] = []) {
  return parseRedisUrl(url, {
    password: undefined,
    timeoutMs: 1,
    readFile: (path) => Buffer.from(path),
    onNote: (text) => notes.push(text),
  });
}

test('the URLs of common Redis clients are taken as meant', (t) => {
  const cases = {
    'old:6380/2': { host: 'old', port: 6380, db: 2, tls: undefined },
    'redis:6380': { host: 'redis', port: 6380 },
    'REDIS://:p%40ss@[::1]/3/': { host: '::1', password: 'p@ss', db: 3 },
    'tcp://old?database=4&password=a+b&user=me': { db: 4, password: 'a+b', username: 'me' },
    'unix://me:pw@/run/redis.sock?db=5': { path: '/run/redis.sock', db: 5, password: 'pw' },
    '/run/redis.sock': { path: '/run/redis.sock', db: 0 },
    'rediss://old?ssl_cert_reqs=CERT_NONE': { tls: { unchecked: 'all' } },
    'redis://old?ssl=true&ssl_check_hostname=False': { tls: { unchecked: 'name' } },
    'old:6380,password=a/b=,ssl=True,sslHost=cache': { port: 6380, password: 'a/b=', tls: { name: 'cache' } },
  };
  for (const [url, expected] of Object.entries(cases)) t.like(parse(url), expected, url);
  t.like(otherServer(parse('rediss://cache'), '10.0.0.1', 1), { host: '10.0.0.1', tls: { name: 'cache' } });
});

test('no part of a Redis URL is ignored in silence, and no message has its password', (t) => {
  const notes: string[] = [];
  parse('redis://old?socket_timeout=5', notes);
  t.regex(notes.join(), /"socket_timeout" of the URL has no effect/);
  for (const url of [
    'redis://:hidden@old/1?db=2',
    'http://old',
    'redis://old#x',
    'redis://old?db=one',
    'rediss://old?ssl=false',
    'redis://old?sni=a',
    'redis+sentinel://old/main',
  ])
    t.notRegex(t.throws(() => parse(url), { code: 'usage' }, url).message, /hidden/);
});
