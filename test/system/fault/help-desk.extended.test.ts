import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { connect, keyOf } from '@memdb/client';
import test from 'ava';
import { SimRandom } from '../../harness/simulator/world/sim-random.js';
import { freePorts } from '../e2e/free-ports.js';
import { repository, startServer } from '../e2e/memdb-process.js';
import { clusterWithApplication } from './application-cluster.js';
import { deadlineMs, hold, within } from './events.js';

const random = new SimRandom(1);
/** The faults begin again until so much time has passed. */
const RUN_MS = 60_000 * Number(process.env.DESK_MINUTES ?? 0);
const TENANTS = Array.from({ length: 8 }, (_, at) => `t${at}`);
const ADDRESSES = ['help@example.com', 'sales@example.com'];

test('the books of the help desk are exact and its webhooks arrive, while nodes, web servers and workers are killed and frozen', async (t) => {
  t.timeout(RUN_MS + 20 * deadlineMs);
  const { cluster, clientUrl } = await clusterWithApplication(t, 'desk');
  const wrong: string[] = [];

  /** By tenant and ticket: the revisions in the order of their first arrival. */
  const hooks = new Map<string, number[]>();
  const overdue = new Set<string>();
  const receiver = createServer(async (request, response) => {
    const event = await json(request).catch(() => undefined);
    if (event === undefined || random.below(50) === 0) return void response.writeHead(503).end();
    const { kind, tenant, id, ticket } = event as Record<string, string> & { ticket: { revision: number } };
    const revisions = hooks.getOrInsert(`${tenant}/${id}`, []);
    if (kind === 'overdue') overdue.add(`${tenant}/${id}/${ticket.revision}`);
    else if (!revisions.includes(ticket.revision)) revisions.push(ticket.revision);
    response.end();
  }).listen(0, '127.0.0.1');
  t.teardown(() => receiver.close().closeAllConnections());
  await once(receiver, 'listening');

  const firstPort = await freePorts(t, 2);
  const processOf = (role: string, port = 0) => {
    const WEBHOOK_URL = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const environment = { MEMDB_URL: clientUrl, PORT: `${port}`, WEBHOOK_URL, REMINDER_MS: '3000' };
    const launch = () =>
      startServer(t, [process.execPath, join(repository, 'examples/help-desk/help-desk.ts'), role], { environment });
    return {
      program: launch(),
      start() {
        this.program = launch();
        return this.program.printed(/^ready/);
      },
    };
  };
  const programs = [processOf('web', firstPort), processOf('web', firstPort + 1), processOf('work'), processOf('work')];
  await Promise.all(programs.map(({ program }) => program.printed(/^ready/)));
  const urlOf = (path: string): string => `http://127.0.0.1:${firstPort + random.below(2)}/${path}`;

  let [answers, repeats, isOver] = [0, 0, false];
  /** Sends a request until it gets an answer. */
  const ask = async (method: string, path: string, body?: object) => {
    for (; ; repeats++, await hold(50)) {
      const answer = await fetch(urlOf(path), { method, body: body ? JSON.stringify(body) : null })
        .then(async (response) => ({ status: response.status, body: JSON.parse(await response.text()) }))
        .catch(() => undefined);
      if (answer === undefined || answer.status === 503) continue;
      if (![200, 409].includes(answer.status)) wrong.push(`${method} ${path}: ${JSON.stringify(answer)}`);
      answers++;
      return answer;
    }
  };
  for (const tenant of TENANTS) await ask('PUT', tenant);

  const tickets = new Map<string, { revision: number; status: string }>();
  const credits = new Map(TENANTS.map((tenant) => [tenant, 100]));
  const owners = new Map<string, string>();
  const use = async (tenant: string): Promise<void> => {
    for (let step = 0; !isOver; step++, await hold(100)) {
      const [id, status] = [random.below(15), random.pick(['open', 'closed'])];
      const { body: ticket } = await ask('PUT', `${tenant}/tickets/${id}`, { title: `step ${step}`, status });
      if (ticket.revision !== (tickets.get(`${tenant}/${id}`)?.revision ?? 0) + 1)
        wrong.push(`${tenant}/${id}: ${ticket.revision}`);
      tickets.set(`${tenant}/${id}`, ticket);
      const [to, amount] = [random.pick([...TENANTS, 'nobody']), 1 + random.below(20)];
      if ((await ask('PUT', `${tenant}/transfers/${step}`, { to, amount })).status === 200 && to !== 'nobody') {
        credits.set(tenant, Number(credits.get(tenant)) - amount);
        credits.set(to, Number(credits.get(to)) + amount);
      }
      const address = random.pick(ADDRESSES);
      if (owners.get(address) === tenant) {
        owners.delete(address);
        await ask('DELETE', `${tenant}/addresses/${address}`);
      } else if (random.below(8) === 0 && (await ask('PUT', `${tenant}/addresses/${address}`)).status === 200) {
        if (owners.has(address)) wrong.push(`${tenant} has got ${address} of ${owners.get(address)}`);
        owners.set(address, tenant);
      }
    }
  };

  /** The revisions of one tenant's tickets, as a browser has them. */
  const view = new Map<string, number>();
  const viewEnd = new AbortController();
  t.teardown(() => viewEnd.abort());
  const follow = async (headers: Record<string, string>): Promise<void> => {
    const { body } = await fetch(urlOf('t0/live'), { headers, signal: viewEnd.signal });
    let text = '';
    for await (const part of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const events = (text + part).split('\n\n');
      text = events.pop() as string;
      for (const [, id, data] of events.map((event) => /^id: (.*)\ndata: (.*)$/.exec(event) as string[])) {
        for (const { key, value } of JSON.parse(data).puts) {
          const { revision } = JSON.parse(value);
          if (revision <= (view.get(key) ?? 0)) wrong.push(`the view has got revision ${revision} of ${key} again`);
          view.set(key, revision);
        }
        headers['Last-Event-ID'] = id;
      }
    }
  };
  void (async (headers) => {
    while (!viewEnd.signal.aborted) await follow(headers).catch(() => hold(50));
  })({});

  const load = Promise.all(TENANTS.map(use));
  const moreAnswers = (goal = answers + 40): Promise<void> =>
    within(
      deadlineMs,
      () => answers >= goal,
      () => 'more answers',
    );
  let faults = 0;
  try {
    const endMs = performance.now() + RUN_MS;
    do
      for (const victim of [...cluster.nodes, ...programs]) {
        await moreAnswers();
        victim.program.signal('SIGSTOP');
        await hold(random.pick([300, 3000]));
        victim.program.signal('SIGCONT');
        await moreAnswers();
        await victim.program.kill();
        await moreAnswers();
        await victim.start();
        faults += 2;
      }
    while (performance.now() < endMs);
  } finally {
    isOver = true;
    await load;
  }

  await using db = await connect(clientUrl, { timeoutMs: deadlineMs });
  const spaces = [
    ...ADDRESSES.map((address) => keyOf('address', address)),
    ...TENANTS.map((name) => keyOf('tenant', name)),
  ];
  for (const space of spaces) while ((await db.space(space).size()).jobs) await hold(200);
  t.log(
    `${answers} requests, ${repeats} repeats, ${faults} faults, ${hooks.values().reduce((sum, { length }) => sum + length, 0)} webhooks, ${overdue.size} reminders`,
  );
  t.deepEqual(wrong, []);
  for (const tenant of TENANTS) {
    const own = [...tickets].filter(([name]) => name.startsWith(`${tenant}/`));
    t.deepEqual((await ask('GET', tenant)).body, {
      credit: credits.get(tenant),
      openTickets: own.filter(([, { status }]) => status === 'open').length,
      pendingTransfers: 0,
      addresses: ADDRESSES.filter((address) => owners.get(address) === tenant),
    });
  }
  for (const [name, { revision, status }] of tickets) {
    t.deepEqual(
      hooks.get(name),
      Array.from({ length: revision }, (_, at) => at + 1),
      name,
    );
    t.is(overdue.has(`${name}/${revision}`), status === 'open', name);
    const [tenant, id] = name.split('/');
    if (tenant === 't0')
      await within(
        deadlineMs,
        () => view.get(keyOf('ticket', id)) === revision,
        () => `the view of ${name}`,
      );
  }
});
