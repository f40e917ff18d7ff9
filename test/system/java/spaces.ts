import { join } from 'node:path';
import { connect, keyOf, prefixOf, queue, table } from '@memdb/client';
import type { ExecutionContext } from 'ava';
import type { DevCluster } from '../e2e/dev-process.js';
import { freePorts } from '../e2e/free-ports.js';
import { repository, startServer } from '../e2e/memdb-process.js';
import { type Built, compile, junit, run, SHORT_RUN } from './jdk.js';

type Row = { kind: string; n: number };
const ROWS = table<Row, Row, { byKind: ['kind', 'n'] }>('row', undefined, { byKind: ['kind', 'n'] });
const KIND = 'ü\n';
const DESK = join(repository, 'examples/help-desk');
const TENANTS = ['acme', 'initech', 'say"hi"'];

/** Runs SpaceTest.java and WorkerTest.java. Cursors, tokens and jobs pass to them and back. */
export async function testSpaces(t: ExecutionContext, built: Built, url: string): Promise<void> {
  await using db = await connect(url, { keyPrefix: 'java:' });
  const space = db.space(keyOf('shared', 1));
  for (const n of [1, 2, 3]) await space.table(ROWS).set(n, { kind: KIND, n });
  await space.enqueue(queue('to-java'), { from: 'TypeScript' }, { key: 7 });
  const pagesAfter = (cursors: readonly string[]) => [
    space.range({ prefix: prefixOf('row'), limit: 1, cursor: cursors[0] }),
    space.table(ROWS).by('byKind', KIND).range({ limit: 1, cursor: cursors[1] }),
  ];
  const [range, query] = pagesAfter([]);
  await Promise.all([range.next(), query.next()]);
  const properties = {
    'cluster.url': url,
    'space.range': `${range.cursor}`,
    'space.query': `${query.cursor}`,
    'space.changes': `${(await space.changes().next()).value?.token}`,
    'space.watch': `${(await space.watch({ from: 'now' }).next()).value?.token}`,
  };
  const classes = ['SpaceTest', 'WorkerTest'].map((name) => `--select-class=memdb.client.${name}`);
  t.true((await junit(built, classes, properties)) > 15);

  const given = `${await db.get('shared')}`.split(' ');
  for (const page of pagesAfter(given)) t.is((await page.next()).value?.key, keyOf('row', 3));
  await space.set('later', '1');
  t.like((await space.changes({ since: given[2] }).next()).value, { puts: [{ key: 'later' }] });
  t.like((await space.watch({ from: given[3] }).next()).value, { kind: 'put', key: 'later' });
  const job = await new Promise((resolve) => db.work(queue('to-typescript'), ({ data, key }) => resolve([data, key])));
  t.deepEqual(job, [{ from: 'Java' }, '7']);
}

/** The help desk takes transfers, a Java worker pays them, a node is killed meanwhile, and a Java report agrees with the desk. */
export async function testBooks(t: ExecutionContext, { jar }: Built, dev: DevCluster, url: string): Promise<void> {
  const port = await freePorts(t, 1);
  const environment = { MEMDB_URL: url, PORT: `${port}` };
  const web = startServer(t, [process.execPath, join(DESK, 'help-desk.ts'), 'web'], { environment });
  await compile(['-Xlint:all', '-Werror', '-cp', jar, '-d', dev.directory, join(DESK, 'Books.java')]);
  const books = [...SHORT_RUN, '-cp', `${jar}:${dev.directory}`, 'Books'];
  const worker = startServer(t, ['java', ...books, 'work'], { environment });
  await Promise.all([web.printed(/^ready/), worker.printed(/^ready/)]);
  const ask = async (method: string, path: string, body?: object): Promise<Record<string, number>> => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, {
      method,
      body: body ? JSON.stringify(body) : null,
    });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return JSON.parse(await response.text());
  };

  const credits = new Map(TENANTS.map((tenant) => [tenant, 100]));
  for (const tenant of TENANTS) await ask('PUT', tenant);
  await ask('PUT', 'acme/tickets/7', { title: 'The printer', status: 'open' });
  const transfer = async (from: string, step: number): Promise<void> => {
    const [to, amount] = [TENANTS[step % 4] ?? 'nobody', 1 + TENANTS.indexOf(from)];
    await ask('PUT', `${from}/transfers/${step}`, { to, amount });
    if (to === 'nobody') return;
    credits.set(from, Number(credits.get(from)) - amount);
    credits.set(to, Number(credits.get(to)) + amount);
  };
  for (let step = 0; step < 24; step++) {
    await Promise.all(TENANTS.map((from) => transfer(from, step)));
    if (step === 12) process.kill(Number(dev.cluster().nodes[0].pid), 'SIGKILL');
  }

  const db = await dev.connect();
  for (const tenant of TENANTS)
    for await (const _ of db.space(keyOf('tenant', tenant)).changes({ live: true }))
      if ((await ask('GET', tenant)).pendingTransfers === 0) break;
  let expected = '';
  for (const tenant of TENANTS) {
    const { credit, openTickets } = await ask('GET', tenant);
    t.is(credit, Number(credits.get(tenant)));
    expected += `${keyOf(tenant)}: credit ${credit}, open tickets ${openTickets}, pending transfers 0\n`;
  }
  t.is(await run('java', [...books, 'report'], environment), expected);
}
