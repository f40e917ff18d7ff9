import { once } from 'node:events';
import { createConnection } from 'node:net';
import { type Client, connect } from '@memdb/client';
import test from 'ava';
import { startMemDb } from './memdb-process.js';
import { prepare } from './single-node.js';

/** Few enough that a test can use them up. */
const LIMIT = 128;

test('a flood of clients cannot use up the file descriptors that the log needs', async (t) => {
  const node = await prepare(t);
  const server = startMemDb(t, ['server', '--config', node.configFile], {
    directory: node.directory,
    // Without it, a container's memory limit would cause the first warning.
    environment: { MEMDB_STORAGE_MAX_MEMORY: '64MiB' },
    through: ['sh', '-c', `ulimit -n ${LIMIT}; exec "$@"`, 'sh'],
  });
  const warning = await server.logged('config-warning');
  t.regex(String(warning.message), new RegExp(`max_connections is 10000, and 32 is in force.* ${LIMIT} files`));
  await server.logged('serving');
  const clients: Client[] = [];
  t.teardown(async () => void (await Promise.all(clients.map((client) => client.close()))));
  const options = { timeoutMs: 30_000, connectTimeoutMs: 10_000 };
  const refused = await t.throwsAsync(async () => {
    while (clients.length < 2 * LIMIT) clients.push(await connect(node.url, options));
  });
  t.regex(refused?.message ?? '', /This node has 32 connections of clients/);
  t.is(clients.length, 32);
  // Unauthenticated connections cannot use them up either.
  const silent = Array.from({ length: 2 * LIMIT }, () =>
    createConnection(node.port, '127.0.0.1').on('error', () => {}),
  );
  t.teardown(() => silent.forEach((socket) => void socket.destroy()));
  await Promise.all(silent.map((socket) => once(socket, 'connect')));
  const [client] = clients;
  // Enough for several new files of the log.
  const value = 'v'.repeat(500_000);
  for (let key = 0; key < 20; key++) await client.set(`k${key}`, value);
  t.is((await fetch(`http://127.0.0.1:${node.port + 100}/readyz`)).status, 200);
  server.signal('SIGTERM');
  const { code, stderr } = await server.ended;
  t.is(code, 0);
  t.notRegex(stderr, /damaged|EMFILE/);
});
