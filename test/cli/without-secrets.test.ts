import test from 'ava';
import { withoutSecrets } from '../../src/cli/without-secrets.js';
import { parseRedisUrl } from '../../src/migrate/source/redis-address.js';

const OPTIONS = { password: undefined, timeoutMs: 1, readFile: () => new Uint8Array(0), onNote: () => {} };

test('every form in which the address of a Redis takes a password is shown without it', (t) => {
  for (const [address, shown] of Object.entries({
    'redis://:hunter2@db:6379/1': 'redis://*@db:6379/1',
    'rediss://ada:hunter2@[::1]:6380': 'rediss://*@[::1]:6380',
    'ada:hunter2@db:6379': 'redis://*@db:6379',
    ' valkey://db?password=hunter2': 'valkey://db?*',
    'redis://db/2?ssl=true&AUTH=hunter2': 'redis://db/2?*',
    'redis://db?p%61ss=hunter2': 'redis://db?*',
    'db?pass=hunter2': 'redis://db?*',
    'db:6380,password=hunter2,ssl=True': 'redis://db:6380?*',
    'db:6380, Password=hunter2': 'redis://db:6380?*',
    'unix:///run/redis.sock?password=hunter2': 'unix:///run/redis.sock?*',
    'unix://:hunter2@/run/redis.sock': 'unix://*@/run/redis.sock',
    '/run/redis.sock?password=hunter2': 'unix:///run/redis.sock?*',
  })) {
    t.is(parseRedisUrl(address, OPTIONS).password, 'hunter2', address);
    t.is(withoutSecrets(address), shown);
    t.is(withoutSecrets(`--with=${address}`), `--with=${shown}`);
  }
});

test('other URLs lose their credentials, and words without a secret stay', (t) => {
  t.is(withoutSecrets('--url=memdb://app:se/cret@n1,n2/?tls=true'), '--url=memdb://*@n1,n2/?tls=true');
  t.is(withoutSecrets('redis://:with/slash@db'), 'redis://*@db');
  for (const word of ['import', '--follow', '', 'redis://db:6379/0', 's3://bucket/prefix', '/mnt/backups', 'user:1'])
    t.is(withoutSecrets(word), word);
});
