import { MemDbError } from '@memdb/client';
import { ErrorCode, type ErrorCodeName } from '@memdb/protocol';
import test from 'ava';
import * as fc from 'fast-check';
import { managerApp, TOKEN } from '../harness/support/manager-app.js';

const CODES = Object.keys(ErrorCode) as ErrorCodeName[];
const stamp = { counter: 1, node: 1 };

/** A client that cycles through all error codes, and succeeds in between. */
function flakyClient(): object {
  let turn = 0;
  const answer = (value: unknown) => async (): Promise<unknown> => {
    const code = CODES[turn++ % (CODES.length + 3)];
    if (code !== undefined) throw new MemDbError(code, `this time it is ${code}`);
    return value;
  };
  const facts = { hash: 1, partition: 1, epoch: 1, bytes: Uint8Array.of(255), stamp, agreed: true, isSerial: false };
  const done = answer(undefined);
  return {
    explain: answer({ ...facts, owners: [], why: '' }),
    set: done,
    delete: done,
    compareAndSet: answer({ applied: false, actual: 'x', stamp }),
    counter: () => ({ add: answer(2n), get: answer(1n) }),
    resolve: answer('applied'),
    on: () => {},
    off: () => {},
    admin: {
      change: done,
      preview: answer({}),
      conflicts: answer({ sinceMs: 1, conflicts: [] }),
      kill: done,
      status: answer({}),
    },
  };
}

const segment = fc.oneof(
  fc.constantFrom('1', '3', '9', 'k', '..', '%2F', '%00', '%ff', '%', '%E2%82', 'a%2Fb', '%F0%9F%98%80', '-', ''),
  fc.string({ maxLength: 12 }).map((text) => encodeURIComponent(text.replace(/[\ud800-\udfff]/g, ''))),
  fc.string({ maxLength: 12 }),
  fc.constant('x'.repeat(20_000)),
);
const path = fc
  .oneof(
    fc.tuple(
      fc.constantFrom(
        ...['/cluster', '/nodes', '/ring', '/databases', '/conflicts', '/metrics/summary', '/events', '/login'],
        ...['/topology/pause', '/topology/abort', '/topology/preview', '/operations/resolve', '/nothing', ''],
      ),
      fc.constant(''),
      fc.constant(''),
    ),
    fc.tuple(
      fc.constantFrom('/nodes/', '/keys/', '/counters/'),
      segment,
      fc.constantFrom('', '/kill', '/leave', '/remove', '/replace', '/cas', '/add', '/x'),
    ),
  )
  .map((parts) => parts.join(''));
const query = fc.oneof(
  fc.constantFrom(
    '',
    '?encoding=base64url',
    '?encoding=x',
    '?consistency=serial',
    '?consistency=x',
    '?kind=weigh&node=1&weight=NaN',
    '?kind=leave&node=1',
  ),
  fc.constantFrom('?kind=replicate&replicas=1e9', '?kind=remove&node=%', '?graceful=maybe', '?kind=weigh&weight=1e999'),
  fc.string({ maxLength: 12 }).map((text) => `?${text}`),
);
const value = fc.oneof(
  fc.constant(null),
  fc.record({ value: fc.string() }),
  fc.record({ valueBase64: fc.string() }),
  fc.object(),
);
const body = fc.oneof(
  fc.json().map((text) => Buffer.from(text)),
  fc.uint8Array({ maxLength: 64 }).map((bytes) => Buffer.from(bytes)),
  fc.record({ value: fc.string(), ttlMs: fc.anything() }).map(asJson),
  fc.record({ expected: value, next: value }).map(asJson),
  fc
    .record({ amount: fc.oneof(fc.bigInt().map(String), fc.string()), consistency: fc.constantFrom('serial', 'x') })
    .map(asJson),
  fc.record({ operationId: fc.string() }).map(asJson),
  fc.record({ adminKey: fc.string() }).map(asJson),
  fc
    .constantFrom('{"__proto__":1}', '['.repeat(5000), `"${'x'.repeat(20_000)}"`, '', '{"value":1e999}')
    .map(Buffer.from),
);
const headers = fc.record({
  Authorization: fc.oneof(
    { weight: 6, arbitrary: fc.constant(`Bearer ${TOKEN}`) },
    fc.constantFrom('', 'Bearer', 'Basic YTpi', 'Bearer mdb1.e30.x', 'bearer  ', 'Bearer mdb1.W10.'),
  ),
  'Content-Type': fc.constantFrom(
    'application/json',
    'application/json; charset=x',
    'text/plain',
    'multipart/form-data',
    '',
  ),
  'Idempotency-Key': fc.constantFrom('', 'a', 'b', 'x'.repeat(200)),
  'Content-Length': fc.constantFrom('', '0', '-1', '99999999999', 'x'),
});

const WITH_TOKEN = {
  Authorization: `Bearer ${TOKEN}`,
  'Content-Type': '',
  'Idempotency-Key': '',
  'Content-Length': '',
} as const;

function asJson(document: unknown): Buffer {
  return Buffer.from(JSON.stringify(document, (_key, held) => (typeof held === 'bigint' ? `${held}` : held)) ?? '');
}

test('the REST API answers random requests with JSON, and never with an internal error', async (t) => {
  const app = managerApp(flakyClient());
  const statuses = new Map<number, number>();
  const method = fc.constantFrom('GET', 'POST', 'PUT', 'DELETE', 'PATCH', 'HEAD', 'OPTIONS');
  await fc.assert(
    fc.property(method, path, query, headers, body, async (verb, place, asked, given, sent) => {
      const carried = Object.entries(given).filter(([, text]) => text !== '');
      const init = { method: verb, headers: Object.fromEntries(carried) };
      const carriesBody = verb !== 'GET' && verb !== 'HEAD';
      const url = `http://manager/api/v1${place}${asked}`;
      const response = await app.send(new Request(url, carriesBody ? { ...init, body: new Uint8Array(sent) } : init));
      statuses.set(response.status, (statuses.get(response.status) ?? 0) + 1);
      const text = await response.text();
      if (verb === 'HEAD' || response.status === 204) return;
      const { code, status } = JSON.parse(text) as { readonly code?: string; readonly status?: number };
      if (response.ok) return;
      t.is(response.headers.get('content-type'), 'application/problem+json');
      t.is(status, response.status);
      t.not(code, 'internal', `${verb} ${url} ${sent}`);
    }),
    { numRuns: 600, examples: [['GET', '/nodes', '', WITH_TOKEN, Buffer.alloc(0)]] },
  );
  for (const status of [200, 400, 401, 404, 413])
    t.true(statuses.has(status), `${status} among ${[...statuses.keys()]}`);
});
