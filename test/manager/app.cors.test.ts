import test from 'ava';
import { type ManagerApp, managerApp, TOKEN } from '../harness/support/manager-app.js';

const ORIGIN = 'https://ops.example';
const URL = 'http://manager/api/v1/nodes/3/leave';

function ask(app: ManagerApp, method: string, headers: Record<string, string>): Promise<Response> {
  return app.send(new Request(URL, { method, headers }));
}

const preflight = {
  Origin: ORIGIN,
  'Access-Control-Request-Method': 'DELETE',
  'Access-Control-Request-Headers': 'authorization,idempotency-key',
};

function corsOf({ headers }: Response): string[] {
  return [...headers.keys()].filter((name) => name.startsWith('access-control-'));
}

test('CORS is off unless origins are configured', async (t) => {
  const app = managerApp({});
  const asked = await ask(app, 'OPTIONS', preflight);
  t.true(asked.status >= 400);
  t.deepEqual(corsOf(asked), []);
  const allowedResponse = await app.call('GET', '/nodes', undefined, { Origin: ORIGIN });
  t.is(allowedResponse.status, 200);
  t.deepEqual(corsOf(allowedResponse), []);
  t.is(allowedResponse.headers.get('cross-origin-resource-policy'), 'same-origin');
});

test('CORS admits a configured origin, also to error responses, and no other origin', async (t) => {
  const app = managerApp(
    { admin: { change: async () => {} }, getVersion: async () => ({}) },
    { corsOrigins: [ORIGIN] },
  );
  const asked = await ask(app, 'OPTIONS', preflight);
  t.is(asked.status, 204);
  t.is(asked.headers.get('access-control-allow-origin'), ORIGIN);
  for (const method of ['GET', 'POST', 'PUT', 'DELETE'])
    t.true(asked.headers.get('access-control-allow-methods')?.split(',').includes(method), method);
  const allowed = asked.headers.get('access-control-allow-headers')?.toLowerCase().split(',');
  for (const name of ['authorization', 'content-type', 'idempotency-key']) t.true(allowed?.includes(name), name);
  t.is(asked.headers.get('access-control-allow-credentials'), null, 'tokens are no cookies');

  const allowedResponse = await ask(app, 'POST', { Origin: ORIGIN, Authorization: `Bearer ${TOKEN}` });
  t.deepEqual([allowedResponse.status, allowedResponse.headers.get('access-control-allow-origin')], [200, ORIGIN]);
  t.regex(allowedResponse.headers.get('vary') ?? '', /origin/i);
  const refused = await ask(app, 'POST', { Origin: ORIGIN });
  t.deepEqual([refused.status, refused.headers.get('access-control-allow-origin')], [401, ORIGIN]);
  t.is(refused.headers.get('content-type'), 'application/problem+json');

  const written = await app.send(
    new Request('http://manager/v1/kv/k', {
      method: 'OPTIONS',
      headers: { ...preflight, 'Access-Control-Request-Headers': 'authorization,if-match' },
    }),
  );
  t.is(written.headers.get('access-control-allow-headers'), 'authorization,if-match');
  const data = await app.ask('GET', '/v1/kv/k', undefined, { Origin: ORIGIN });
  t.is(data.headers.get('access-control-allow-origin'), ORIGIN);
  t.regex(data.headers.get('access-control-expose-headers') ?? '', /ETag/);

  const call = await app.send(
    new Request('http://manager/memdb.v1.KeyValue/Get', {
      method: 'POST',
      headers: { Origin: ORIGIN, 'Content-Type': 'application/grpc-web+proto' },
      body: '',
    }),
  );
  t.is(call.headers.get('access-control-allow-origin'), ORIGIN);
  t.regex(call.headers.get('access-control-expose-headers') ?? '', /Grpc-Status/i);

  for (const origin of ['https://evil.example', 'http://ops.example', 'https://ops.example.evil', 'null']) {
    t.is(
      (await ask(app, 'OPTIONS', { ...preflight, Origin: origin })).headers.get('access-control-allow-origin'),
      null,
    );
    const other = await ask(app, 'POST', { Origin: origin, Authorization: `Bearer ${TOKEN}` });
    t.is(other.headers.get('access-control-allow-origin'), null, origin);
  }
});
