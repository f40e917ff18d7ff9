import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { queue, table } from '@memdb/client';
import { z } from 'zod';
import { ProgramTeardown } from '../e2e/teardown.js';
import { DashboardStage, type Programs } from './stage.js';

// Renews the pictures of the manual. `--all DIRECTORY` instead keeps every view there, at both widths and in both themes.

const { all } = parseArgs({ options: { all: { type: 'string' } } }).values;
const SHOP = '#/applications/shop';
/** For each view: its name, its URL fragment, and what shows that it has loaded. */
const VIEWS = [
  ['dashboard', '#/', '.ring'],
  ['application', `${SHOP}?key=order:7:0002`, '.json'],
  ['application-tree', `${SHOP}?database=0&delimiter=`, '.type-badge'],
  ['application-hash', `${SHOP}?database=0&key=queue:mail:41`, '.elements td'],
  ['application-space', `${SHOP}?space=reseller`, '.space-pane td'],
  ['application-jobs', `${SHOP}?tab=jobs&queue=receipts`, '.row-actions button'],
  ...['counters', 'locks', 'activity', 'connections'].map(
    (tab) => [`application-${tab}`, `${SHOP}?tab=${tab}`, 'td'] as const,
  ),
  ...['applications', 'databases', 'memory', 'activity'].map((view) => [view, `#/${view}`, 'td'] as const),
] as const;
const IN_MANUAL = ['dashboard', 'dashboard-phone', 'application'];
/** The charts need some samples. */
const WARM_UP_MS = 20_000;

async function stock({ db, redis }: Programs, other: Programs): Promise<void> {
  const items = [{ sku: 'tea-042', quantity: 2, price: 12.5 }];
  for (const name of ['7:0001', '7:0002', '7:0003', '8:0001', '9:0001'])
    await db
      .json()
      .set(`order:${name}`, { customer: 'Ada', placedAt: '2027-01-02T09:14:00Z', paid: true, coupon: null, items });
  await db.set('banner', 'Free shipping today', { ttlMs: 6 * 3_600_000 });
  await db.hash('cart:7').set('tea-042', '2');
  await db.sortedSet('bestsellers').add('tea-042', 310);
  await db.space('reseller').setMany([
    ['plan', 'gold'],
    ['credit', '120'],
  ]);
  const invoices = table('invoice', z.object({ status: z.string() }), { byStatus: ['status'] });
  const receipts = queue('receipts', z.object({ invoice: z.int() }), { attempts: 1 });
  await db.space('reseller').transaction(async (tx) => {
    await tx.table(invoices).set(1, { status: 'paid' });
    tx.enqueue(receipts, { invoice: 1 });
  });
  db.work(receipts, () => Promise.reject(new Error('The mail server has answered 550.')));
  await db.counter('orders').add(18_204n);
  await db.counter('logins:ada', { ttlMs: 900_000 }).add(3n);
  await redis.client('SETNAME', 'mail-worker');
  await redis.hset('queue:mail:41', { name: 'receipt', attempts: 1, data: JSON.stringify({ order: '7:0002', items }) });
  await redis.rpush('queue:mail:waiting', 41, 42);
  await redis.sadd('queue:names', 'mail');
  await redis.xadd('queue:mail:events', '*', 'added', 41);
  await db.lock('lock:invoices');
  await db.election('lock:billing').campaign('billing-1');
  // These wait until their client is closed.
  void Promise.allSettled([
    other.db.lock('lock:invoices'),
    db.lock('lock:invoices'),
    other.db.election('lock:billing').campaign('billing-2'),
  ]);
}

async function serve({ db, redis }: Programs, signal: AbortSignal): Promise<void> {
  for (let at = 0; !signal.aborted; at++) {
    const reads = Array.from({ length: 8 }, (_, index) => db.get(`product:${(at * index) % 500}`));
    const writes = [
      db.set(`product:${at % 500}`, 'x'.repeat(16_000)),
      db.set(`user:${at % 500}`, 'x'.repeat(200)),
      redis.set(`session:${at % 200}`, 'x'.repeat(200), 'EX', 1800),
    ];
    await Promise.all([...reads, ...writes, db.counter('visits').add(1n), sleep(30)]);
  }
}

async function photograph(stage: DashboardStage, colorScheme: 'light' | 'dark', isPhone: boolean): Promise<void> {
  const page = await stage.open('', { colorScheme, viewport: { width: isPhone ? 400 : 1440, height: 940 } });
  for (const [view, fragment, shown] of VIEWS) {
    const name = isPhone ? `${view}-phone` : view;
    if (all === undefined && !IN_MANUAL.includes(name)) continue;
    await page.goto(`${stage.api.url}/${fragment}`);
    await sleep(1200);
    await page.locator(shown).first().waitFor();
    await page.evaluate('document.activeElement.blur(), scrollTo(0, 0)');
    const path = join(all ?? 'docs/images', `${name}${colorScheme === 'dark' ? '-dark' : ''}.png`);
    await page.screenshot({ path, fullPage: true });
    console.log(path);
  }
  await page.close();
}

const teardown = new ProgramTeardown();
try {
  const stage = await DashboardStage.start(teardown);
  const shop = await stage.createApplication('shop', '32MiB');
  await stock(shop, await stage.connect('shop'));
  await (await stage.createApplication('blog', '16MiB')).redis.set('page:home', 'Welcome');
  const stopper = new AbortController();
  const serving = serve(shop, stopper.signal);
  teardown.teardown(() => {
    stopper.abort();
    return serving;
  });
  await sleep(WARM_UP_MS);
  for (const colorScheme of ['light', 'dark'] as const)
    for (const isPhone of [false, true]) await photograph(stage, colorScheme, isPhone);
} finally {
  await teardown.end();
}
