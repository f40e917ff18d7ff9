import { MemDbError } from '@memdb/client';
import { createAnswer } from '@memdb/clustermanager/parts/api/app.js';
import { answerPlainGet } from '@memdb/clustermanager/parts/api/data/plain-get.js';
import { StaticFiles } from '@memdb/clustermanager/parts/platform/static-files.js';
import test from 'ava';
import { DATA_TOKEN, managerApp } from '../harness/support/manager-app.js';

const stamp = { counter: 7, node: 2 };
const authorized = { Authorization: `Bearer ${DATA_TOKEN}` };

/** Each value says which key was read, and how. */
const client = {
  getVersion: async (key: string | Uint8Array, options: object) => {
    const name = Buffer.from(key).toString();
    if (name === 'away') throw new MemDbError('unavailable', 'no majority');
    const bytes = name === 'absent' ? undefined : Buffer.from(JSON.stringify([name, options]));
    return { bytes, stamp, expiresAt: name === 'session' ? new Date(2e12) : undefined };
  },
};

const requestOf = (url: string, headers: Record<string, string>) =>
  [new Request(`http://manager${url}`, { headers }), { incoming: { url, socket: {} } }] as const;

async function described(response: Response | undefined) {
  return { status: response?.status, headers: [...(response?.headers ?? [])], body: await response?.text() };
}

test('a plain GET gets the very answer of its route', async (t) => {
  const app = managerApp(client);
  const keys = ['a', 'user:1', 'user%3A1', 'a/b/', '%2541', 'a+b&c=d', '%C3%A4%20%2F', 'a..b/.c', 'x/add', '/'];
  const headerSets = [
    authorized,
    {},
    { Authorization: 'Bearer wrong' },
    { ...authorized, 'If-None-Match': '"7-2"' },
    { ...authorized, 'If-Match': '"7-1"' },
  ];
  const statuses = new Set();
  for (const isStopping of [false, true]) {
    if (isStopping) app.stop();
    for (const key of [...keys, 'absent', 'away', 'session'])
      for (const headers of headerSets) {
        const url = `/v1/kv/${key}`;
        const plain = await described(await answerPlainGet(...requestOf(url, headers), app.data));
        t.deepEqual(plain, await described(await app.send(...requestOf(url, headers))), url);
        statuses.add(plain.status);
      }
  }
  t.deepEqual([...statuses].sort(), [200, 304, 401, 404, 412, 503]);
});

test('options, ambiguous paths and origins are left to the route', (t) => {
  const app = managerApp(client);
  for (const key of ['', 'a?consistency=one', 'a#b', 'a/../b', '%2e', '%FF', '100%', 'a\\b', 'ä', 'a'.repeat(20_000)])
    t.is(answerPlainGet(...requestOf(`/v1/kv/${key}`, authorized), app.data), undefined, key);
  const options = { ...app.data.options, corsOrigins: ['https://shop.example'] };
  t.is(answerPlainGet(...requestOf('/v1/kv/a', authorized), { ...app.data, options }), undefined);
});

test('plain GETs are counted like other requests', async (t) => {
  const app = managerApp(client);
  const counters: Record<string, { value: number }> = {};
  const counter = (_name: string, _help: string, { status } = { status: '' }) => (counters[status] = { value: 0 });
  const options = { ...app.context.options, telemetry: { ...app.context.options.telemetry, counter } };
  const answer = createAnswer({ ...app.context, options } as never, app.data, new StaticFiles('/nonexistent'));
  for (const url of ['/v1/kv/a', '/v1/kv/a?consistency=one', '/v1/kv/absent'])
    await answer(...requestOf(url, authorized));
  t.deepEqual([counters['2xx'], counters['4xx']], [{ value: 2 }, { value: 1 }]);
});
