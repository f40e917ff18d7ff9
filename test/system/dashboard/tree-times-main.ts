import { parseArgs } from 'node:util';
import type { Page } from 'playwright-core';
import { ProgramTeardown } from '../e2e/teardown.js';
import { DashboardStage, type Programs, treeName } from './stage.js';

// Measures the page of a large application in Chromium, on three nodes. Exits with 1 if a level takes a second.

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const KEYS = Number(values.keys);
const [BATCH, ROUNDS, ROWS] = [2000, 9, 100];
if (!(KEYS > 0 && KEYS % BATCH === 0)) throw new Error(`--keys is a multiple of ${BATCH}.`);

/** In each store, half of the keys are in one folder, and the others in folders of five. */
async function fill({ db }: Programs): Promise<void> {
  const nameOf = (at: number): string => (at % 2 === 0 ? `session:${at}` : `user:${Math.floor(at / 10)}:${at % 10}`);
  for (let first = 0; first < KEYS; first += BATCH) {
    const entries = Array.from({ length: BATCH }, (_, at) => [nameOf(first + at), '{"name":"Ada"}'] as const);
    for (const { error } of (await Promise.all([db.setMany(entries), db.atomic().setMany(entries)])).flat())
      if (error !== undefined) throw error;
  }
  for (let at = 0; at < ROWS; at++)
    await Promise.all([db.counter(`hits:${at}`).add(1n), db.lock(`lock:${at}`, { leaseMs: 600_000 })]);
}

/** From the click until the frame that has the rows is drawn, by the page's clock. */
function timeOpening(page: Page, folder: string): Promise<number> {
  return page.evaluate(`(async () => {
    const folder = document.querySelector('.tree [title="${folder}"]');
    const beganAtMs = performance.now();
    folder.click();
    while (document.querySelectorAll('[aria-level="2"] .tree-name').length < ${ROWS}) {
      const problem = document.querySelector('.problem');
      if (problem !== null) throw new Error(problem.textContent);
      await new Promise(requestAnimationFrame);
    }
    await new Promise(requestAnimationFrame);
    const tookMs = performance.now() - beganAtMs;
    folder.click();
    return tookMs;
  })()`);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const beganAtMs = performance.now();
  await work();
  return Math.round(performance.now() - beganAtMs);
}

async function report(what: string, measure: () => Promise<number>): Promise<void> {
  const times: number[] = [];
  while (times.length < ROUNDS) times.push(Math.round(await measure()));
  times.sort((one, other) => one - other);
  console.log(`${what}: median ${times[ROUNDS >> 1]} ms, at most ${times.at(-1)} ms`);
  if (Math.max(...times) >= 1000) process.exitCode = 1;
}

const teardown = new ProgramTeardown();
try {
  const stage = await DashboardStage.start(teardown, { MEMDB_STORAGE_MAX_MEMORY: '2GiB' });
  await fill(await stage.createApplication('shop', '1GiB'));
  const page = await stage.open('#/applications/shop');
  for (const store of ['Main store', 'Redis store']) {
    await page.getByRole('button', { name: store }).click();
    await page.getByRole('tree', { name: store }).waitFor();
    const sort = page.getByRole('button', { name: 'Sort them' });
    if (await sort.isVisible()) await sort.click();
    console.log(`${store}, indexing ${KEYS} keys: ${await timed(() => treeName(page, 'user:').waitFor())} ms`);
    await report(`${store}, a level of ${KEYS / 10} folders`, () => timeOpening(page, 'user:'));
    await report(`${store}, a level of ${KEYS / 2} keys`, () => timeOpening(page, 'session:'));
  }
  for (const kind of ['counters', 'locks']) {
    const list = () =>
      stage.api.until(`/applications/shop/${kind}`, (body) => body[kind]?.length === ROWS && !body.isSearching);
    console.log(`Finding ${ROWS} ${kind}: ${await timed(list)} ms`);
    await report(`Refreshing ${ROWS} ${kind}`, () => timed(list));
  }
} finally {
  await teardown.end();
}
