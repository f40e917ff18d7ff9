import { keyOf, queue, table } from '@memdb/client';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { DATA_TOKEN, managerApp } from '../harness/support/manager-app.js';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

function managerOf({ db }: BackupStage) {
  const app = managerApp(db);
  const ask = async (request: string, body?: unknown, headers: Record<string, string> = {}) => {
    const [method, path] = request.split(' ');
    const sent = typeof body === 'string' || body === undefined ? body : JSON.stringify(body);
    const response = await app.ask(method, path, sent, { 'Content-Type': 'application/json', ...headers });
    const text = await response.text();
    return { status: response.status, text, json: () => JSON.parse(text), etag: response.headers.get('ETag') ?? '' };
  };
  /** Texts stand for their bytes, unless they are a cursor or a time. */
  const call = async (method: string, fields: Record<string, unknown>) => {
    const encode = (name: string, value: unknown) =>
      typeof value === 'string' && !/cursor|ttl/.test(name) ? base64(value) : value;
    return (await ask(`POST /memdb.v1.KeyValue/${method}`, JSON.stringify(fields, encode))).json();
  };
  return { app, ask, call };
}

staged('the routes for keys work in a space, and leave the main store alone', {}, async (t, stage) => {
  const [{ app, ask }, { db }] = [managerOf(stage), stage];
  const acme = db.space('t/acme');
  t.like(await ask('PUT /v1/kv/plan?space=t/acme&ttl=1h', 'pro'), { status: 204 });
  const { text, etag } = await ask('GET /v1/kv/plan?space=t/acme');
  t.is(text, 'pro');
  t.like(await ask('PUT /v1/kv/plan?space=t/acme', 'max', { 'If-Match': etag }), { status: 204 });
  t.like(await ask('PUT /v1/kv/plan?space=t/acme', 'old', { 'If-Match': etag }), { status: 412 });
  t.like(await ask('POST /v1/kv/seats/add?space=t/acme', { amount: 5 }), { text: '5' });
  const operations = [
    { do: 'set', key: 'owner', value: 'Ada' },
    { do: 'get', key: 'plan' },
  ];
  t.is((await ask('POST /v1/batch?space=t/acme', { operations })).json().results[1].value, 'max');
  t.deepEqual((await ask('GET /v1/kv?space=t/acme')).json().keys, ['owner', 'plan', 'seats']);
  const page = (await ask('GET /v1/range?space=t/acme&limit=2')).json();
  t.deepEqual((await ask(`GET /v1/range?space=t/acme&cursor=${page.cursor}`)).json().rows, [
    { key: 'seats', value: '5' },
  ]);
  t.like(await ask('DELETE /v1/kv/owner?space=t/acme'), { status: 204 });
  t.like(await ask(`GET /v1/kv/cGxhbg?space=${Buffer.from('t/acme').toString('base64url')}&encoding=base64url`), {
    text: 'max',
  });
  t.deepEqual([await Array.fromAsync(acme.keys()), await Array.fromAsync(db.keys())], [['plan', 'seats'], ['t/acme']]);

  const events = (await app.ask('GET', '/v1/watch?space=t/acme&key=plan')).body ?? [];
  let watched = '';
  for await (const chunk of events) {
    watched += Buffer.from(chunk);
    if (watched.includes('event: synced')) break;
  }
  t.deepEqual(watched.match(/"value":"\w+"/g), ['"value":"max"']);

  for (const request of ['GET /v1/kv/t/acme', 'DELETE /v1/kv/t/acme'])
    t.is((await ask(request)).json().code, 'wrong-type');
  for (const request of ['GET /v1/kv/plan?space=', 'GET /v1/quorum/plan?space=a', 'GET /v1/counters/c?space=a'])
    t.like(await ask(request), { status: 400 }, request);
});

staged('Redis commands and transactions over HTTP run in a space, and reach no database', {}, async (t, stage) => {
  const [{ ask }, { db }] = [managerOf(stage), stage];
  await db.atomic().set('kept', 'v');
  t.deepEqual((await ask('POST /?space=acme', ['MSET', 'from', 10, 'to', 0])).json(), { result: 'OK' });
  const transfer = [
    ['INCRBY', 'from', -5],
    ['INCRBY', 'to', 5],
  ];
  t.deepEqual((await ask('POST /multi-exec?space=acme', transfer)).json(), [{ result: 5 }, { result: 5 }]);
  const pipeline = [['HSET', 'h', 'f', 'v'], ['GET', 'h'], ['BLPOP', 'l', 1], ['FLUSHALL'], ['DBSIZE'], ['KEYS', 'k*']];
  const replies = (await ask('POST /pipeline?space=acme', pipeline)).json();
  t.deepEqual(
    replies.map(({ result, error }: { result: unknown; error?: string }) => result ?? error?.split(' ')[0]),
    [1, 'WRONGTYPE', 'ERR', 'ERR', 3, []],
  );
  t.like(
    await ask('POST /multi-exec?space=acme', [
      ['SET', 'from', 0],
      ['PUBLISH', 'c', 'm'],
    ]),
    { status: 400 },
  );
  t.like(await ask('POST /16?space=acme', ['SET', 'a', 1]), { status: 400 });
  t.deepEqual([await db.space('acme').get('from'), await Array.fromAsync(db.atomic().keys())], ['5', ['kept']]);
});

staged('spaces are listed, sized, expired and dropped over HTTP', {}, async (t, stage) => {
  const [{ ask }, { db }] = [managerOf(stage), stage];
  for (const name of ['t/a', 't/b', 'u']) await db.space(name).set('plan', 'pro');
  await db.set('t/plain', 'v');
  t.deepEqual((await ask('GET /v1/spaces?prefix=t/')).json(), {
    spaces: ['t/a', 't/b'],
    spacesBase64url: [],
    cursor: null,
  });
  t.like(await ask('POST /v1/spaces/t/a/expire', { ttl: '1h' }), { status: 204 });
  const [size, expiresAt] = [await db.space('t/a').size(), (await db.space('t/a').expiresAt())?.toISOString()];
  t.deepEqual((await ask('GET /v1/spaces/t/a')).json(), { ...size, jobs: 0, receipts: 0, expiresAt });
  t.like(await ask('POST /v1/spaces/t/a/expire'), { status: 400 });
  t.is((await db.space('t/a').expiresAt())?.toISOString(), expiresAt);
  await ask('POST /v1/spaces/t/a/expire', {});
  t.is(await db.space('t/a').expiresAt(), undefined);
  t.like(await ask('DELETE /v1/spaces/t/a', undefined, { 'If-Match': '*' }), { status: 400 });
  t.like(await ask('DELETE /v1/spaces/t/a'), { status: 204 });
  for (const request of ['DELETE /v1/spaces/t/a', 'GET /v1/spaces/t/a']) t.like(await ask(request), { status: 404 });
  t.is((await ask('DELETE /v1/spaces/t/plain')).json().code, 'wrong-type');
});

staged('gRPC calls work in a space and on it', {}, async (t, stage) => {
  const [{ call }, { db }, space] = [managerOf(stage), stage, 'acme'];
  await call('Set', { space, key: 'plan', value: 'pro' });
  await call('SetMany', { entries: [{ space, key: 'owner', value: 'Ada' }] });
  t.like(await call('Change', { space, key: 'plan', ifValue: 'pro', set: 'max' }), { applied: true });
  t.deepEqual(await call('Add', { space, key: 'seats' }), { sum: '1' });
  t.like(await call('Get', { space, key: 'plan' }), { value: base64('max') });
  t.like((await call('GetMany', { space, keys: ['owner'] })).results[0], { found: { value: base64('Ada') } });
  await call('Delete', { space, key: 'owner' });
  t.deepEqual(await call('Scan', { space }), { keys: ['plan', 'seats'].map(base64) });
  t.deepEqual(await call('Range', { space, start: 's' }), { rows: [{ key: base64('seats'), value: base64('1') }] });
  t.like(await call('Set', { space: '', key: 'plan' }), { code: 'invalid_argument' });
  t.deepEqual(await Array.fromAsync(db.keys()), [space]);

  t.deepEqual(await call('ListSpaces', {}), { names: [base64(space)] });
  t.deepEqual(await call('ExpireSpace', { name: space, ttl: '60s' }), { found: true });
  const { keys, expiresAt } = await call('GetSpace', { name: space });
  t.deepEqual([keys, new Date(expiresAt)], ['2', await db.space(space).expiresAt()]);
  t.deepEqual(
    [await call('DropSpace', { name: space }), await call('DropSpace', { name: space })],
    [{ found: true }, {}],
  );
});

staged('the changes of a space come as events that resume by their id', {}, async (t, stage) => {
  const [{ app, ask }, acme] = [managerOf(stage), stage.db.space('acme')];
  const batchesIn = (text: string) =>
    [...text.matchAll(/^event: changes\nid: (.*)\ndata: (.*)$/gm)].map(([, id, data]) => ({ id, ...JSON.parse(data) }));
  await acme.setMany([
    ['a', '1'],
    ['b', '1\n\ndata: x'],
  ]);
  const [first] = batchesIn((await ask('GET /v1/changes?space=acme&live=false')).text);
  t.like(first, {
    token: first.id,
    isWhole: true,
    cleared: [{ after: null, before: null }],
    puts: [{ key: 'a' }, { value: '1\n\ndata: x' }],
  });
  await acme.delete('a');
  let text = '';
  for await (const chunk of (await app.ask('GET', '/v1/changes?space=acme', undefined, { 'Last-Event-ID': first.id }))
    .body ?? []) {
    text += Buffer.from(chunk);
    if (batchesIn(text).length === 1) await acme.set('c', '1');
    if (batchesIn(text).length === 2) break;
  }
  t.like(batchesIn(text), [{ cleared: [{ after: null, before: 'b' }] }, { puts: [{ key: 'c' }] }]);
  for (const request of ['GET /v1/changes', 'GET /v1/changes?space=acme&since=now'])
    t.is((await ask(request)).status, 400);
});

staged('an index is built, queried, counted and listed over HTTP, with every digit', {}, async (t, stage) => {
  const [{ ask }, acme] = [managerOf(stage), stage.db.space('acme')];
  const rows = [
    '{"status":"open","n":9007199254740993}',
    ' {"status":"open","n":9007199254740992}',
    '{"status":"shut"}',
    'no JSON',
  ];
  await acme.setMany(rows.map((row, id) => [keyOf('ticket', id), row]));
  const index = '"table":"ticket","fields":["status","n"]';
  const page = await ask('POST /v1/indexes/query?space=acme', `{${index},"values":["open"],"limit":1}`);
  t.like(page.json(), { rows: [{ id: 1, key: keyOf('ticket', 1) }] });
  const next = await ask(
    'POST /v1/indexes/query?space=acme',
    `{${index},"values":["open"],"cursor":"${page.json().cursor}"}`,
  );
  t.is(next.text, `{"rows":[{"id":0,"key":"ticket#:#a0","value":${rows[0]}}],"cursor":null}`);
  t.is(
    (await ask('POST /v1/indexes/count?space=acme', `{${index},"values":["open"],"start":9007199254740993}`)).text,
    '{"count":1}',
  );
  await acme.table(table('ticket', undefined, { n: { unique: ['status'] } })).prepare();
  t.like(
    (await ask('GET /v1/indexes?space=acme')).json().indexes.find(({ unique }: { unique: boolean }) => !unique),
    { fields: ['status', 'n'], entries: 3, keysLeft: 0 },
  );
  t.like((await ask('PUT /v1/kv/ticket%23:x?space=acme', '{"status":"shut"}')).json(), {
    status: 409,
    code: 'duplicate',
  });
  for (const body of [
    '{"fields":["a"]}',
    '{"table":"t","fields":[]}',
    `{${index},"values":[{}]}`,
    `{${index},"cursor":"x"}`,
  ])
    t.is((await ask('POST /v1/indexes/query?space=acme', body)).status, 400, body);
});

staged(
  'a job is enqueued, taken, renewed, failed and finished over HTTP, each time with its writes',
  { nodes: 3 },
  async (t, stage) => {
    const [{ ask }, acme] = [managerOf(stage), stage.db.space('acme')];
    const post = (verb: string, body: unknown) => ask(`POST /v1/jobs/mails${verb}`, body);
    const pay = (amount: number) => [{ do: 'add', key: 'credit', amount, min: 0 }];
    t.like((await post('?space=acme', { data: 0, writes: pay(-1) })).json(), { code: 'out-of-bounds' });
    const waiting = post('/take', { attempts: 2, backoff: '0s', lease: '2s' });
    await stage.pause(5000);
    t.is(
      (
        await post(
          '?space=acme',
          '{"data":{"n":9007199254740993},"key":7,"writes":[{"do":"set","key":"k","value":[1.0]}]}',
        )
      ).status,
      204,
    );
    const taken = await waiting;
    t.regex(taken.text, /"space":"acme","key":"7","attempt":1,.*"data":\{"n":9007199254740993\}\}\]\}$/);
    const [{ lease, id }] = taken.json().jobs;
    for (let step = 0; step < 3; step++) {
      t.deepEqual((await post('/take', { wait: '1s' })).json(), { jobs: [] });
      t.is((await post('/renew', { lease })).status, 204);
    }
    t.truthy((await post('/fail', { lease, error: 'no' })).json().retryAt);
    const [second] = (await post('/take', undefined)).json().jobs;
    t.like(second, { id, attempt: 2 });
    for (const [verb, body] of [
      ['/renew', { lease }],
      ['/finish', { lease, writes: pay(1) }],
      ['/fail', { lease, error: 'no' }],
    ] as const)
      t.like((await post(verb, body)).json(), { status: 409, code: 'lease-lost' });
    t.is((await post('/finish', { lease: second.lease, writes: pay(5) })).status, 204);
    t.deepEqual([await acme.get('k'), await acme.get('credit'), (await acme.size()).jobs], ['[1.0]', '5', undefined]);
    for (const [verb, body] of [
      ['/renew', { lease: 'x' }],
      ['/take', { wait: 5 }],
      ['?space=acme', {}],
      ['', { data: 1 }],
    ] as const)
      t.is((await post(verb, body)).status, 400, verb);
  },
);

staged(
  'workers over HTTP share the jobs of all spaces, and one that has left gets none',
  { nodes: 3 },
  async (t, stage) => {
    const { app, ask } = managerOf(stage);
    const leaving = new AbortController();
    const headers = { Authorization: `Bearer ${DATA_TOKEN}` };
    const left = app.send(
      new Request('http://manager/v1/jobs/q/take', { method: 'POST', headers, signal: leaving.signal }),
    );
    await stage.pause(1000);
    leaving.abort();
    await left;
    await Promise.all(Array.from({ length: 30 }, (_, at) => stage.db.space(`t${at % 10}`).enqueue(queue('q'), at)));
    const seen: number[] = [];
    const work = async (): Promise<void> => {
      while (seen.length < 30)
        for (const { data, attempt } of (await ask('POST /v1/jobs/q/take', { most: 4, wait: '1s' })).json().jobs)
          seen.push(attempt === 1 ? data : -1);
    };
    await Promise.all([work(), work(), work()]);
    t.deepEqual(
      seen.sort((one, other) => one - other),
      [...Array(30).keys()],
    );
    for (const name of stage.cluster.names) stage.cluster.crash(name);
    t.is((await ask('POST /v1/jobs/q/take', { wait: '70s' })).status, 400);
    await ask('POST /v1/jobs/q/take', { wait: '60s' });
    t.is((await ask('POST /v1/jobs/q/take', { wait: '5s' })).status, 503);
  },
);
