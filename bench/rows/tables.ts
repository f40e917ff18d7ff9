import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { type Client, keyOf, queue, type Space, table } from '@memdb/client';
import { z } from 'zod';
import { type Context, type Part, partOfLoads } from '../context.js';
import { type Caller, inTurns, roundsOf } from '../generators/callers.js';
import { httpSenderOf } from '../generators/front-libraries.js';
import { withCluster } from '../peers/cluster-client.js';
import { startManager } from '../peers/fronts.js';
import { type PostgresPeer, withPostgres } from '../peers/postgres.js';
import { atLeast, atMost, rowOfCpu, rowOfRounds } from './row.js';

const [TENANTS, ROWS, PAGE, CALLERS] = [1000, 100, 20, 64];
/** More connections than this make PostgreSQL no faster on a few cores. */
const CONNECTIONS = 32;
const STATUSES = ['open', 'closed'] as const;

const Ticket = z.object({ title: z.string(), status: z.enum(STATUSES), email: z.string(), createdAt: z.int() });
const tickets = table('ticket', Ticket, { byStatus: ['status', 'createdAt'], email: { unique: ['email'] } });

const ticketOf = (id: number, status: number): z.infer<typeof Ticket> => ({
  title: `The printer on floor ${id} is out of paper again`,
  status: STATUSES[status % 2],
  email: `customer${id}@example.com`,
  createdAt: 1_800_000_000 + id,
});
const spaceOf = (db: Client, tenant: number): Space => db.space(`tenant:${tenant}`);

export const tables: Part = {
  ...partOfLoads(
    'rows with two indexes: pages and updates beside PostgreSQL, a page of a large space, and the calls of spaces through HTTP',
    {
      postgres: besidePostgres,
      large: inLargeSpace,
      http: throughHttp,
    },
  ),
  takesOther: false,
};

async function fillSpace(space: Space, rows: number): Promise<void> {
  for (let first = 0; first < rows; first += 500) {
    const ids = Array.from({ length: Math.min(500, rows - first) }, (_, at) => first + at);
    await space.setMany(ids.map((id) => [keyOf('ticket', id), JSON.stringify(ticketOf(id, id))] as const));
  }
  await space.table(tickets).prepare({ timeoutMs: 3_600_000 });
}

async function readPage(space: Space, end?: number): Promise<void> {
  const page = space.table(tickets).by('byStatus', 'open').range({ reverse: true, limit: PAGE, end });
  assert.equal((await Array.fromAsync(page)).length, PAGE);
}

/** Each call changes the status of a row, so the row moves in one index. */
function movesOf(tenants: number, store: (tenant: number, id: number, status: number) => Promise<unknown>) {
  const statuses = Uint8Array.from({ length: tenants * ROWS }, (_, at) => at % 2);
  return (): Promise<unknown> => {
    const at = randomInt(statuses.length);
    statuses[at] ^= 1;
    return store(Math.floor(at / ROWS), at % ROWS, statuses[at]);
  };
}

async function fillPostgres({ pool }: PostgresPeer, tenants: number): Promise<void> {
  const rows = Array.from({ length: ROWS }, (_, id) => ({ id, ...ticketOf(id, id) }));
  await pool.query(`
    CREATE TABLE tickets (tenant int, id int, title text, status text, email text, "createdAt" int, PRIMARY KEY (tenant, id), UNIQUE (tenant, email));
    CREATE INDEX ON tickets (tenant, status, "createdAt")`);
  await pool.query(
    `INSERT INTO tickets SELECT t, id, title, status, email, "createdAt"
     FROM generate_series(0, $1 - 1) t, json_populate_recordset(null::tickets, $2) ORDER BY t, id`,
    [tenants, JSON.stringify(rows)],
  );
  await pool.query('VACUUM ANALYZE tickets');
}

function besidePostgres(context: Context): Promise<void> {
  const tenants = Math.min(TENANTS, context.options.keys ?? TENANTS);
  return withPostgres(context.children, CONNECTIONS, (postgres) =>
    withCluster(context, 'tables', async (db, { pids }) => {
      await fillPostgres(postgres, tenants);
      await inTurns(tenants, (tenant) => fillSpace(spaceOf(db, tenant), ROWS), CALLERS);
      const compare = async (title: string, ours: Caller['call'], theirs: Caller['call']): Promise<void> => {
        const ofPostgres = {
          get pids() {
            return postgres.pids();
          },
          call: theirs,
        };
        const [memdb, peer] = await roundsOf(context, [{ pids, call: ours }, ofPostgres], CALLERS);
        context.rows.push(rowOfRounds(title, 'PostgreSQL', { memdb, peer }, atLeast(2)));
      };
      const prepared = (name: string, text: string, ...values: unknown[]) =>
        postgres.pool.query({ name, text, values });
      const page = `SELECT id, title, status, email, "createdAt" FROM tickets WHERE tenant = $1 AND status = $2 ORDER BY "createdAt" DESC LIMIT ${PAGE}`;
      await compare(
        `a page of ${PAGE} rows by an index`,
        () => readPage(spaceOf(db, randomInt(tenants))),
        async () => assert.equal((await prepared('page', page, randomInt(tenants), 'open')).rows.length, PAGE),
      );
      const update = 'UPDATE tickets SET status = $3 WHERE tenant = $1 AND id = $2';
      await compare(
        'a write that moves a row in one index',
        movesOf(tenants, (tenant, id, status) => spaceOf(db, tenant).table(tickets).set(id, ticketOf(id, status))),
        movesOf(tenants, (tenant, id, status) => prepared('update', update, tenant, id, STATUSES[status])),
      );
    }),
  );
}

function inLargeSpace(context: Context): Promise<void> {
  const sizes = [context.options.keys ?? 1_000_000, 1000];
  return withCluster(context, 'tables-large', async (db, { pids }) => {
    for (const rows of sizes) await fillSpace(spaceOf(db, rows), rows);
    const pagesOf = (rows: number): Caller => ({
      pids,
      call: () => readPage(spaceOf(db, rows), ticketOf(randomInt(2 * PAGE, rows), 0).createdAt),
    });
    const [memdb, peer] = await roundsOf(context, sizes.map(pagesOf), CALLERS);
    const title = `CPU time of a page anywhere among ${sizes[0].toLocaleString('en')} rows`;
    context.rows.push(rowOfCpu(title, 'among 1,000', { memdb, peer }, atMost(2)));
  });
}

/** Each call through the manager, beside the same one of the TypeScript client. */
function throughHttp(context: Context): Promise<void> {
  const tenants = Math.min(TENANTS, context.options.keys ?? TENANTS);
  return withCluster(context, 'tables-http', async (db, memdb) => {
    const { http, child } = await startManager(context.children, memdb);
    assert.ok(http && child);
    const send = httpSenderOf(http);
    const inSpace = (method: string, path: string, tenant: number, body: unknown): Promise<string> =>
      send(method, `${path}?space=tenant:${tenant}`, JSON.stringify(body));
    const compare = async (title: string, viaHttp: Caller['call'], viaClient: Caller['call']): Promise<void> => {
      const sides = [
        { pids: memdb.pids.concat(child.pid ?? []), call: viaHttp },
        { pids: memdb.pids, call: viaClient },
      ];
      const [ours, peer] = await roundsOf(context, sides, CALLERS);
      context.rows.push(rowOfRounds(`${title} through HTTP`, 'TypeScript', { memdb: ours, peer }));
    };
    await inTurns(tenants, (tenant) => fillSpace(spaceOf(db, tenant), ROWS), CALLERS);
    const query = { table: 'ticket', fields: ['status', 'createdAt'], values: ['open'], reverse: true, limit: PAGE };
    await compare(
      `a page of ${PAGE} rows by an index`,
      async () =>
        assert.equal(
          JSON.parse(await inSpace('POST', '/v1/indexes/query', randomInt(tenants), query)).rows.length,
          PAGE,
        ),
      () => readPage(spaceOf(db, randomInt(tenants))),
    );
    await compare(
      'a write that moves a row in one index',
      movesOf(tenants, (tenant, id, status) =>
        inSpace('PUT', `/v1/kv/${encodeURIComponent(keyOf('ticket', id))}`, tenant, ticketOf(id, status)),
      ),
      movesOf(tenants, (tenant, id, status) => spaceOf(db, tenant).table(tickets).set(id, ticketOf(id, status))),
    );
    const mails = queue('mails');
    await compare(
      'enqueue',
      () => inSpace('POST', '/v1/jobs/mails', randomInt(tenants), { data: { to: 'ada' } }),
      () => spaceOf(db, randomInt(tenants)).enqueue(mails, { to: 'ada' }),
    );
    await context.children.stop(child);
  });
}
