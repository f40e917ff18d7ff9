import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import { type Context, profileFolder } from '../context.js';
import { keyText } from '../generators/key-space.js';
import { withMemdb } from '../peers/memdb.js';
import { rowOfFigures } from './row.js';
import { TARGETS } from './targets.js';

const KEYS = 2000;
const VALUES = [4000, 8000, 12_000, 16_000, 20_000].map((bytes) => randomBytes(bytes));
const CALLERS = 64;
const WARM_SECONDS = 20;
/** When a new cluster is expected to take most of its later load. */
const EARLY_SECONDS = 10;
const TICK_MS = 2;

interface Outcome {
  /** Writes that were acknowledged while the load lasted, for each second. */
  readonly goodput: number;
  readonly offered: number;
  readonly failed: number;
}

/** What three default nodes still acknowledge when the client library offers more than they can take, or soon after their start. */
export async function overloadRows(context: Context): Promise<void> {
  const { rows, notes, options, progress } = context;
  const seconds = options.rounds * options.seconds;
  progress('capacity, and three times as much');
  const capacity = await onNewCluster(context, async (db) => {
    await closedLoop(db, WARM_SECONDS);
    const peak = await closedLoop(db, seconds);
    const { goodput } = await openLoop(db, 3 * peak, seconds);
    rows.push(rowOfFigures('goodput at 3 × capacity, 4 to 20 kB', 'ops/s', 'capacity', goodput, peak, TARGETS.goodput));
    return peak;
  });
  progress('0.6 of that capacity on a new cluster');
  const { offered, failed } = await onNewCluster(context, async (db) => {
    await openLoop(db, 0.6 * capacity, EARLY_SECONDS);
    return await openLoop(db, 0.6 * capacity, seconds);
  });
  notes.push(`at 0.6 of capacity, from ${EARLY_SECONDS} s after the start: ${failed} of ${offered} writes failed`);
}

function onNewCluster<Result>(context: Context, use: (db: Client) => Promise<Result>): Promise<Result> {
  const options = { durability: 'sync', nodes: 3, profileDirectory: profileFolder(context, 'overload') } as const;
  return withMemdb(context.children, options, async ({ url }) => {
    const db = await connect(url);
    return await use(db).finally(() => db.close());
  });
}

function write(db: Client, number: number): Promise<unknown> {
  return db.set(keyText(number % KEYS), VALUES[number % VALUES.length]);
}

/** Acknowledged writes for each second, of callers that wait for each answer. */
async function closedLoop(db: Client, seconds: number): Promise<number> {
  const endMs = performance.now() + 1000 * seconds;
  let begun = 0;
  const call = async (): Promise<void> => {
    while (performance.now() < endMs) await write(db, begun++);
  };
  await Promise.all(Array.from({ length: CALLERS }, call));
  return (begun - CALLERS) / seconds;
}

/** Offers `rate` writes a second whatever becomes of them, and then waits for those under way. */
async function openLoop(db: Client, rate: number, seconds: number): Promise<Outcome> {
  const startMs = performance.now();
  const writes: Promise<unknown>[] = [];
  let acknowledged = 0;
  let failed = 0;
  for (let elapsed = 0; elapsed < seconds; elapsed = (performance.now() - startMs) / 1000) {
    while (writes.length < rate * elapsed) {
      writes.push(
        write(db, writes.length).then(
          () => acknowledged++,
          () => failed++,
        ),
      );
    }
    await sleep(TICK_MS);
  }
  const goodput = (1000 * acknowledged) / (performance.now() - startMs);
  await Promise.all(writes);
  return { goodput, offered: writes.length, failed };
}
