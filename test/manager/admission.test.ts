import { SECRETS_AGE_MS_MAX } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';
import { managerApp } from '../harness/support/manager-app.js';

const SHOP = [{ id: 'shop.00000000', secret: new Uint8Array(32).fill(9), application: 'shop' }];

/** A manager that knows the secrets `before`, and learns `after` from its next poll. With undefined, no node answers. */
function staged(before: typeof SHOP, after: typeof SHOP | undefined) {
  const app = managerApp({ getVersion: async () => ({ bytes: Buffer.from('v'), stamp: { counter: 1, node: 1 } }) });
  const { tokens, watcher, world, keyLinks } = app.context;
  const know = (keys: typeof SHOP): void => tokens.replace([{ role: 'client', keys, configured: undefined }]);
  know(SHOP);
  const headers = { Authorization: `Bearer ${tokens.issue('application', SHOP[0].id, world.wallMs() + 60_000, '1')}` };
  know(before);
  const nextPoll = async (): Promise<void> => {
    if (after === undefined) return;
    know(after);
    watcher.answeredPollAtMs = app.nowMs;
  };
  Object.assign(watcher, { answeredPollAtMs: 0, nextPoll });
  Object.assign(keyLinks, { key: () => SHOP[0] });
  app.nowMs = 1;
  return {
    app,
    statusOf: async (method: string, path: string) => (await app.ask(method, path, undefined, headers)).status,
  };
}

test("a manager with old news of the nodes admits no application's session by them", async (t) => {
  for (const [after, status] of [
    [[], 401],
    [undefined, 503],
    [SHOP, 200],
  ] as const) {
    const { app, statusOf } = staged(SHOP, after && [...after]);
    t.is(await statusOf('GET', '/v1/kv/shop:k'), 200);
    app.nowMs += SECRETS_AGE_MS_MAX;
    t.is(await statusOf('GET', '/v1/kv/shop:k'), status);
  }
});

test('a session whose secret is newer than the last poll is admitted, and can log out', async (t) => {
  t.is(await staged([], SHOP).statusOf('GET', '/v1/kv/shop:k'), 200);
  t.is(await staged([], SHOP).statusOf('POST', '/api/v1/logout'), 204);
  t.is(await staged([], []).statusOf('GET', '/v1/kv/shop:k'), 401);
});
