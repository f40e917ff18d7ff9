import { MemDbError } from '@memdb/client';
import { KILL_DETECTION_TIMEOUT_MS } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';
import { managerApp } from '../harness/support/manager-app.js';

/** A killed node exits at once. Each other node notices after its number of polls, or never. */
function clientWithDyingNode(pollsUntilNoticed: Readonly<Record<number, number>>): object {
  const asked = new Map<number, number>();
  let onNode: (event: object) => void = () => {};
  const status = async (node: number): Promise<object> => {
    const count = (asked.get(node) ?? 0) + 1;
    asked.set(node, count);
    const members = [{ number: 3, reachable: count <= (pollsUntilNoticed[node] ?? Number.POSITIVE_INFINITY) }];
    const facts = { uuid: '', number: node, generation: 1, phase: 'running', ready: true, epoch: 1, members };
    return { ...facts, lastLsn: 0, durableLsn: 0, connections: 0, pending: 0 };
  };
  const kill = async (): Promise<void> => {
    onNode({ node: 3, state: 'down' });
    throw new MemDbError('connection-lost', 'it was quicker than its answer');
  };
  const on = (_name: string, listener: typeof onNode): void => {
    onNode = listener;
  };
  return { on, off: () => {}, admin: { status, kill } };
}

test('kill waits a bounded time for all nodes to detect the exit, and reports the first detection', async (t) => {
  const soon = await (await managerApp(clientWithDyingNode({ 1: 2, 2: 5 })).call('POST', '/nodes/3/kill')).json();
  t.like(soon, { node: 3, graceful: false, endedAfterMs: 0, noticedAfterMs: 200, noticedBy: [1, 2] });
  const app = managerApp(clientWithDyingNode({ 1: 2 }));
  const never = await (await app.call('POST', '/nodes/3/kill?graceful=true')).json();
  t.like(never, { node: 3, graceful: true, endedAfterMs: 0, noticedAfterMs: 200, noticedBy: [1] });
  t.is(app.nowMs, KILL_DETECTION_TIMEOUT_MS);
});

test('killing an unreachable node fails with an error that names the node and the reason', async (t) => {
  const failure = new MemDbError('unavailable', 'No node of the cluster answered.', { outcome: 'not-applied' });
  const app = managerApp({ on: () => {}, off: () => {}, admin: { kill: () => Promise.reject(failure) } });
  const ask = async (): Promise<Record<string, unknown>> =>
    (await (await app.call('POST', '/nodes/3/kill')).json()) as Record<string, unknown>;
  t.is((await ask()).detail, 'No node of the cluster answered.');
  Object.assign(app.context.watcher.node('3') ?? {}, { state: 'dead', reason: 'Nodes 1 and 2 do not hear from it.' });
  const { status, code, node, detail } = await ask();
  t.deepEqual([status, code, node], [503, 'unavailable', 3]);
  t.is(detail, 'Node 3 (h:1) is dead: it cannot be asked to end. Nodes 1 and 2 do not hear from it.');
});

/** A client that records reconfiguration requests. */
function recordingClient(failure?: MemDbError): { client: object; asked: object[] } {
  const asked: object[] = [];
  const note = async (change: object): Promise<object> => {
    if (failure !== undefined) throw failure;
    asked.push(change);
    return { moves: 3, bytes: 1024 };
  };
  return { client: { admin: { change: note, preview: note } }, asked };
}

test('leave, remove, replace, pause, resume and abort are forwarded to the cluster and audited', async (t) => {
  const { client, asked } = recordingClient();
  const app = managerApp(client);
  const cases: [string, string, object][] = [
    ['POST', '/nodes/2/leave', { kind: 'leave', node: 2 }],
    ['DELETE', '/nodes/2', { kind: 'leave', node: 2 }],
    ['POST', '/nodes/a1000000-0000-4000-8000-000000000003/remove', { kind: 'remove', node: 3 }],
    ['POST', '/nodes/1/replace', { kind: 'replace', node: 1 }],
    ['POST', '/topology/pause', { kind: 'pause' }],
    ['POST', '/topology/resume', { kind: 'resume' }],
    ['POST', '/topology/abort', { kind: 'abort' }],
    ['GET', '/topology/preview?kind=leave&node=2', { kind: 'leave', node: 2 }],
    ['GET', '/topology/preview?kind=weigh&node=2&weight=1.5', { kind: 'weigh', node: 2, weight: 1.5 }],
    ['GET', '/topology/preview?kind=replicate&replicas=5', { kind: 'replicate', replicationFactor: 5 }],
  ];
  for (const [method, path, change] of cases) {
    const response = await app.call(method, path);
    t.is(response.status, 200, path);
    const body = (await response.json()) as { asked?: string };
    t.deepEqual(asked.pop(), change, path);
    if (method !== 'GET') t.is(body.asked, (change as { kind: string }).kind);
    else t.deepEqual(body as object, { moves: 3, bytes: 1024, awaitedNodes: [] });
  }
  t.deepEqual(
    app.audit.map(({ action, node, outcome }) => [action, node, outcome]),
    [
      ['leave', 2, 'done'],
      ['leave', 2, 'done'],
      ['remove', 3, 'done'],
      ['replace', 1, 'done'],
      ['pause', undefined, 'done'],
      ['resume', undefined, 'done'],
      ['abort', undefined, 'done'],
    ],
  );
  for (const { actor } of app.audit) t.is(actor, 'configured-token');
});

test('a dead node can be removed but cannot leave, since its handover would never finish', async (t) => {
  const { client, asked } = recordingClient();
  const app = managerApp(client);
  Object.assign(app.context.watcher.node('3') ?? {}, { state: 'dead' });
  for (const [method, path] of [
    ['POST', '/nodes/3/leave'],
    ['DELETE', '/nodes/3'],
  ] as const) {
    const refused = await app.call(method, path);
    t.deepEqual([refused.status, ((await refused.json()) as { code: string }).code], [409, 'node-dead']);
    t.is(app.audit.at(-1)?.outcome, 'node-dead');
  }
  t.is((await app.call('POST', '/nodes/3/remove')).status, 200);
  t.deepEqual(asked, [{ kind: 'remove', node: 3 }]);
});

test('a refused reconfiguration returns the code, outcome and message of the error, and is audited', async (t) => {
  const failures: [MemDbError, number][] = [
    [new MemDbError('bad-request', 'nothing is pending', { outcome: 'not-applied' }), 400],
    [new MemDbError('unavailable', 'no majority of voters', { outcome: 'not-applied' }), 503],
    [new MemDbError('timeout', 'no answer', { outcome: 'unknown' }), 504],
  ];
  for (const [failure, status] of failures) {
    const app = managerApp(recordingClient(failure).client);
    for (const path of [
      '/nodes/3/leave',
      '/nodes/3/remove',
      '/nodes/3/replace',
      '/topology/pause',
      '/topology/abort',
    ]) {
      const response = await app.call('POST', path);
      t.is(response.headers.get('content-type'), 'application/problem+json');
      const { code, detail, outcome, type } = (await response.json()) as Record<string, string>;
      t.deepEqual([response.status, code, detail, outcome], [status, failure.code, failure.message, failure.outcome]);
      t.is(type, `urn:memdb:error:${failure.code}`);
      t.is(app.audit.at(-1)?.outcome, failure.code);
    }
    t.is((await app.call('GET', '/topology/preview?kind=remove&node=3')).status, status);
  }
  const app = managerApp(recordingClient().client);
  for (const [path, status] of [
    ['/nodes/9/remove', 404],
    ['/topology/preview?kind=remove', 400],
    ['/topology/preview?kind=nonsense', 400],
  ] as const) {
    t.is((await app.call(path.includes('?') ? 'GET' : 'POST', path)).status, status, path);
  }
});

test('a serial (Paxos) counter add returns the new value, and a retry with its idempotency key adds nothing', async (t) => {
  const asked: unknown[] = [];
  let held = 40n;
  const counter = (name: Uint8Array) => ({
    add: async (amount: bigint, { consistency }: { consistency: string }) => {
      asked.push([`${Buffer.from(name)}`, amount, consistency]);
      held += amount;
      return consistency === 'serial' ? held : undefined;
    },
    get: async ({ consistency }: { consistency: string }) => {
      asked.push([`${Buffer.from(name)}`, consistency]);
      return held;
    },
  });
  const app = managerApp({ counter });
  const add = async (body: object, headers: Record<string, string> = {}): Promise<unknown> =>
    await (await app.call('POST', '/counters/a%2Fb/add', body, headers)).json();
  const once = { 'Idempotency-Key': 'one' };
  const reported = { name: 'a/b', added: '2', value: '42' };
  t.deepEqual(await add({ amount: '2', consistency: 'serial' }, once), reported);
  t.deepEqual(await add({ amount: '2', consistency: 'serial' }, once), reported);
  t.deepEqual(await add({ amount: '-3' }), { name: 'a/b', added: '-3' });
  t.deepEqual(await add({ amount: '1', consistency: 'one' }), { name: 'a/b', added: '1' });
  t.deepEqual(await (await app.call('GET', '/counters/a%2Fb')).json(), { name: 'a/b', value: '40' });
  await app.call('GET', '/counters/a%2Fb?consistency=serial');
  t.deepEqual(asked, [
    ['a/b', 2n, 'serial'],
    ['a/b', -3n, 'quorum'],
    ['a/b', 1n, 'one'],
    ['a/b', 'quorum'],
    ['a/b', 'serial'],
  ]);
  t.is((await app.call('POST', '/counters/a/add', { amount: '1', consistency: 'most' })).status, 400);
  t.is((await app.call('GET', '/counters/a?consistency=most')).status, 400);
  t.deepEqual(
    app.audit.map(({ action }) => action),
    ['counter add', 'counter add', 'counter add'],
  );
});

test('a Paxos operation with an unknown outcome returns an id that /operations/resolve accepts', async (t) => {
  const lost = new MemDbError('timeout', 'no answer', { outcome: 'unknown', operationId: 'AAAB' });
  const resolved: string[] = [];
  const app = managerApp({
    counter: () => ({ add: () => Promise.reject(lost) }),
    compareAndSet: () => Promise.reject(lost),
    resolve: async (operationId: string) => {
      resolved.push(operationId);
      if (operationId !== 'AAAB') throw new MemDbError('bad-request', 'no such id', { outcome: 'not-applied' });
      return 'not-applied';
    },
  });
  for (const [path, body] of [
    ['/counters/c/add', { amount: '1', consistency: 'serial' }],
    ['/keys/k/cas', { expected: null, next: null }],
  ] as const) {
    const problem = (await (await app.call('POST', path, body)).json()) as Record<string, string>;
    t.deepEqual([problem.outcome, problem.operationId], ['unknown', 'AAAB']);
  }
  const reported = await app.call('POST', '/operations/resolve', { operationId: 'AAAB' });
  t.deepEqual(await reported.json(), { operationId: 'AAAB', settlement: 'not-applied' });
  t.is((await app.call('POST', '/operations/resolve', { operationId: 'x' })).status, 400);
  t.is((await app.call('POST', '/operations/resolve', {})).status, 400);
  t.deepEqual(resolved, ['AAAB', 'x']);
});

test('/conflicts merges the lists of all responding nodes and reports from what time on the result is complete', async (t) => {
  const version = { stamp: { counter: 1, node: 1 }, value: Buffer.from('v'), valueBytes: 1 };
  const conflict = (atMs: number): object => ({ atMs, key: Buffer.from('k'), winner: version, loser: version });
  const lists: Record<number, object> = {
    1: { sinceMs: 100, conflicts: [conflict(900), conflict(150)] },
    3: { sinceMs: 400, conflicts: [conflict(700)] },
  };
  const conflicts = async (node: number): Promise<object> => {
    if (lists[node] === undefined) throw new MemDbError('timeout', 'it is slow', { outcome: 'not-applied' });
    return lists[node];
  };
  const ask = async (): Promise<Record<string, unknown>> =>
    (await (await managerApp({ admin: { conflicts } }).call('GET', '/conflicts')).json()) as Record<string, unknown>;
  const { sinceMs, toldBy, conflicts: found } = await ask();
  t.deepEqual([sinceMs, toldBy], [400, [1, 3]]);
  t.deepEqual(
    (found as { atMs: number; seenBy: number }[]).map(({ atMs, seenBy }) => [atMs, seenBy]),
    [
      [900, 1],
      [700, 3],
      [150, 1],
    ],
  );
  // One binary key, one text key.
  const bytes = { ...conflict(950), key: Uint8Array.of(255, 0) };
  lists[3] = { sinceMs: 400, conflicts: [bytes, conflict(700)] };
  t.deepEqual(
    ((await ask()).conflicts as { keyBase64?: string }[]).map(({ keyBase64 }) => keyBase64),
    ['/wA=', undefined, undefined, undefined],
  );
  for (const node of [1, 3]) delete lists[node];
  t.deepEqual(await ask(), { total: 0, sinceMs: null, toldBy: [], conflicts: [] });
});

test('an admin action runs once per idempotency key, and the key is refused for other requests', async (t) => {
  const { client, asked } = recordingClient();
  const app = managerApp(client);
  const key = { 'Idempotency-Key': 'once' };
  const first = await (await app.call('POST', '/nodes/3/remove', undefined, key)).text();
  t.is(await (await app.call('POST', '/nodes/3/remove', undefined, key)).text(), first);
  t.is(asked.length, 1);
  const other = await app.call('POST', '/nodes/2/remove', undefined, key);
  t.deepEqual([other.status, ((await other.json()) as { code: string }).code], [422, 'idempotency-key-reused']);
  const stored: string[] = [];
  const set = async (_key: Uint8Array, value: Uint8Array): Promise<void> => void stored.push(`${value}`);
  const values = managerApp({ set });
  const put = async (value: string): Promise<number> => (await values.call('PUT', '/keys/k', { value }, key)).status;
  t.deepEqual([await put('a'), await put('a'), await put('b')], [200, 200, 422], 'with another body it is another one');
  t.is(stored.length, 1);
  app.nowMs += 600_001;
  await app.call('POST', '/nodes/3/remove', undefined, key);
  t.is(asked.length, 2, 'ten minutes later it is another request');
  t.is((await app.call('POST', '/topology/abort', undefined, { 'Idempotency-Key': 'x'.repeat(129) })).status, 400);
});

test('a retried admin action gets its cached response even if its node has left, but reruns after a retryable error', async (t) => {
  const { client, asked } = recordingClient();
  const app = managerApp(client);
  const key = { 'Idempotency-Key': 'once' };
  for (const [method, path] of [
    ['DELETE', '/nodes/3'],
    ['POST', '/nodes/2/remove'],
  ] as const) {
    const header = { 'Idempotency-Key': path };
    const first = await (await app.call(method, path, undefined, header)).text();
    Object.assign(app.context.watcher, { node: () => undefined });
    const repeat = await app.call(method, path, undefined, header);
    t.deepEqual([repeat.status, await repeat.text()], [200, first]);
    t.is((await app.call(method, path)).status, 404);
    Object.assign(app.context.watcher, { node: (name: string) => app.context.watcher.nodes[Number(name) - 1] });
  }
  t.is(asked.length, 2);

  const failures = [new MemDbError('unavailable', 'no quorum', { outcome: 'not-applied', retryable: true })];
  const set = async (): Promise<void> => {
    const failure = failures.pop();
    if (failure !== undefined) throw failure;
  };
  const values = managerApp({ set });
  const put = async (): Promise<number> => (await values.call('PUT', '/keys/k', { value: 'a' }, key)).status;
  t.deepEqual([await put(), await put()], [503, 200]);
});

test('a failed compare-and-set returns the current value, in base64 if binary, truncated if long', async (t) => {
  let held: Uint8Array | undefined = Uint8Array.of(255, 255);
  const stamp = { counter: 1, node: 1 };
  const app = managerApp({ compareAndSet: async () => ({ applied: false, actual: 'text', actualBytes: held, stamp }) });
  const actual = async (): Promise<object> => {
    const response = await app.call('POST', '/keys/k/cas', { expected: null, next: null });
    return ((await response.json()) as { actual: object }).actual;
  };
  t.deepEqual(await actual(), { valueBase64: '//8=', bytes: 2 });
  held = new Uint8Array(2 ** 20).fill(97);
  t.deepEqual(await actual(), { value: 'a'.repeat(2 ** 16), bytes: 2 ** 20, cut: true });
  held = undefined;
  t.is(await actual(), null as unknown as object);
});

test('failed logins are rate-limited for a while, and logins are audited', async (t) => {
  const app = managerApp({});
  const login = async (adminKey: string): Promise<Response> => await app.call('POST', '/login', { adminKey });
  for (let attempt = 0; attempt < 5; attempt++) t.is((await login('wrong')).status, 401);
  const limited = await login(app.adminKey);
  t.deepEqual([limited.status, limited.headers.get('retry-after')], [429, '6']);
  app.nowMs += 6000;
  const response = await login(`ops:${app.adminKey}`);
  t.is(response.status, 200);
  const { token } = (await response.json()) as { token: string };
  t.is((await app.call('GET', '/nodes', undefined, { Authorization: `Bearer ${token}` })).status, 200);
  app.nowMs += 60_001;
  t.is((await app.call('GET', '/nodes', undefined, { Authorization: `Bearer ${token}` })).status, 401);
  t.deepEqual(
    app.audit.map(({ actor, outcome }) => [actor, outcome]),
    [...Array.from({ length: 5 }, () => ['somebody', 'wrong-key']), ['ops', 'done']],
  );
  t.false(JSON.stringify(app.audit).includes(app.adminKey));
  const reported = app.context.events.recent.map(({ severity, message }) => `${severity}: ${message}`);
  t.is(reported[0], 'warning: A login was refused: the key was wrong.');
  t.is(reported.at(-1), 'info: ops logged in.');
});

test('a rebalance is previewed and requested', async (t) => {
  const asked: object[] = [];
  const note = async (change: object): Promise<object> => ({ copies: asked.push(change), nodes: [] });
  const topology = async (): Promise<object> => ({ settings: [] });
  const app = managerApp({ admin: { topology, change: note, preview: note } });
  const statuses = async (): Promise<number[]> => [
    (await app.call('GET', '/topology/preview?kind=rebalance')).status,
    (await app.call('POST', '/topology/rebalance')).status,
  ];
  t.deepEqual([await statuses(), asked], [[200, 200], new Array(2).fill({ kind: 'rebalance' })]);
});
