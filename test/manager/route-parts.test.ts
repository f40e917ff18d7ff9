import test from 'ava';
import { type ManagerApp, managerApp } from '../harness/support/manager-app.js';

interface Operation {
  readonly requestBody?: object;
}

/** The status, code and message with which a request is refused. */
async function refusal(app: ManagerApp, method: string, path: string, body?: object): Promise<string> {
  const response = await app.call(method, path, body);
  const { code, detail } = (await response.json()) as Record<string, string>;
  return `${response.status} ${code}: ${detail}`;
}

test('every admin route refuses unknown query options and body fields, without any effect', async (t) => {
  // Any call on this client fails, and not with 400.
  const app = managerApp({});
  const document = (await (await app.send(new Request('http://manager/openapi.json'))).json()) as {
    readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  };
  let operations = 0;
  for (const [template, byMethod] of Object.entries(document.paths)) {
    if (!template.startsWith('/api/v1/')) continue;
    const path = template.replace('/api/v1', '').replace(/\{\w+\}/g, '1');
    for (const [method, { requestBody }] of Object.entries(byMethod)) {
      operations++;
      const name = `${method} ${path}`;
      t.regex(await refusal(app, method.toUpperCase(), `${path}?nonsense=1`), /^400 bad-request: .*"nonsense"/, name);
      if (method === 'get') continue;
      const about = requestBody === undefined ? /^400 bad-request: .* takes no body/ : /^400 bad-request: .*"nonsense"/;
      t.regex(await refusal(app, method.toUpperCase(), path, { nonsense: 1 }), about, name);
    }
  }
  t.true(operations > 20);
  t.deepEqual(app.audit, []);
});

test('the error for a misspelt field names it and lists the valid fields', async (t) => {
  const app = managerApp({});
  t.is(
    await refusal(app, 'POST', '/nodes/3/kill?gracefull=true'),
    '400 bad-request: The request: it takes graceful; there is no "gracefull".',
  );
  t.is(
    await refusal(app, 'PUT', '/keys/k', { value: 'x', ttl: 5 }),
    '400 bad-request: The request: it takes value, valueBase64, ttlMs, keepExpiry; there is no "ttl".',
  );
  t.is(
    await refusal(app, 'POST', '/counters/c/add', { amuont: '1', consistancy: 'serial' }),
    '400 bad-request: The request: it takes amount, consistency; there is no "amuont", "consistancy".',
  );
  t.is(
    await refusal(app, 'POST', '/keys/k/cas', { expected: { text: 'a' }, next: null }),
    '400 bad-request: expected: it takes value, valueBase64; there is no "text".',
  );
});

test('an undecodable key or counter name is refused, and a base64url key is decoded to bytes', async (t) => {
  const written: string[] = [];
  const set = async (key: Uint8Array): Promise<void> => void written.push(Buffer.from(key).toString('hex'));
  const app = managerApp({ set });
  const put = async (path: string): Promise<string> => await refusal(app, 'PUT', `/keys/${path}`, { value: 'x' });
  for (const key of ['%FF%FE', 'a%E2%82', '100%'])
    t.regex(await put(key), /^400 bad-request: The path must be UTF-8/, key);
  t.regex(await refusal(app, 'POST', '/counters/%FF/add', { amount: '1' }), /^400 bad-request: The path must be UTF-8/);
  for (const key of ['user:1', 'abcde', '%2B%2B%2B%2B', '_x', '=']) {
    t.regex(await put(`${key}?encoding=base64url`), /^400 bad-request: The key ".*" is not base64url/, key);
  }
  t.deepEqual(written, []);
  const answer = await app.call('PUT', '/keys/__4?encoding=base64url', { value: 'x' });
  t.deepEqual(await answer.json(), { key: '\ufffd\ufffd', keyBase64: '//4=', stored: true });
  for (const path of ['__4=?encoding=base64url', 'Li4?encoding=base64url', '%25FF', '%E2%82%AC', 'a%2Fb'])
    await put(path);
  t.deepEqual(written, ['fffe', 'fffe', '2e2e', '254646', 'e282ac', '612f62']);
});
