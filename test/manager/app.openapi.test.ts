import { readFileSync } from 'node:fs';
import { Validator } from '@seriousme/openapi-schema-validator';
import test from 'ava';
import { type ManagerApp, managerApp, TOKEN } from '../harness/support/manager-app.js';

interface Operation {
  readonly operationId?: string;
  readonly responses: Readonly<Record<string, { readonly content: object }>>;
  readonly security?: readonly object[];
  readonly parameters?: readonly { readonly in: string; readonly name: string }[];
  readonly requestBody?: {
    readonly content: { readonly 'application/json'?: { readonly schema: { readonly properties?: object } } };
  };
}

interface OpenApi {
  readonly openapi: string;
  readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
}

async function documentOf(app: ManagerApp): Promise<OpenApi> {
  return (await (await app.send(new Request('http://manager/openapi.json'))).json()) as OpenApi;
}

test('the OpenAPI document is valid and gives each operation an id, errors and a security scheme', async (t) => {
  const document = await documentOf(managerApp({}));
  const { valid, errors } = await new Validator().validate({ ...document });
  t.true(valid, JSON.stringify(errors));
  t.is(document.openapi, '3.1.0');
  const names = new Set<string | undefined>();
  for (const [path, operations] of Object.entries(document.paths)) {
    for (const [method, { operationId, responses, security }] of Object.entries(operations)) {
      const place = `${method} ${path}`;
      t.regex(operationId ?? '', /^[a-z]+([A-Z][a-z]+)*$/, place);
      t.false(names.has(operationId), place);
      names.add(operationId);
      for (const status of ['4XX', '5XX'])
        t.deepEqual(Object.keys(responses[status]?.content ?? {}), ['application/problem+json']);
      t.deepEqual(security, path.endsWith('/login') ? [] : [{ bearer: [] }], place);
    }
  }
  t.true(names.size > 20);
});

test('the manual documents every query option and body field of the REST API', async (t) => {
  const pages = ['manager', 'http'].map((name) => new URL(`../../../docs/reference/${name}.md`, import.meta.url));
  const text = pages.map((page) => readFileSync(page, 'utf8')).join('');
  const { paths } = await documentOf(managerApp({}));
  const names = Object.values(paths)
    .flatMap(Object.values<Operation>)
    .flatMap(({ parameters = [], requestBody }) => [
      ...parameters.filter((parameter) => parameter.in === 'query').map(({ name }) => name),
      ...Object.keys(requestBody?.content['application/json']?.schema.properties ?? {}),
    ]);
  t.true(names.includes('ttlMs') && names.includes('graceful'));
  t.deepEqual(
    [...new Set(names)].filter((name) => !new RegExp(`\\b${name}\\b`).test(text)),
    [],
  );
});

test('an unsupported method gets 405 with the documented methods in Allow', async (t) => {
  const app = managerApp({});
  const { paths } = await documentOf(app);
  for (const [template, operations] of Object.entries(paths)) {
    const path = template.replace(/\{\w+\}/g, '1');
    const methods = Object.keys(operations).map((name) => name.toUpperCase());
    if (methods.includes('GET')) methods.push('HEAD');
    const headers = { Authorization: `Bearer ${TOKEN}` };
    const response = await app.send(
      new Request(`http://manager${path}`, { method: methods.includes('PATCH') ? 'PUT' : 'PATCH', headers }),
    );
    t.is(response.status, 405, path);
    const allowed = (response.headers.get('Allow') ?? '').split(', ');
    // A name may end in /add, /try-add or /expire, so this path also allows the methods of values.
    if (/^\/v1\/(kv|counters|spaces)\/1\//.test(path)) t.true(allowed.includes('POST'));
    else t.deepEqual(allowed, methods.sort(), path);
    t.is(response.headers.get('Content-Type'), 'application/problem+json');
    t.is(((await response.json()) as { code: string }).code, 'method-not-allowed');
  }
  // GET on a POST-only route.
  const read = await app.call('GET', '/nodes/1/kill');
  t.deepEqual([read.status, read.headers.get('Allow')], [405, 'POST']);
  const probe = await app.send(new Request('http://manager/livez', { method: 'POST' }));
  t.deepEqual([probe.status, probe.headers.get('Allow')], [405, 'GET, HEAD']);
  for (const [method, path] of [
    ['GET', '/nothing'],
    ['POST', '/nodes/1/nothing'],
    ['DELETE', '/nodes/1/kill/now'],
  ] as const) {
    t.is((await app.call(method, path)).status, 404, path);
  }
});
