import type { SharedKey } from '@memdb/clustermanager';
import { matchKey } from '@memdb/clustermanager/parts/auth/match-key.js';
import { RateLimit } from '@memdb/clustermanager/parts/auth/rate-limit.js';
import { Tokens, tokenSourcesOf } from '@memdb/clustermanager/parts/auth/tokens.js';
import test from 'ava';
import * as fc from 'fast-check';
import { managerApp } from '../harness/support/manager-app.js';

const keys = [
  { id: 'ops', secret: new Uint8Array(32).fill(7) },
  { id: 'spare', secret: new Uint8Array(32).fill(8) },
];
const tokensOf = (admins: readonly SharedKey[], configured?: string): Tokens =>
  new Tokens([
    { role: 'admin', keys: admins, configured },
    { role: 'client', keys, configured: 'for-data' },
  ]);
const secret = Buffer.alloc(32, 7).toString('base64url');

test('login accepts an admin key as SECRET, ID:SECRET or URL, and refuses a wrong id or secret', (t) => {
  t.is(matchKey(secret, keys), 'ops');
  t.is(matchKey(` ops:${secret}\n`, keys), 'ops');
  t.is(matchKey(`memdb://ops:${secret}@10.0.0.1:10000,10.0.0.2:10000/?timeout=1`, keys), 'ops');
  t.is(matchKey(`"ops:${Buffer.alloc(32, 7).toString('hex')}"`, keys), 'ops');
  t.is(matchKey(`ops:${secret}%3D`, keys), 'ops');
  t.is(matchKey(`spare:${secret}`, keys), undefined);
  t.is(matchKey(`ops:${Buffer.alloc(32, 9).toString('base64url')}`, keys), undefined);
  for (const nothing of ['', ':', 'ops', 'ops:', 'memdb://', '@', 'ops:%zz']) t.is(matchKey(nothing, keys), undefined);
});

test('a token is valid at any manager that has the issuing access key, until it expires or that key is replaced', (t) => {
  const token = tokensOf(keys).issue('admin', 'spare', 5000, 'a1');
  t.like(tokensOf(keys).verify(token, 4999), { role: 'admin', name: 'spare', expiresAtMs: 5000 });
  const tokens = tokensOf(keys);
  t.is(tokens.verify(token, 4999)?.name, 'spare');
  t.is(tokens.verify(token, 5000), undefined, 'also where it was good before');
  t.is(tokens.verify(token.replace('mdb1', 'mdb2'), 1), undefined);
  t.is(tokensOf(keys.slice(0, 1)).verify(token, 1), undefined);
  const changed = [keys[0], { id: 'spare', secret: new Uint8Array(32).fill(1) }].filter((key) => key !== undefined);
  t.is(tokensOf(changed).verify(token, 1), undefined);
});

test('a token with any altered character is refused, as is random text', async (t) => {
  const tokens = tokensOf(keys);
  const token = tokens.issue('admin', 'ops', 5000, 'a1');
  for (let at = 0; at < token.length; at++) {
    const other = token[at] === 'A' ? 'B' : 'A';
    const forged = token.slice(0, at) + other + token.slice(at + 1);
    // The last base64 character of 32 bytes has only four significant bits; other spellings are refused too.
    t.is(tokens.verify(forged, 1), undefined, `changed at ${at}`);
  }
  await fc.assert(fc.property(fc.string(), (text) => tokens.verify(text, 1) === undefined));
  await fc.assert(fc.property(fc.string(), fc.string(), (a, b) => tokens.verify(`mdb1.${a}.${b}`, 1) === undefined));
});

test('a static token from the settings never expires, and a manager without that setting refuses it', (t) => {
  t.deepEqual(tokensOf(keys, 'of-the-operator').verify('of-the-operator', Number.MAX_SAFE_INTEGER), {
    role: 'admin',
    name: 'configured-token',
    expiresAtMs: undefined,
  });
  t.is(tokensOf(keys, 'of-the-operator').verify('of-the-operato', 1), undefined);
  t.is(tokensOf(keys).verify('', 1), undefined);
});

test('the login rate limit is a token bucket per address that refills over time', (t) => {
  const limit = new RateLimit({ burst: 3, refillMs: 1000, sourcesMax: 10 });
  for (let attempt = 0; attempt < 3; attempt++) {
    t.is(limit.waitMs('a', 0), 0);
    limit.recordFailure('a', 0);
  }
  t.is(limit.waitMs('a', 0), 1000);
  t.is(limit.waitMs('a', 600), 400);
  t.is(limit.waitMs('b', 0), 0);
  t.is(limit.waitMs('a', 1000), 0);
});

test('the login rate limit tracks a bounded number of addresses and evicts the least recent', (t) => {
  const limit = new RateLimit({ burst: 1, refillMs: 1000, sourcesMax: 2 });
  limit.recordFailure('a', 0);
  limit.recordFailure('b', 0);
  limit.recordFailure('a', 1);
  limit.recordFailure('c', 2);
  t.true(limit.waitMs('a', 2) > 0);
  t.is(limit.waitMs('b', 2), 0);
});

test('a secret that is newer than the last poll logs in, and only wrong keys count against the limit', async (t) => {
  const app = managerApp({});
  const { options, tokens, watcher } = app.context;
  let clientKeys: SharedKey[] = [];
  Object.assign(options, { applications: {} });
  Object.assign(watcher, { refresh: async () => tokens.replace(tokenSourcesOf({ ...options, clientKeys })) });
  const logIn = async (fill: number): Promise<number> =>
    (await app.call('POST', '/login', { clientKey: Buffer.alloc(32, fill).toString('base64url') })).status;
  for (let fill = 20; fill < 30; fill++) {
    clientKeys = [{ id: `shop.${fill}`, secret: new Uint8Array(32).fill(fill) }];
    t.is(await logIn(fill), 200);
  }
  const guesses = await Promise.all([1, 2, 3, 4, 5, 6, 7].map(logIn));
  t.deepEqual(guesses.sort(), [401, 401, 401, 401, 401, 429, 429]);
});
