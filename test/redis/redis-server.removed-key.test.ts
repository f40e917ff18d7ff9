import { setTimeout } from 'node:timers/promises';
import test from 'ava';
import { KeyRing } from '../../src/config/key-ring.js';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import { managerApp } from '../harness/support/manager-app.js';
import { RealNode } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { clientAt, nativeClientAt } from './support/node-client.js';

test('revoking an authentication key ends only the connections, subscriptions and watches that use it', async (t) => {
  const peers = { ...TEST_KEYS.node, role: 'node' } as const;
  const kept = { id: 'kept', role: 'client', secret: new Uint8Array(32).fill(4) } as const;
  const renewed = { id: 'renewed', role: 'client', secret: new Uint8Array(32).fill(5) } as const;
  const keys = new KeyRing([peers, kept, renewed, { ...TEST_KEYS.client, role: 'client' }]);
  const node = await RealNode.start({}, new TcpTransport(), { keys });
  t.teardown(() => node.stop());
  const [idle, subscriber, ofRenewed, ofKept] = await Promise.all([1, 2, 3, 4].map(() => clientAt(t, node.redisPort)));
  await subscriber.send([['psubscribe', '__keyspace@0__:*']]);
  await ofRenewed.send([['auth', redisPassword(renewed.secret)]]);
  await ofKept.send([['auth', redisPassword(kept.secret)]]);
  const db = await nativeClientAt(t, node);
  const refused = new Promise((resolve) => db.on('error', resolve));
  const watch = db.watch({ from: 'now' }).batches();
  await watch.next();
  const ended = t.throwsAsync(watch.next(), { code: 'authentication-failed' });

  keys.replaceWith(new KeyRing([peers, kept, { ...renewed, secret: new Uint8Array(32).fill(6) }]));
  t.like(await refused, { code: 'authentication-failed' });
  while (node.node.server?.clientSessions.length !== 0) await setTimeout(20);
  await Promise.all([idle, subscriber, ofRenewed].map((client) => client.closed));
  t.deepEqual(await ofKept.send([['set', 'k', 'v']]), ['+OK\r\n']);
  await ended;
});

test('FLUSHDB and FLUSHALL are logged with the authentication key of their sender', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const client = await clientAt(t, node.redisPort);
  await client.send([['flushall'], ['select', '2'], ['flushdb', 'never'], ['flushdb', 'async']]);
  const lines = node.log.filter(({ event }) => event === 'flush');
  const { remote } = lines[0].fields;
  t.regex(`${remote}`, /^127\.0\.0\.1:\d+$/);
  t.deepEqual(lines, [
    { level: 'warn', event: 'flush', fields: { command: 'FLUSHALL', key: 'app', remote } },
    { level: 'warn', event: 'flush', fields: { command: 'FLUSHDB', key: 'app', remote, database: 2 } },
  ]);
});

test('the manager logs a flush over HTTP with the authentication key that the token belongs to', async (t) => {
  const admin = { status: async () => ({ applications: { all: [] } }) };
  const app = managerApp({ admin, contains: async () => false, keysPage: async () => ({ keys: [], next: undefined }) });
  const lines: unknown[] = [];
  app.context.options.telemetry.log = (level, event, fields) => void (event === 'flush' && lines.push([level, fields]));
  const { token } = (await (await app.call('POST', '/login', { clientKey: app.clientKey })).json()) as {
    token: string;
  };
  await app.ask('POST', '/', '["FLUSHALL"]', { Authorization: `Bearer ${token}` });
  await app.ask('POST', '/pipeline', '[["FLUSHDB"]]');
  t.deepEqual(lines, [
    ['warn', { command: 'FLUSHALL', key: 'app', remote: '' }],
    ['warn', { command: 'FLUSHDB', database: 0, key: 'configured-token', remote: '' }],
  ]);
});
