import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { connect } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import { type DevCluster, startDev } from '../e2e/dev-process.js';
import { freePorts } from '../e2e/free-ports.js';
import { type Document, ManagerApi } from '../e2e/manager-api.js';
import { runMemDb, startMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { CHROMIUM, treeName } from './stage.js';
import { launchBrowser, logIn, showsHealth } from './team.js';

const PATIENT = { timeoutMs: 60_000, connectTimeoutMs: 60_000 };

interface Scene {
  readonly t: ExecutionContext;
  readonly dev: DevCluster;
  readonly api: ManagerApi;
  readonly page: Page;
}

test('the dashboard reports what has happened, and raises no false alarm', async (t) => {
  if (!existsSync(CHROMIUM)) {
    t.log(`skipped: ${CHROMIUM} is not installed`);
    t.pass();
    return;
  }
  // With more nodes than replicas, a leave moves data.
  const dev = await startDev(t, temporaryDirectory(t), {
    port: await freePorts(t, 4),
    words: ['--nodes', '4'],
    environment: { MEMDB_STORAGE_MAX_MEMORY: '64MiB', MEMDB_LIMITS_REQUEST_TIMEOUT: '30s' },
  });
  const api = ManagerApi.of(dev.cluster());
  const page = await logIn(await launchBrowser(t), api.url, dev.cluster().adminUrl);
  const scene = { t, dev, api, page };
  await api.call('POST', '/applications', { name: 'shop', memory: '2MiB', databases: 1 });
  await leavesOwnReadsOutOfHotKeys(scene);
  await changesOnlyWhatWasTyped(scene);
  await takesRestartCalmly(scene);
  await removesWithoutConflicts(scene);
  await pausesAndAborts(scene);
  await refusesInPreview(scene);
});

async function connectToShop({ t, api }: Scene) {
  const db = await connect((await api.call('GET', '/applications/shop')).body.clientUrl, PATIENT);
  t.teardown(() => db.close());
  return db;
}

async function leavesOwnReadsOutOfHotKeys(scene: Scene): Promise<void> {
  const { t, api, page } = scene;
  const db = await connectToShop(scene);
  await api.call('PUT', '/keys/looked-at?application=shop', { value: 'its value' });
  await page.goto(`${api.url}/#/applications/shop`);
  await treeName(page, 'looked-at').click();
  await page.getByText('its value').waitFor();
  for (let count = 0; count < 5; count++) await db.get('used');
  await page.getByRole('link', { name: 'Activity', exact: true }).click();
  const hottest = page.getByRole('region', { name: 'Hottest keys' });
  await hottest.getByText('used').waitFor();
  t.notRegex(await hottest.innerText(), /looked-at/);
  t.deepEqual(
    (await api.call('GET', '/activity')).body.keys.map(({ key }: Document) => key),
    ['shop:used'],
  );
}

async function changesOnlyWhatWasTyped({ t, api, page }: Scene): Promise<void> {
  await page.goto(`${api.url}/#/applications`);
  await page.getByRole('button', { name: 'Change shop' }).click();
  await api.call('PATCH', '/applications/shop', { eviction: 'allkeys-lru' });
  await page.getByRole('dialog').getByLabel('Memory', { exact: true }).fill('3');
  await page.getByRole('dialog').getByRole('button', { name: 'Change' }).click();
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
  t.like((await api.call('GET', '/applications/shop')).body, { limitBytes: 3 * 2 ** 20, eviction: 'allkeys-lru' });
}

async function takesRestartCalmly(scene: Scene): Promise<void> {
  const { t, dev, api, page } = scene;
  const db = await connectToShop(scene);
  const seen: string[] = [];
  let isOver = false;
  const load = (async () => {
    for (let at = 0; !isOver; at++) await Promise.all([db.set(`load:${at % 16}`, 'x'), setTimeout(20)]);
  })();
  const poll = (async () => {
    while (!isOver) {
      seen.push(JSON.stringify((await api.call('GET', '/cluster')).body), await page.locator('main').innerText());
      await setTimeout(200);
    }
  })();
  await page.goto(`${api.url}/#/`);
  await api.call('POST', '/nodes/2/kill?graceful=true');
  await showsHealth(page, 'Degraded');
  const place = dev.cluster().nodes.findIndex(({ number }) => number === 2);
  await startMemDb(t, ['dev', 'start', `${place + 1}`], { directory: dev.directory }).printed(/serves again/);
  await showsHealth(page, 'Healthy');
  await page.getByText('A script with the fixed token stopped node 2.').waitFor();
  isOver = true;
  await Promise.all([load, poll]);
  seen.push(JSON.stringify((await api.call('GET', '/activity')).body));
  seen.push(JSON.stringify((await api.call('GET', '/metrics/summary')).body));
  t.is(seen.join().match(/.{0,80}(clock-ahead|check the network)/)?.[0], undefined);
}

async function removesWithoutConflicts(scene: Scene): Promise<void> {
  const { t, api, page } = scene;
  const [db, rival] = [await connectToShop(scene), await connectToShop(scene)];
  await db.setMany(Array.from({ length: 200 }, (_, at) => [`order:${at}`, 'private'] as const));
  while ((await api.call('GET', '/conflicts')).body.conflicts.length === 0)
    await Promise.all([db, rival].map((one) => one.set('contested', 'private')));
  await api.until('/cluster', ({ conflicts }) => conflicts > 0);
  await page.getByText('private').first().waitFor();
  await Promise.all([db.close(), rival.close()]);
  await api.call('PATCH', '/applications/shop', { memory: '2MiB' });
  const { total } = (await api.call('GET', '/conflicts')).body;
  await api.call('DELETE', '/applications/shop');
  // The purge of its keys takes about a minute.
  await api.until('/applications', ({ applications }) => applications.length === 0, 180_000);
  t.like((await api.call('GET', '/conflicts')).body, { total, conflicts: { length: 0 } });
  await page.getByText('A script with the fixed token removed the application shop.').waitFor();
  await page.getByText('private').first().waitFor({ state: 'hidden' });
  t.notRegex(await page.locator('main').innerText(), /configured-token|application-show/);
}

async function pausesAndAborts({ t, dev, api, page }: Scene): Promise<void> {
  await runMemDb(t, ['setting', 'transfer.rate', '64KiB'], { directory: dev.directory });
  await (await dev.connect()).setMany(
    Array.from({ length: 400 }, (_, at) => [`moved:${at}`, randomBytes(32 * 1024)] as const),
  );
  const press = (name: string, within = page.locator('body')) =>
    within.getByRole('button', { name, exact: true }).click();
  await press('Leave node 4');
  await press('Let node 4 leave');
  await page.goto(`${api.url}/#/memory`);
  await press('Pause');
  await page.getByText('A reconfiguration is paused').waitFor();
  t.true((await api.call('GET', '/cluster')).body.pending.isPaused);
  await press('Resume');
  await page.getByText('A reconfiguration is in progress').waitFor();
  await press('Abort');
  await press('Abort the change');
  await page.getByRole('region', { name: 'Pending change' }).waitFor({ state: 'hidden' });
  t.like((await api.call('GET', '/nodes/4')).body, { standing: 'member', state: 'up' });
  await page.goto(`${api.url}/#/`);
}

async function refusesInPreview({ t, dev, api, page }: Scene): Promise<void> {
  t.regex((await api.call('GET', '/topology/preview?kind=remove&node=1')).body.detail, /node 1 is alive/);
  const db = await dev.connect();
  const value = Buffer.alloc(32 * 1024);
  while ((await api.call('GET', '/topology/preview?kind=leave&node=1')).status === 200)
    await db.setMany(Array.from({ length: 100 }, () => [crypto.randomUUID(), value] as const));
  await page.getByRole('button', { name: 'Leave node 1' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/would need about \d+ % of storage.max_memory/).waitFor();
  t.notRegex(await dialog.innerText(), /skipSizeCheck/);
  t.true(await dialog.getByRole('button', { name: 'Let node 1 leave' }).isDisabled());
  await page.keyboard.press('Escape');
  await api.call('POST', '/nodes/2/kill');
  await api.until('/nodes/2', ({ state }) => state === 'dead');
  await api.call('POST', '/nodes/2/leave');
  await page.getByText(/could not let node 2 leave: Node 2 .* is dead/).waitFor();
  t.notRegex(await page.locator('.events').first().innerText(), /memory-full/);
}
