import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { unencryptedWarning } from '../../src/daemon/node-tls.js';

function warning(redisListen: string, tls?: { readonly acceptsPlain: boolean }): string | undefined {
  const flags = [{ flag: '--set', key: 'redis.listen', value: redisListen }];
  return unencryptedWarning(loadConfig({ flags, machine: { hostName: 'here' } }).config, tls);
}

test('a node warns if its Redis port is reachable over the network without TLS', (t) => {
  t.is(warning('127.0.0.1:6379'), undefined);
  t.is(warning('off'), undefined);
  t.regex(
    warning('10.0.0.1:6379') ?? '',
    /^10\.0\.0\.1:6379 can be reached.*not encrypted: set tls\.cert and tls\.key/,
  );
  t.regex(warning('*:6379', { acceptsPlain: true }) ?? '', /^0\.0\.0\.0:6379 .*set tls\.plain to "refused"/);
  t.is(warning('*:6379', { acceptsPlain: false }), undefined);
});
