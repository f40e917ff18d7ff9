/** A help desk for many tenants, whose only store is MemDB. README.md beside it says how to run it. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { json } from 'node:stream/consumers';
import {
  type Client,
  connect,
  jsonOfChanges,
  keyOf,
  MemDbError,
  queue,
  type Space,
  type Transaction,
  table,
  type Worker,
} from '@memdb/client';
import { z } from 'zod';

const Status = z.enum(['open', 'closed']);
const TicketChange = z.object({ title: z.string().max(200), status: Status });
const Ticket = TicketChange.extend({ openedAt: z.iso.datetime(), revision: z.int() });
const TransferOrder = z.object({ to: z.string().min(1), amount: z.int().positive() });
const Transfer = TransferOrder.extend({ state: z.enum(['pending', 'paid', 'refunded']) });
const Event = z.object({ kind: z.enum(['changed', 'overdue']), tenant: z.string(), id: z.string(), ticket: Ticket });

const tickets = table('ticket', Ticket, { byStatus: ['status', 'openedAt'] });
const transfers = table('transfer', Transfer, { byState: ['state'] });
const addresses = table('address', z.object({}));

const webhooks = queue('webhooks', Event, { perSpace: 4 });
const reminders = queue('reminders', z.object({ tenant: z.string(), id: z.string() }));
const payments = queue('payments', TransferOrder.extend({ id: z.string() }));
const addressChanges = queue('addresses', z.object({ tenant: z.string(), address: z.string(), owns: z.boolean() }));

const { MEMDB_URL = '', PORT = '3000', WEBHOOK_URL = '', REMINDER_MS = '86400000' } = process.env;
const FIRST_CREDIT = 100;

class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

const spaceOf = (db: Client, tenant: string): Space => db.space(keyOf('tenant', tenant));
const exists = async (tx: Transaction): Promise<boolean> => (await tx.get('name')) !== undefined;

/** What one tenant can do. Each write is safe to repeat after any error. */
class Desk {
  readonly #db: Client;
  readonly #tenant: string;
  readonly #space: Space;

  constructor(db: Client, tenant: string) {
    this.#db = db;
    this.#tenant = tenant;
    this.#space = spaceOf(db, tenant);
  }

  signUp(): Promise<void> {
    return this.#space.transaction(async (tx) => {
      if (await exists(tx)) return;
      tx.set('name', this.#tenant);
      tx.add('credit', FIRST_CREDIT);
    });
  }

  /** All of it is from one moment. */
  overview(): Promise<object> {
    return this.#transaction(async (tx) => ({
      credit: Number(await tx.get('credit')),
      openTickets: await tx.table(tickets).by('byStatus', 'open').count(),
      pendingTransfers: await tx.table(transfers).by('byState', 'pending').count(),
      addresses: await Array.fromAsync(tx.table(addresses).range(), ({ id }) => id),
    }));
  }

  /** The ticket, its webhook and its reminder commit together. */
  saveTicket(id: string, change: z.infer<typeof TicketChange>): Promise<object> {
    const tenant = this.#tenant;
    return this.#transaction(async (tx) => {
      const old = await tx.table(tickets).get(id);
      if (old?.title === change.title && old.status === change.status) return old;
      const ticket = await tx.table(tickets).update(id, () => ({
        ...change,
        openedAt: old?.openedAt ?? new Date().toISOString(),
        revision: (old?.revision ?? 0) + 1,
      }));
      tx.enqueue(webhooks, { kind: 'changed', tenant, id, ticket }, { key: id });
      if (ticket.status === 'closed') tx.cancel(reminders, id);
      else tx.enqueue(reminders, { tenant, id }, { key: id, delayMs: Number(REMINDER_MS), ifWaiting: 'replace' });
      return ticket;
    });
  }

  /** The newest first. */
  async listTickets(status: z.infer<typeof Status>, cursor: string | null): Promise<object> {
    const page = this.#space.table(tickets).by('byStatus', status).range({ reverse: true, limit: 20, cursor });
    return { tickets: await Array.fromAsync(page, ({ id, value }) => ({ id, ...value })), cursor: page.cursor ?? null };
  }

  /** An `EventSource` resumes by itself, at any web server and after any time. */
  async streamTickets(since: string | undefined, response: ServerResponse): Promise<void> {
    const changes = this.#space.changes({ prefix: tickets.prefix, since, live: true });
    response.on('close', () => void changes.return());
    response.writeHead(200, { 'Content-Type': 'text/event-stream' });
    for await (const batch of changes)
      await new Promise((sent) =>
        response.write(`id: ${batch.token}\ndata: ${JSON.stringify(jsonOfChanges(batch))}\n\n`, sent),
      );
  }

  /** The credit leaves here, and a job brings it to the other tenant. */
  transfer(id: string, order: z.infer<typeof TransferOrder>): Promise<object> {
    return this.#transaction(async (tx) => {
      const earlier = await tx.table(transfers).get(id);
      if (earlier !== undefined) return earlier;
      tx.add('credit', -order.amount, { min: 0 });
      tx.enqueue(payments, { ...order, id });
      return tx.table(transfers).update(id, () => ({ ...order, state: 'pending' }));
    });
  }

  /** An address has a space of its own, which decides who owns it. Its jobs tell the tenants, one after the other. */
  async ownAddress(given: string, owns: boolean): Promise<void> {
    const [tenant, address] = [this.#tenant, z.email().parse(given).toLowerCase()];
    await this.#transaction(() => {});
    await this.#db.space(keyOf('address', address)).transaction(async (tx) => {
      const owner = await tx.get('owner');
      if (owns && owner !== undefined && owner !== tenant) throw new Refusal(409, 'The address is taken.');
      if (owns === (owner === tenant)) return;
      if (owns) tx.set('owner', tenant);
      else tx.delete('owner');
      tx.enqueue(addressChanges, { tenant, address, owns }, { key: 'owner' });
    });
  }

  #transaction<Result>(work: (tx: Transaction) => Result | Promise<Result>): Promise<Result> {
    return this.#space.transaction(async (tx) => {
      if (!(await exists(tx))) throw new Refusal(404, 'There is no such tenant.');
      return work(tx);
    });
  }
}

function startWorkers(db: Client): Worker[] {
  return [
    db.work(webhooks, async ({ id, data, signal }) => {
      const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': id };
      const limit = AbortSignal.any([signal, AbortSignal.timeout(10_000)]);
      const response = await fetch(WEBHOOK_URL, { method: 'POST', headers, body: JSON.stringify(data), signal: limit });
      await response.body?.cancel();
      if (!response.ok) throw new Error(`The receiver has answered ${response.status}.`);
    }),
    db.work(reminders, (job) =>
      job.finish(async (tx) => {
        const ticket = await tx.table(tickets).get(job.data.id);
        if (ticket?.status === 'open')
          tx.enqueue(webhooks, { kind: 'overdue', ...job.data, ticket }, { key: job.data.id });
      }),
    ),
    db.work(payments, async (job) => {
      const { id, to, amount } = job.data;
      const isPaid = await job.once(spaceOf(db, to), async (tx) => {
        if (!(await exists(tx))) return false;
        tx.add('credit', amount);
        return true;
      });
      await job.finish(async (tx) => {
        if (!isPaid) tx.add('credit', amount);
        await tx.table(transfers).set(id, { to, amount, state: isPaid ? 'paid' : 'refunded' });
      });
    }),
    db.work(addressChanges, (job) => {
      const { tenant, address, owns } = job.data;
      return job.once(spaceOf(db, tenant), (tx) =>
        owns ? tx.table(addresses).set(address, {}) : tx.table(addresses).delete(address),
      );
    }),
  ];
}

async function answer(db: Client, request: IncomingMessage, response: ServerResponse): Promise<unknown> {
  const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
  const [tenant = '', part = '', id = ''] = pathname.slice(1).split('/').map(decodeURIComponent);
  const desk = new Desk(db, tenant);
  switch (`${request.method} /${part}${id && '/ID'}`) {
    case 'PUT /':
      return desk.signUp();
    case 'GET /':
      return desk.overview();
    case 'PUT /tickets/ID':
      return desk.saveTicket(id, TicketChange.parse(await json(request)));
    case 'GET /tickets':
      return desk.listTickets(Status.parse(searchParams.get('status') ?? 'open'), searchParams.get('cursor'));
    case 'GET /live':
      return desk.streamTickets(request.headersDistinct['last-event-id']?.[0], response);
    case 'PUT /transfers/ID':
      return desk.transfer(id, TransferOrder.parse(await json(request)));
    case 'PUT /addresses/ID':
    case 'DELETE /addresses/ID':
      return desk.ownAddress(id, request.method === 'PUT');
    default:
      throw new Refusal(404, 'There is no such route.');
  }
}

function refusalOf(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  if (error instanceof z.ZodError) return new Refusal(400, z.prettifyError(error));
  if (error instanceof SyntaxError || error instanceof URIError) return new Refusal(400, error.message);
  if (error instanceof MemDbError && error.code === 'out-of-bounds')
    return new Refusal(409, 'There is too little credit.');
  if (error instanceof MemDbError && ['bad-request', 'key-too-large'].includes(error.code))
    return new Refusal(400, error.message);
  console.error(error);
  return new Refusal(503, 'Send the request again.');
}

async function serve(db: Client, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const reply = (status: number, body: unknown): void => {
    if (response.headersSent) response.end();
    else response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
  };
  try {
    reply(200, (await answer(db, request, response)) ?? {});
  } catch (error) {
    const { status, message } = refusalOf(error);
    reply(status, { error: message });
  }
}

const role = process.argv[2];
if (MEMDB_URL === '' || !(role === 'web' || (role === 'work' && WEBHOOK_URL !== ''))) {
  console.error(
    'usage: MEMDB_URL=… [PORT=3000] node help-desk.ts web\n       MEMDB_URL=… WEBHOOK_URL=… node help-desk.ts work',
  );
  process.exit(2);
}
const db = await connect(MEMDB_URL);
const server = createServer((request, response) => void serve(db, request, response));
if (role === 'work') startWorkers(db);
else await once(server.listen(Number(PORT), '127.0.0.1'), 'listening');
console.log('ready');
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
server.close();
// It lets the running jobs finish, and ends the live views.
await db.close();
