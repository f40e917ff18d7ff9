import { appendFileSync } from 'node:fs';
import { connect, MemDbError } from '@memdb/client';
import { ITEMS, LEASE_MS, machineMs, type Note, ORDERS_DATABASE, PRICE, type Step } from './shop.js';

const SALES_AT_ONCE = 12;
const [url, name, notesFile] = process.argv.slice(2);
const db = await connect(url, { connectTimeoutMs: 60_000 });
let sales = 0;

function note(line: Note): void {
  appendFileSync(notesFile, `${JSON.stringify(line)}\n`);
}

/** `write` returns the number that it has drawn, or false if its condition has failed. */
async function attempt(step: Step, sale: string, write: () => Promise<unknown>): Promise<void> {
  note({ step, sale, outcome: 'unknown' });
  try {
    const result = await write();
    note({ step, sale, outcome: result === false ? 'not-applied' : 'ok', number: result ? Number(result) : undefined });
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    note({ step, sale, outcome: error.outcome });
  }
}

function order(sale: string, item: string): Promise<void> {
  return db.database(ORDERS_DATABASE).transaction(async (tx) => {
    const [sold = 0, till = 0] = await Promise.all([tx.get(`sold:${item}`), tx.get('till')]);
    tx.set(`sold:${item}`, `${Number(sold) + 1}`);
    tx.set('till', `${Number(till) + PRICE}`);
    tx.set(`order:${sale}`, item);
  });
}

async function drawReceipt(): Promise<number | false> {
  const last = await db.get('receipt', { consistency: 'serial' });
  const next = Number(last ?? 0) + 1;
  return (await db.cas('receipt', last, `${next}`)) && next;
}

async function sell(sale: string, item: string): Promise<void> {
  const askedMs = machineMs();
  const lock = await db.lock(`lock:${item}`, { leaseMs: LEASE_MS });
  const fromMs = machineMs();
  const noteHold = (untilMs: number): void => {
    if (lock.isHeld()) note({ item, token: lock.token, askedMs, fromMs, untilMs });
  };
  noteHold(fromMs);
  await attempt('order', sale, () => order(sale, item));
  noteHold(machineMs());
  await lock.release();
  await attempt('serial', sale, () => db.counter('serial').add(1n, { consistency: 'serial' }));
  await attempt('plain', sale, () => db.counter('plain').add(1n));
  await attempt('receipt', sale, drawReceipt);
  console.log('sold');
}

await Promise.all(
  Array.from({ length: SALES_AT_ONCE }, async () => {
    for (;;) await sell(`${name}-${sales++}`, ITEMS[sales % ITEMS.length]);
  }),
);
