import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { Program, temporaryDirectory } from '../e2e/memdb-process.js';
import { deadlineMs, hold, within } from './events.js';
import { cyclesOf } from './fault-cycles.js';
import { can } from './machine.js';
import { RealCluster } from './real-cluster.js';
import { type HoldNote, ITEMS, LEASE_MS, type Note, ORDERS_DATABASE, PRICE, STEPS, type StepNote } from './shop.js';
import { TestNetwork } from './test-network.js';

const NODES = [0, 1, 2, 3, 4];
const WORKERS = 3;
const WORKER = join(import.meta.dirname, 'shop-worker-main.js');
const SALES_PER_PHASE = 60;

test('a shop on five nodes keeps its books and its locks while nodes and workers die and links are cut', async (t) => {
  if (!can(t, 'namespaces')) return;
  const network = new TestNetwork(t, NODES.length);
  const place = (node: number): object => ({ host: network.addressOf(node), through: network.through(node) });
  const cluster = await RealCluster.start(t, { nodes: NODES.length, place });
  const directory = temporaryDirectory(t);
  const workers: Program[] = [];
  const notesOf = (worker: number): string => join(directory, `notes${worker}`);
  const hire = (): number =>
    workers.push(
      new Program(t, WORKER, [cluster.url('client'), `w${workers.length}`, notesOf(workers.length)], { directory }),
    );
  const kill = async (worker: Program): Promise<void> => {
    await worker.printed(/sold/);
    worker.signal('SIGKILL');
    t.like(await worker.ended, { signal: 'SIGKILL', stderr: '' });
  };
  const sales = (): number => workers.reduce((sum, { stdout }) => sum + stdout.length / 'sold\n'.length, 0);
  const sellMore = (goal = sales() + SALES_PER_PHASE): Promise<void> =>
    within(
      deadlineMs,
      () => sales() >= goal,
      () => `more sales. ${workers.map(({ stderr }) => stderr).join('')}`,
    );

  while (workers.length < WORKERS) hire();
  await sellMore();
  // In fifteen cycles each node is killed, cut off from all others, and cut off from two.
  const cycles = cyclesOf(15);
  t.timeout((cycles + 1) * 3 * deadlineMs);
  for (let cycle = 0; cycle < cycles; cycle++) {
    const victim = cycle % NODES.length;
    const cut = NODES.filter((node) => node !== victim).slice(0, [0, 4, 2][cycle % 3]);
    const hits = network.hits('cut', victim);
    if (cut.length === 0) await cluster.node(victim).kill();
    for (const node of cut) network.between('cut', victim, node);
    await kill(workers[cycle]);
    hire();
    await sellMore();
    if (cut.length === 0) await cluster.node(victim).start();
    else t.true(network.hits('cut', victim) > hits);
    for (const node of NODES) network.heal(node);
    await sellMore();
  }
  await Promise.all(workers.slice(cycles).map(kill));
  const db = await cluster.connect({ timeoutMs: deadlineMs });
  await hold(2 * LEASE_MS);
  for (const item of ITEMS) t.false(await db.contains(`lock:${item}`), 'a lock is free two leases after all have died');

  const lines = workers.flatMap((_, worker) => readFileSync(notesOf(worker), 'utf8').split('\n').slice(0, -1));
  const subjectOf = (note: Note): string => ('step' in note ? note.step + note.sale : note.item + note.fromMs);
  const notes = [
    ...new Map(lines.map((line): Note => JSON.parse(line)).map((note) => [subjectOf(note), note])).values(),
  ];
  t.log(`${cycles} faults of nodes and links, ${workers.length} workers killed`);
  await checkBooks(
    t,
    db,
    notes.filter((note) => 'step' in note),
  );
  checkHolds(
    t,
    notes.filter((note) => 'token' in note),
  );
});

async function checkBooks(t: ExecutionContext, db: Client, notes: readonly StepNote[]): Promise<void> {
  const books = db.database(ORDERS_DATABASE);
  const orders = notes.filter(({ step }) => step === 'order');
  const found = await books.getMany(orders.map(({ sale }) => `order:${sale}`));
  t.deepEqual(
    orders.filter(({ outcome }, at) => outcome === (found[at].value === undefined ? 'ok' : 'not-applied')),
    [],
  );
  const items = found.flatMap(({ value }) => value ?? []);
  for (const item of ITEMS) t.is(await books.get(`sold:${item}`), `${items.filter((sold) => sold === item).length}`);
  t.is(await books.get('till'), `${items.length * PRICE}`);
  const totals = {
    order: items.length,
    serial: Number(await db.getQuorumCounter('serial')),
    plain: Number(await db.getQuorumCounter('plain')),
    receipt: Number(await db.get('receipt')),
  };
  for (const step of STEPS) {
    const [ok, unknown, refused] = ['ok', 'unknown', 'not-applied'].map((outcome) =>
      notes.filter((note) => note.step === step && note.outcome === outcome),
    );
    t.log(
      `${step}: ${totals[step]} stored, ${ok.length} acknowledged, ${unknown.length} unknown, ${refused.length} refused`,
    );
    t.true(ok.length > 0 && totals[step] >= ok.length && totals[step] <= ok.length + unknown.length, step);
    const numbers = ok.flatMap(({ number }) => number ?? []);
    t.is(new Set(numbers).size, numbers.length, 'no number is drawn twice');
  }
}

function checkHolds(t: ExecutionContext, notes: readonly HoldNote[]): void {
  let longestGapMs = 0;
  for (const item of ITEMS) {
    const holds = notes.filter((note) => note.item === item).sort((one, other) => one.fromMs - other.fromMs);
    const pairs = holds.slice(1).map((next, at) => [holds[at], next]);
    t.deepEqual(
      pairs.filter(([last, next]) => next.fromMs < last.untilMs || next.token <= last.token),
      [],
    );
    for (const [last, next] of pairs)
      longestGapMs = Math.max(longestGapMs, next.fromMs - Math.max(last.untilMs, next.askedMs));
  }
  const waits = notes.map(({ askedMs, fromMs }) => Math.round(fromMs - askedMs)).sort((one, other) => one - other);
  t.log(
    `locks: ${waits.length} granted with a lease of ${LEASE_MS} ms; median wait ${waits[waits.length >> 1]} ms, longest ${waits.at(-1)} ms`,
  );
  t.log(`longest time between two holders while one waited: ${Math.round(longestGapMs)} ms`);
}
