import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { startDev, stopDev } from './dev-process.js';
import { type Document, ManagerApi } from './manager-api.js';
import { isAlive, runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';

interface NodeDocument {
  readonly number: number;
  readonly state: string;
  readonly reason?: string;
  readonly sinceMs: number;
  readonly pid?: number;
}

test.serial('the manager lists a killed node as dead with time and cause, until it restarts', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const api = ManagerApi.of(dev.cluster());
  const all = (state: string) => (nodes: NodeDocument[]) => nodes.every((node) => node.state === state);
  await api.until<{ nodes: NodeDocument[] }>('/nodes', ({ nodes }) => nodes.length === 3 && all('up')(nodes));
  const place = dev.cluster().nodes.findIndex(({ number }) => number === 3);
  const pid = dev.cluster().nodes[place]?.pid ?? 0;

  const killed = await api.call('POST', '/nodes/3/kill', undefined, { 'Idempotency-Key': 'once' });
  t.is(killed.status, 200);
  await dev.program.printed(/died \(SIGKILL\)/);
  t.false(isAlive(pid));
  t.deepEqual(killed.body.noticedBy, [1, 2]);
  t.true(killed.body.endedAfterMs <= killed.body.noticedAfterMs);

  const dead = await api.until<NodeDocument>('/nodes/3', ({ state }) => state === 'dead');
  t.regex(dead.reason ?? '', /Nodes 1 and 2 do not hear from it/);
  t.true(dead.sinceMs >= killed.body.requestedAtMs);
  t.true(dead.sinceMs - killed.body.requestedAtMs < 5000, 'within five seconds');
  const cluster = await api.until('/cluster', ({ health }) => health === 'degraded');
  t.is(cluster.nodes.up, 2);

  const node = startMemDb(t, ['dev', 'start', String(place + 1)], { directory });
  await node.printed(/serves again/);
  const back = await api.until<NodeDocument>('/nodes/3', ({ state }) => state === 'up');
  t.not(back.pid, pid);
  t.deepEqual((await api.call('POST', '/nodes/3/kill', undefined, { 'Idempotency-Key': 'once' })).body, killed.body);
  t.true(isAlive(back.pid ?? 0), 'a repeat with the same key kills nobody');
  const { events } = (await api.call('GET', '/events')).body;
  const kinds = events.map(({ kind }: { kind: string }) => kind);
  for (const kind of ['action', 'node-dead']) t.true(kinds.includes(kind), kind);
  t.true(kinds.includes('node-restarted') || kinds.includes('node-up'));
  t.is(await stopDev(dev), 0);
});

test.serial('the manager works while any node is up, requires a login, and shows the replicas of a key', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const { adminUrl, clientUrl } = dev.cluster();
  const nobody = new ManagerApi(dev.cluster().manager?.url ?? '', '');
  for (const path of ['/nodes', '/cluster', '/ring', '/keys/k', '/nothing']) {
    const refused = await nobody.call('GET', path);
    t.deepEqual([refused.status, refused.body.code], [401, 'not-authenticated'], path);
    t.is(refused.contentType, 'application/problem+json');
  }
  t.is((await nobody.call('POST', '/login', { adminKey: clientUrl })).status, 401);
  const login = await nobody.call('POST', '/login', { adminKey: adminUrl });
  t.is(login.status, 200);
  const api = new ManagerApi(nobody.url, login.body.token);
  await api.until('/cluster', ({ health }) => health === 'ok');

  t.is((await api.call('PUT', '/keys/a%2Fb', { value: 'v1' })).status, 200);
  t.is((await runMemDb(t, ['get', 'a/b'], { directory })).stdout.toString(), 'v1');
  const explained = (await api.call('GET', '/keys/a%2Fb')).body;
  t.deepEqual([explained.value, explained.agreed, explained.replicas.length], ['v1', true, 3]);
  t.regex(explained.why, /every replica that answered \(3\) holds it/);

  await checkCasAndCounters(t, api, directory);

  for (const number of [1, 2]) t.is((await api.call('POST', `/nodes/${number}/kill?graceful=true`)).status, 200);
  const cluster = await api.until('/cluster', ({ health }) => health === 'critical');
  t.deepEqual([cluster.nodes.up, cluster.unavailable], [1, 256]);
  const lonely = (await api.call('GET', '/keys/a%2Fb')).body;
  t.deepEqual(lonely.replicas.map(({ holds }: { holds: string }) => holds).sort(), [
    'newest',
    'no-answer',
    'no-answer',
  ]);
  const failed = await api.call('PUT', '/keys/a%2Fb', { value: 'v2' });
  t.deepEqual([failed.status, failed.body.code, failed.body.outcome], [503, 'unavailable', 'not-applied']);

  t.is((await api.call('POST', '/nodes/9/kill')).body.code, 'no-such-node');
  t.is((await api.call('PUT', '/keys/k', { value: 'a', valueBase64: 'YQ==' })).body.code, 'bad-request');
  t.is((await api.call('POST', '/login', { adminKey: 'x'.repeat(20_000) })).body.code, 'body-too-large');
  const limited: number[] = [];
  for (let attempt = 0; attempt < 8; attempt++) {
    limited.push((await nobody.call('POST', '/login', { adminKey: 'wrong' })).status);
  }
  t.is(limited.at(-1), 429);
  t.is(await stopDev(dev), 0);
});

test.serial('the manager lists conflicts, and previews and runs reconfigurations', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const api = ManagerApi.of(dev.cluster());
  await api.until('/cluster', ({ health }) => health === 'ok');
  // Two clients that connected before the key existed, so their writes conflict.
  const url = dev.cluster().clientUrl;
  const [first, second] = [await connect(url), await connect(url)];
  await first.set('k', 'first');
  await second.set('k', 'second');
  await Promise.all([first.close(), second.close()]);
  const { conflicts, sinceMs, toldBy } = (await api.call('GET', '/conflicts')).body;
  t.true(sinceMs > 0 && sinceMs < conflicts[0].atMs, 'as far back as the nodes run');
  t.deepEqual(toldBy, [1, 2, 3]);
  t.is(conflicts.length, 1);
  t.deepEqual([conflicts[0].key, conflicts[0].winner.value, conflicts[0].loser.value], ['k', 'second', 'first']);
  const listed = JSON.parse((await runMemDb(t, ['conflicts', '--json'], { directory })).stdout.toString());
  t.is(listed.conflicts[0].loser.value, 'first');
  const explained = (await runMemDb(t, ['explain', 'k'], { directory })).stdout.toString();
  t.is(explained.match(/newest: .*second/g)?.length, 3);
  t.regex(explained, /every replica that answered \(3\) holds it/);

  const preview = (await api.call('GET', '/topology/preview?kind=leave&node=3')).body;
  t.deepEqual([preview.replicas, preview.withoutQuorum.count], [2, 0]);
  t.is((await api.call('GET', '/topology/preview?kind=leave')).body.code, 'bad-request');
  t.is((await api.call('POST', '/topology/abort')).body.code, 'bad-request', 'nothing is pending');
  t.is((await api.call('POST', '/nodes/3/leave')).status, 200);
  const cluster = await api.until('/cluster', ({ nodes, pending }) => nodes.total === 2 && pending === null);
  t.is(cluster.health, 'degraded');
  t.deepEqual(cluster.reasons, [
    'Each key has 2 of the 3 replicas that it had: start another node, or settle for 2 replicas.',
  ]);
  t.is((await runMemDb(t, ['get', 'k'], { directory })).stdout.toString(), 'second');
  t.is(await stopDev(dev), 0);
});

test.serial(
  'the live feed of a real manager reports events, resumes after a cursor, and refuses a viewer without a token',
  async (t) => {
    const directory = temporaryDirectory(t);
    const dev = await startDev(t, directory);
    const api = ManagerApi.of(dev.cluster());
    await t.throwsAsync(new ManagerApi(api.url, 'wrong').watch(), { message: /401/ });
    const feed = await api.watch();
    t.teardown(() => feed.close());
    const hello = await feed.next(({ type }) => type === 'hello');
    await feed.next(({ type, nodes }) => type === 'state' && nodes.length === 3);
    await api.call('DELETE', '/keys/unknown');
    const reported = await feed.next(({ type }) => type === 'event');
    t.regex(reported.event.message, /deleted a key/);
    const later = await api.watch(hello.cursor);
    t.teardown(() => later.close());
    const resumed = await later.next(({ type }) => type === 'hello');
    t.true(resumed.complete);
    t.deepEqual(resumed.events.at(-1), reported.event);
    const lost = await api.watch('another-run-1');
    t.teardown(() => lost.close());
    t.false((await lost.next(({ type }) => type === 'hello')).complete);
    t.is(await stopDev(dev), 0);
  },
);

test.serial(
  'two managers of one cluster accept the same token, run an action once each, and both observe its result',
  async (t) => {
    const directory = temporaryDirectory(t);
    const dev = await startDev(t, directory);
    const { nodes, adminUrl, manager } = dev.cluster();
    const seeds = nodes.map(({ address }) => address).join(',');
    const place = ['--listen', `127.0.0.1:${dev.port + 402}`, '--set', 'auth.keys_file=.memdb/keys.toml'];
    const other = startMemDb(t, ['manager', '--seeds', seeds, ...place], { directory });
    const { url } = await other.logged('listening');
    const login = await new ManagerApi(manager?.url ?? '', '').call('POST', '/login', { adminKey: adminUrl });
    const [first, second] = [manager?.url ?? '', String(url)].map((at) => new ManagerApi(at, login.body.token));
    if (first === undefined || second === undefined) throw new Error('two managers');
    const feeds: Awaited<ReturnType<ManagerApi['watch']>>[] = [];
    for (const api of [first, second]) {
      await api.until('/cluster', ({ health, nodes }) => health === 'ok' && nodes.up === 3);
      const feed = await api.watch();
      t.teardown(() => feed.close());
      feeds.push(feed);
    }
    const bothTell = async (node: number, ...kinds: string[]): Promise<void> => {
      for (const feed of feeds)
        await feed.next(({ type, event }) => type === 'event' && event.node === node && kinds.includes(event.kind));
    };
    const once = { 'Idempotency-Key': 'once' };
    const killed = await second.call('POST', '/nodes/3/kill', undefined, once);
    t.deepEqual([killed.status, killed.body.graceful, killed.body.noticedBy], [200, false, [1, 2]]);
    await dev.program.printed(/died \(SIGKILL\)/);
    await bothTell(3, 'node-dead');
    const audited = (await other.logged('audit')) as Record<string, unknown>;
    t.like(audited, { actor: login.body.name, from: '127.0.0.1', action: 'kill', node: 3, outcome: 'done' });

    const at = nodes.findIndex(({ number }) => number === 3) + 1;
    await startMemDb(t, ['dev', 'start', String(at)], { directory }).printed(/serves again/);
    await bothTell(3, 'node-up', 'node-restarted');
    t.deepEqual((await second.call('POST', '/nodes/3/kill', undefined, once)).body, killed.body);
    t.is((await second.call('GET', '/nodes/3')).body.state, 'up', 'the repeat killed nobody');

    // Idempotency keys are per manager, so this is a new action: it drains node 2, which then exits.
    const drained = await first.call('POST', '/nodes/2/kill?graceful=true', undefined, once);
    t.deepEqual([drained.status, drained.body.graceful], [200, true]);
    t.true(drained.body.endedAfterMs !== null && drained.body.noticedBy.length > 0);
    await dev.program.printed(/died \(exit code 0\)/);
    await bothTell(2, 'node-dead');
    const log = readFileSync(join(directory, '.memdb/manager.log'), 'utf8');
    t.regex(log, /"event":"audit".*"action":"graceful kill".*"outcome":"done".*"node":2/);
    other.signal('SIGTERM');
    t.is((await other.ended).code, 0);
    t.is((await first.call('GET', '/cluster')).body.nodes.up, 2, 'one manager less changes nothing');
    t.is(await stopDev(dev), 0);
  },
);

test.serial('the OpenAPI document describes every path, and probes and metrics need no token', async (t) => {
  const directory = temporaryDirectory(t);
  const dev = await startDev(t, directory);
  const url = dev.cluster().manager?.url ?? '';
  const document = (await (await fetch(`${url}/openapi.json`)).json()) as Document;
  t.is(document.openapi, '3.1.0');
  for (const path of ['/login', '/cluster', '/nodes', '/nodes/{id}', '/nodes/{id}/kill', '/ring', '/keys/{key}']) {
    t.truthy(document.paths[`/api/v1${path}`], path);
  }
  t.is((await fetch(`${url}/livez`)).status, 200);
  await ManagerApi.of(dev.cluster()).until('/cluster', ({ health }) => health === 'ok');
  t.is((await fetch(`${url}/readyz`)).status, 200);
  t.regex(await (await fetch(`${url}/metrics`)).text(), /memdb_manager_nodes_serving 3/);
  const page = await fetch(url);
  t.is(page.headers.get('access-control-allow-origin'), null);
  t.regex(page.headers.get('content-security-policy') ?? '', /default-src 'none'/);
  t.is(await stopDev(dev), 0);
});

/** Checks compare-and-set and counters over REST, and the explanation of a serial key. */
async function checkCasAndCounters(t: ExecutionContext, api: ManagerApi, directory: string): Promise<void> {
  const first = await api.call('POST', '/keys/lock/cas', { expected: null, next: { value: 'mine' } });
  t.deepEqual([first.status, first.body.applied, first.body.actual], [200, true, null]);
  const second = await api.call('POST', '/keys/lock/cas', { expected: { value: 'free' }, next: null });
  t.deepEqual([second.status, second.body.applied, second.body.actual.value], [200, false, 'mine']);
  t.is((await api.call('POST', '/keys/lock/cas', { expected: {}, next: null })).body.code, 'bad-request');
  const decided = (await api.call('GET', '/keys/lock')).body;
  t.deepEqual([decided.value, decided.isSerial, decided.agreed], ['mine', true, true]);
  t.regex(
    decided.why,
    /decided: this is a serial key, and ballot \d+ of node \d .* accepted by [23] of the 3 replicas/,
  );
  for (const { consensus } of decided.replicas) {
    t.true(consensus.isVote);
    t.true(consensus.accepted.counter > 0 && consensus.promised.counter >= consensus.accepted.counter);
  }
  const reported = (await runMemDb(t, ['explain', 'lock'], { directory })).stdout.toString();
  t.is(reported.match(/accepted ballot \d+\/\d\/\d, promised \d+\/\d\/\d/g)?.length, 3);

  const piped = Buffer.from('get lock\ncounter get hits\nget nothing\nnodes\n');
  const shell = await runMemDb(t, ['shell'], { directory, input: piped });
  t.is(shell.code, 3);
  t.regex(shell.stdout.toString(), /^mine\n0\n.*127\.0\.0\.1/s);
  t.is((await api.call('GET', '/counters/hits')).body.value, '0');
  const added = await api.call('POST', '/counters/hits/add', { amount: '-5' }, { 'Idempotency-Key': 'hits' });
  t.deepEqual([added.status, added.body], [200, { name: 'hits', added: '-5', value: '-5' }]);
  await api.call('POST', '/counters/hits/add', { amount: '-5' }, { 'Idempotency-Key': 'hits' });
  t.is((await api.call('GET', '/counters/hits')).body.value, '-5', 'a repeat adds nothing');
  const serial = { amount: '7', consistency: 'serial' };
  const ticket = await api.call('POST', '/counters/tickets/add', serial, { 'Idempotency-Key': 'ticket' });
  t.deepEqual([ticket.status, ticket.body], [200, { name: 'tickets', added: '7', value: '7' }]);
  await api.call('POST', '/counters/tickets/add', serial, { 'Idempotency-Key': 'ticket' });
  t.is((await api.call('POST', '/counters/tickets/add', serial)).body.value, '14', 'the repeat added nothing');
  t.is((await api.call('GET', '/counters/tickets?consistency=serial')).body.value, '14');
  const overflow = await api.call('POST', '/counters/hits/add', { amount: '9999999999999999999' });
  t.deepEqual([overflow.status, overflow.body.code, overflow.body.outcome], [409, 'counter-overflow', 'not-applied']);
}
