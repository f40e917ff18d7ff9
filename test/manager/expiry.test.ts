import test from 'ava';
import { managerApp } from '../harness/support/manager-app.js';

/** A client whose key expires at `expiresAt`, and that records the options of writes. */
function clientWithExpiry(expiresAt: Date | undefined): { readonly stored: unknown[]; readonly client: object } {
  const stored: unknown[] = [];
  const client = {
    getVersion: async () => ({ value: 'old', expiresAt }),
    set: async (_key: Uint8Array, _value: Uint8Array, options: object) => void stored.push(options),
    compareAndSet: async (_key: Uint8Array, _change: object, options: object) => {
      stored.push(options);
      return { applied: true, actualBytes: undefined, stamp: { counter: 1, node: 1 } };
    },
    change: async (_key: Uint8Array, { expiry }: { expiry: unknown }) => {
      stored.push(expiry);
      return { applied: true, beforeBytes: undefined, stamp: { counter: 1, node: 1 } };
    },
    explain: async () => ({ bytes: Buffer.from('old'), expiresAt, stamp: { counter: 1, node: 1 }, owners: [] }),
  };
  return { stored, client };
}

test('PUT with keepExpiry keeps the expiry of the previous value', async (t) => {
  const { stored, client } = clientWithExpiry(new Date(1_800_000_090_000));
  const app = managerApp(client);
  const put = (body: object): Promise<Response> => app.call('PUT', '/keys/k', { value: 'new', ...body });
  t.is((await put({ keepExpiry: true })).status, 200);
  t.is((await put({})).status, 200);
  t.is((await put({ ttlMs: 5 })).status, 200);
  t.deepEqual(stored, [{ expiresAt: new Date(1_800_000_090_000) }, {}, { ttlMs: 5 }]);
  t.is((await put({ keepExpiry: true, ttlMs: 5 })).status, 400);
  app.nowMs = 90_000;
  const late = await put({ keepExpiry: true });
  t.is(late.status, 409);
  t.regex(((await late.json()) as { detail: string }).detail, /expired meanwhile; nothing was stored/);
  t.is(stored.length, 3);
});

test('compare-and-set with keepExpiry lets the node keep the expiry, in the same step', async (t) => {
  const { stored, client } = clientWithExpiry(new Date(1_800_000_090_000));
  const change = { expected: { value: 'old' }, next: { value: 'new' } };
  const compare = async (more: object): Promise<number> =>
    (await managerApp(client).call('POST', '/keys/k/cas', { ...change, ...more })).status;
  t.deepEqual([await compare({ keepExpiry: true }), await compare({ ttlMs: 5 }), await compare({})], [200, 200, 200]);
  t.deepEqual(stored, ['keep', { ttlMs: 5 }, {}]);
  t.is(await compare({ keepExpiry: true, ttlMs: 5 }), 400);
});

test('keepExpiry leaves a persistent value persistent, and GET /keys reports the expiry', async (t) => {
  const { stored, client } = clientWithExpiry(undefined);
  const app = managerApp(client);
  t.is((await app.call('PUT', '/keys/k', { value: 'new', keepExpiry: true })).status, 200);
  t.deepEqual(stored, [{}]);
  const reportedExpiry = async (app: ReturnType<typeof managerApp>): Promise<unknown> =>
    ((await (await app.call('GET', '/keys/k')).json()) as { expiresAt: unknown }).expiresAt;
  t.is(await reportedExpiry(app), null);
  t.is(
    await reportedExpiry(managerApp(clientWithExpiry(new Date(1_800_000_090_000)).client)),
    '2027-01-15T08:01:30.000Z',
  );
});
