import test from 'ava';
import { loadConfig } from '../../src/config/load-config.js';
import { missingManagerTlsWarning, missingTlsWarning, requireTlsOfNewNode } from '../../src/daemon/plain-ports.js';
import type { CliIo } from '../../src/terminal/cli-io.js';

const OPEN = { 'redis.listen': '*:6379', 'node.data_dir': '/no/such/directory' };

function configOf(settings: Record<string, string>) {
  const flags = Object.entries(settings).map(([key, value]) => ({ flag: '--set', key, value }));
  return loadConfig({ flags, machine: { hostName: 'here' } }).config;
}

test('a port for data beyond loopback lacks TLS unless there is a certificate, or a setting allows it', (t) => {
  t.regex(missingTlsWarning(configOf(OPEN)) ?? '', /^0\.0\.0\.0:6379 can be reached .* without TLS.*tls\.plain/);
  for (const settings of [
    { 'redis.listen': '127.0.0.1:6379', 'node.http': '*:10100' },
    { ...OPEN, 'tls.plain': 'accepted' },
    { ...OPEN, 'tls.cert': 'cert.pem', 'tls.key': 'key.pem' },
  ])
    t.is(missingTlsWarning(configOf(settings)), undefined);
});

test('only a new data directory is refused for that', (t) => {
  const ioWith = (identity: Uint8Array | undefined) => ({ readFileIfExists: () => identity }) as unknown as CliIo;
  t.throws(() => requireTlsOfNewNode(configOf(OPEN), ioWith(undefined)), { message: /without TLS/ });
  t.notThrows(() => requireTlsOfNewNode(configOf(OPEN), ioWith(new Uint8Array(1))));
  t.notThrows(() => requireTlsOfNewNode(configOf({ ...OPEN, 'storage.durability': 'none' }), ioWith(undefined)));
});

test('the ports of the manager have a setting of their own', (t) => {
  const open = { 'manager.grpc_listen': '*:8081' };
  t.regex(missingManagerTlsWarning(configOf({ ...open, 'tls.plain': 'accepted' })) ?? '', /8081 .*manager\.plain/);
  t.is(missingManagerTlsWarning(configOf({ ...open, 'manager.plain': 'accepted' })), undefined);
  t.is(missingManagerTlsWarning(configOf({})), undefined);
});
