import { type Client, connect, MemDbError } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { RealNode } from '../harness/support/real-node.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

/** A client of a role, with the key of that role unless it is given another one. */
async function clientOf(
  t: ExecutionContext,
  node: RealNode,
  role: 'client' | 'admin',
  { id, secret } = TEST_KEYS[role],
): Promise<Client> {
  const { host, port } = node.node.address;
  const client = await connect(`memdb://${id}:${Buffer.from(secret).toString('base64url')}@${host}:${port}`, { role });
  t.teardown(() => client.close());
  return client;
}

test('a connection with client credentials can read and write, but cannot reconfigure or make admin requests', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const client = await clientOf(t, node, 'client');
  const { number } = node.node;
  const asked: Readonly<Record<string, () => Promise<unknown>>> = {
    kill: () => client.admin.kill(number),
    'kill in order': () => client.admin.kill(number, { graceful: true }),
    leave: () => client.admin.change({ kind: 'leave', node: number }),
    remove: () => client.admin.change({ kind: 'remove', node: number }),
    replicate: () => client.admin.change({ kind: 'replicate', replicationFactor: 2 }),
    setting: () => client.admin.change({ kind: 'set', name: 'log.level', value: 'error' }),
    abort: () => client.admin.change({ kind: 'abort' }),
    preview: () => client.admin.preview({ kind: 'leave', node: number }),
    metrics: () => client.admin.metrics(number),
    conflicts: () => client.admin.conflicts(number),
  };
  for (const [what, ask] of Object.entries(asked)) {
    const error = await t.throwsAsync(ask, { instanceOf: MemDbError }, what);
    t.like(error, { code: 'not-permitted', outcome: 'not-applied', retryable: false }, what);
    t.regex(error?.message ?? '', /admin/, what);
  }
  await client.set('alive', 'yes');
  t.is(await client.get('alive'), 'yes');
});

test('an administrator may reconfigure the cluster, but may not request a join for a node', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const admin = await clientOf(t, node, 'admin');
  await admin.admin.change({ kind: 'set', name: 'log.level', value: 'error' });
  const record = {
    uuid: '00000000-0000-4000-8000-000000000001',
    address: 'a:1',
    http: '',
    zone: '',
    host: 'a',
    weight: 1,
  };
  const error = await t.throwsAsync(() => admin.admin.change({ kind: 'join', record }), { instanceOf: MemDbError });
  t.is((error as MemDbError | undefined)?.code, 'not-permitted');
});

const refusals = (node: RealNode, level: string): number =>
  node.log.filter((line) => line.event === 'session-refused' && line.level === level).length;

test("a handshake in the client role with an administrator's key is refused without a logged warning", async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  await t.throwsAsync(() => clientOf(t, node, 'client', TEST_KEYS.admin), { code: 'authentication-failed' });
  while (refusals(node, 'debug') === 0) await new Promise((resolve) => setImmediate(resolve));
  t.is(refusals(node, 'warn'), 0);
});

test('handshakes with a wrong secret, or with a client or node key used in another role, are refused and counted', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const wrong = { id: TEST_KEYS.admin.id, secret: TEST_KEYS.client.secret };
  await t.throwsAsync(() => clientOf(t, node, 'client', wrong), { code: 'authentication-failed' });
  await t.throwsAsync(() => clientOf(t, node, 'client', TEST_KEYS.node), { code: 'authentication-failed' });
  await t.throwsAsync(() => clientOf(t, node, 'admin', TEST_KEYS.client), { code: 'authentication-failed' });
  // The node logs the last refusal after its client has given up.
  while (refusals(node, 'warn') < 3) await new Promise((resolve) => setImmediate(resolve));
  t.pass();
});
