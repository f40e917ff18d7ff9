import { MemDbError } from '@memdb/client';
import test from 'ava';
import { type ManagerApp, managerApp, TOKEN } from '../harness/support/manager-app.js';

interface Schema {
  readonly properties?: Readonly<Record<string, unknown>>;
}

interface Operation {
  readonly parameters?: readonly { readonly name: string; readonly in: string }[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema } | undefined>> };
}

const ODD_VALUES = [60, -1, 1.5, 1e30, '', 'x', 'x'.repeat(20_000), true, null, [], [1], [{ do: 'x' }], {}];
/** The library's own messages, and the last resort of ours. */
const RAW_MESSAGE =
  /Invalid (input|option|string|key|element|discriminator)|Too (small|big)|Unrecognized|expected \w+, received|openapi\.json|of the type/;

/** A client for the requests that pass their schema: each of its calls fails as without a cluster. */
const UNAVAILABLE: object = new Proxy(() => {}, {
  get: (_target, name) => (name === 'then' ? undefined : UNAVAILABLE),
  apply: () => {
    throw new MemDbError('unavailable', 'No node answers.');
  },
});

async function detailOf(app: ManagerApp, method: string, path: string, body?: unknown): Promise<string> {
  const headers = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' };
  const text = body === undefined ? undefined : JSON.stringify(body);
  const sent =
    text === undefined ? { headers } : { headers: { ...headers, 'Content-Length': `${text.length}` }, body: text };
  const response = await app.send(new Request(`http://manager${path}`, { method, ...sent }));
  if (response.status === 400) return ((await response.json()) as { detail: string }).detail;
  await response.body?.cancel();
  return '';
}

test('a field of the wrong type, size or value is refused with what it must be', async (t) => {
  const app = managerApp(UNAVAILABLE);
  const pair = { key: 'k', value: 'v' };
  for (const [path, body, detail] of [
    ['/set', { ...pair, ttl: 60 }, 'ttl: it must be text with a unit, such as "60s" or "500ms".'],
    ['/set', { ...pair, key: 7 }, 'key: it must be text in quotes.'],
    ['/set', { ...pair, key: '' }, 'key: it must have at least 1 character.'],
    ['/set', { value: 'v' }, 'key: it is missing, and must be text in quotes.'],
    ['/v1/batch', { operations: [{ do: 'put' }] }, 'operations.0.do: it must be one of get, set, delete.'],
    [
      '/v1/batch',
      { operations: [{ do: 'set', ...pair, ttl: 60 }] },
      'operations.0.ttl: it must be text with a unit, such as "60s" or "500ms".',
    ],
    ['/api/v1/keys/k/cas', { expected: null, next: null, ttlMs: 0 }, 'ttlMs: it must be at least 1.'],
  ] as const) {
    t.is(await detailOf(app, 'POST', path, body), detail);
  }
});

test('no route answers an odd body, field or option with a message of the schema library', async (t) => {
  const app = managerApp(UNAVAILABLE);
  const { paths } = (await (await app.send(new Request('http://manager/openapi.json'))).json()) as {
    readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  };
  const details = new Set<string>();
  for (const [template, byMethod] of Object.entries(paths)) {
    const path = template.replace(/\{\w+\}/g, '1');
    for (const [verb, { parameters = [], requestBody }] of Object.entries(byMethod)) {
      const ask = async (query: string, body?: unknown) =>
        details.add(await detailOf(app, verb.toUpperCase(), path + query, body));
      for (const { name } of parameters.filter((parameter) => parameter.in === 'query'))
        for (const value of ['', 'x', '-1', '1.5', '1e30']) await ask(`?${name}=${value}`);
      const schema = requestBody?.content['application/json']?.schema;
      if (schema === undefined) continue;
      const fields = Object.keys(schema.properties ?? { '': {} });
      for (const value of ODD_VALUES) {
        await ask('', value);
        // Only the first wrong field is named, so those before it get a text.
        for (const [at, field] of fields.entries())
          await ask('', { ...Object.fromEntries(fields.slice(0, at).map((name) => [name, '1'])), [field]: value });
      }
    }
  }
  t.true(details.size > 40, `${details.size}`);
  t.deepEqual(
    [...details].filter((detail) => RAW_MESSAGE.test(detail)),
    [],
  );
});
