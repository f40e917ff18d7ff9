import { existsSync } from 'node:fs';
import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import type { Document } from '../e2e/manager-api.js';
import { CHROMIUM, DashboardStage, type Programs, treeName } from './stage.js';

const MARKUP = '<img/src=x/onerror=alert(1)>';
const ODD = `${MARKUP}&key=?#%41 é`;
const ORDER = `{"id":9007199254740993,"${MARKUP}":["</code>${MARKUP}"]}`;
const BINARY = Buffer.from('bin\xff:\xfe', 'latin1');
const MANY = Array.from({ length: 130 }, (_, at) => `many:${100 + at}`);

interface Scene extends Programs {
  readonly t: ExecutionContext;
  readonly stage: DashboardStage;
}

test('the REST API and the page of an application show all that it has, by its own names', async (t) => {
  const stage = await DashboardStage.start(t);
  const neighbour = await stage.createApplication('shop2', '2MiB');
  await Promise.all([
    neighbour.db.lock('foreign'),
    neighbour.db.counter('foreign').add(1n),
    neighbour.redis.set('foreign', 1),
  ]);
  const scene = { t, stage, ...(await stage.createApplication('shop', '16MiB')) };
  await stock(scene);
  await namesStores(scene);
  await namesApplications(scene);
  if (!existsSync(CHROMIUM)) return t.log(`skipped: ${CHROMIUM} is not installed`);
  const page = await stage.open('#/applications');
  page.on('pageerror', ({ message }) => t.fail(message));
  await page.getByRole('link', { name: 'shop', exact: true }).click();
  await shows(scene, page, 'of 16.0 MiB');
  await browsesByKeyboard(scene, page);
  await edits(scene, page);
  await editsElementAndWarnsOfLock(scene, page);
  await page.setViewportSize({ width: 360, height: 800 });
  await browsesRedisOnPhone(scene, page);
  await showsOtherTabs(scene, page);
  await listsUnsorted({ ...scene, ...neighbour }, page);
  await (await stage.createApplication('queue', '2MiB')).redis.set('job', 1);
  const { clients } = (await stage.api.call('GET', '/activity?application=queue')).body;
  t.deepEqual(
    clients.flatMap(({ errors }: Document) => errors),
    [],
  );
  await page.unrouteAll();
  await page.goto(`${stage.api.url}/#/applications/queue`);
  await shows(scene, page, 'No keys here. The Redis store has 1 key.');
});

async function stock({ db, redis }: Scene): Promise<void> {
  for (const store of [db, db.atomic(1)]) {
    await store.setMany(MANY.map((name) => [name, 'x'] as const));
    await store.set(`${MARKUP}:${ODD}`, ORDER, { ttlMs: 3_600_000 });
    await store.set(BINARY, BINARY);
    await store.hash('cart').set(MARKUP, ORDER);
  }
  await db.counter(MARKUP).add(9_007_199_254_740_993n, { consistency: 'quorum' });
  await db.election(`lock:${MARKUP}`, { leaseMs: 600_000 }).campaign(`first ${MARKUP}`);
  await redis.client('SETNAME', MARKUP);
  await redis.select(1);
}

async function namesStores({ t, stage: { api }, db }: Scene): Promise<void> {
  const get = async (path: string): Promise<Document> => (await api.call('GET', path)).body;
  const keysOf = (rows: Document[]): string[] => rows.map(({ key }) => key);
  for (const [query, store] of [
    ['store=main', db],
    ['database=1', db.atomic(1)],
  ] as const) {
    const tree = `/applications/shop/tree?${query}&prefix=many:`;
    const first = await api.until(tree, ({ rows }) => rows.length === 100);
    const second = await get(`${tree}&cursor=${first.cursor}`);
    t.deepEqual([keysOf([...first.rows, ...second.rows]), second.cursor], [MANY, null]);
    t.deepEqual(first.rows[0], { key: MANY[0], type: 'string', bytes: 1, expiresAt: null });
    const place = `application=shop&${query}`;
    t.like(await api.call('PUT', `/keys/new?${place}`, { value: query }), { body: { key: 'new' } });
    t.is(await store.get('new'), query);
    t.like(await get(`/keys/new/content?${place}`), { key: 'new', type: 'string', value: query });
    await api.call('DELETE', `/keys/new?${place}`);
    t.is(await store.get('new'), undefined);
  }
  t.like((await get('/keys?application=shop&database=1&prefix=c')).keys, [
    { key: 'cart', store: 'redis', database: 1 },
  ]);
  t.regex((await get('/keys/cart?application=shop&database=1')).why, /^Database 1 of shop's Redis store /);
  t.is((await get(`/counters/${encodeURIComponent(MARKUP)}?application=shop`)).value, '9007199254740993');
  for (const [query, status] of [
    ['application=shop2&database=4', 400],
    ['application=shop&store=main&database=0', 400],
    ['store=redis', 400],
    ['application=', 404],
  ] as const)
    t.is((await api.call('DELETE', `/keys/cart?${query}`)).status, status, query);
}

async function namesApplications({ t, stage, redis }: Scene): Promise<void> {
  const { api } = stage;
  const inRedis = { application: 'shop', store: 'redis', storeDatabase: 1 };
  t.like((await api.call('GET', '/usage?application=shop&database=1')).body.largest[0], inRedis);
  const { prefixes } = (await api.call('GET', '/usage?application=shop&prefix=many')).body;
  t.deepEqual(prefixes.map(({ store, keys }: Document) => `${store} ${keys}`).sort(), ['main 130', 'redis 130']);
  await api.call('POST', '/applications/shop/rotate');
  t.regex(JSON.stringify((await api.call('GET', '/events')).body), /issued a second secret for the application shop/);
  const rotated = await stage.connect('shop');
  await Promise.all([redis.strlen('one'), rotated.redis.llen('other')]);
  const { clients } = (await api.call('GET', '/activity?application=shop')).body;
  const operations = clients[0].operations.map(({ name }: Document) => name);
  t.true(
    clients.length === 1 && operations.includes('strlen') && operations.includes('llen'),
    'both secrets count together',
  );
  const { connections } = (await api.call('GET', '/connections?application=shop')).body;
  t.like(
    connections.find(({ clientName }: Document) => clientName === MARKUP),
    inRedis,
  );
  t.is(new Set(connections.map(({ clientKey }: Document) => clientKey)).size, 2);
  // It waits until its client is closed.
  void Promise.allSettled([rotated.db.election(`lock:${MARKUP}`).campaign('second')]);
  const [{ holder, waiters }] = (await api.until('/applications/shop/locks', ({ locks }) => locks[0]?.waiting === 1))
    .locks;
  const open: Document[] = (await api.call('GET', '/connections')).body.connections;
  const keyIds = [holder, ...waiters].map(({ address }) => open.find((one) => one.address === address)?.clientKey);
  const { keyId } = (await api.call('GET', '/applications/shop')).body;
  t.deepEqual(keyIds, [open.find(({ clientName }) => clientName === MARKUP).clientKey, keyId]);
}

/** Waits for a text. The page must fit, make no element of stored markup, and say nothing of the cluster or a neighbour. */
async function shows({ t }: Scene, page: Page, text: string | RegExp): Promise<void> {
  await page.getByText(text).filter({ visible: true }).first().waitFor();
  t.is(await page.locator('img').count(), 0);
  t.true(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), `${text}`);
  t.notRegex(
    `${await page.locator('body').innerText()} ${page.url()}`,
    /ballot|epoch|replica|proposer|partition|(database|db)[ =]\d\d|shop:|foreign/i,
  );
}

async function type(page: Page, ...keys: string[]): Promise<void> {
  for (const key of keys) await page.keyboard.press(key);
}

const press = (page: Page, name: string): Promise<void> => page.getByRole('button', { name, exact: true }).click();
const tab = (page: Page, name: string): Promise<void> => page.getByRole('link', { name, exact: true }).click();
const names = (page: Page): Promise<string[]> => page.locator('.tree-name').allTextContents();

async function browsesByKeyboard(scene: Scene, page: Page): Promise<void> {
  const { t } = scene;
  await shows(scene, page, 'many:');
  t.deepEqual(await names(page), [`${MARKUP}:`, 'bin\\xff:', 'cart', 'lock:', 'many:']);
  await type(page, '/', 'Tab', 'Tab', 'Tab', 'Tab', 'End', 'ArrowRight');
  await shows(scene, page, 'Show more');
  await type(page, 'End', 'Enter');
  await treeName(page, 'many:229').waitFor();
  t.is(await page.locator('.tree:focus-visible .active .tree-name').textContent(), '200');
  await type(page, 'ArrowLeft', 'ArrowLeft', 'Home', 'ArrowRight');
  await shows(scene, page, ODD);
  t.is((await names(page)).length, 6);
  await type(page, 'ArrowDown', 'Enter');
  await shows(scene, page, '9007199254740993');
  await page.reload();
  await page.getByRole('treeitem', { selected: true }).getByText(ODD).waitFor();
  await shows(scene, page, '9007199254740993');
  const lines = (): Promise<string[]> => page.locator('.json-line').allTextContents();
  t.deepEqual(await lines(), ['{', '"id": 9007199254740993,', `"${MARKUP}": [`, `"</code>${MARKUP}"`, ']', '}']);
  await page.getByLabel('Content of').press('Enter');
  t.is((await lines())[2], `"${MARKUP}": [ … ]`);
}

async function edits(scene: Scene, page: Page): Promise<void> {
  const { t, db } = scene;
  const key = `${MARKUP}:${ODD}`;
  await press(page, 'Edit');
  await page.getByLabel('New value').fill('typed');
  await db.set(key, 'by another', { ttlMs: 3_600_000 });
  const { expiresAt } = await db.getVersion(key);
  await shows(scene, page, 'The key has changed since');
  await type(page, 'Control+Enter');
  await shows(scene, page, 'Not stored, because the key has changed');
  t.deepEqual([await page.getByLabel('Current value').textContent(), await db.get(key)], ['by another', 'by another']);
  await type(page, 'Control+Enter');
  await page.locator('button:focus', { hasText: 'Edit' }).waitFor();
  t.like(await db.getVersion(key), { value: 'typed', expiresAt });
  await press(page, 'Expiry…');
  await press(page, 'Never');
  await press(page, 'Set expiry');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
  t.is((await db.getVersion(key)).expiresAt, undefined);
  await type(page, 'Escape');
  await page.locator('.tree:focus').waitFor();
  await type(page, 'Delete');
  await press(page, 'Delete');
  await treeName(page, `${MARKUP}:`).waitFor({ state: 'hidden' });
  await type(page, 'End', 'Delete');
  await shows(scene, page, "many: in shop's main store");
  await press(page, 'Delete 130 keys');
  await treeName(page, 'many:').waitFor({ state: 'hidden' });
  t.deepEqual([await db.get(key), await db.get(MANY[0]), await db.atomic(1).get(MANY[0])], [undefined, undefined, 'x']);
}

async function editsElementAndWarnsOfLock(scene: Scene, page: Page): Promise<void> {
  const { t, db } = scene;
  await treeName(page, 'cart').click();
  await press(page, 'Edit');
  await db.hash('cart').set(MARKUP, 'by another');
  await press(page, 'Store');
  await shows(scene, page, 'The element has changed since it was shown');
  t.is(await db.hash('cart').get(MARKUP), 'by another');
  await press(page, 'Cancel');
  await treeName(page, 'lock:').click();
  await type(page, 'Delete');
  await page.getByRole('dialog').getByText('1 held lock stays').waitFor();
  await press(page, 'Cancel');
  await treeName(page, `lock:${MARKUP}`).click();
  await shows(scene, page, 'This key is a held lock');
  await press(page, 'Close the key');
}

async function browsesRedisOnPhone(scene: Scene, page: Page): Promise<void> {
  const { t, redis } = scene;
  await press(page, 'Redis store');
  await shows(scene, page, 'many:');
  await page.locator('.tree').focus();
  await type(page, 'End', 'Delete');
  await shows(scene, page, 'Found 130 keys');
  await page.goBack();
  await treeName(page, 'lock:').waitFor();
  t.is(await page.getByRole('dialog').count(), 0, 'a deletion does not follow the Back button into the other store');
  await page.goForward();
  await shows(scene, page, 'many:');
  await treeName(page, 'cart').click();
  await shows(scene, page, `"</code>${MARKUP}"`);
  await page.locator('h2:focus').waitFor();
  await page.goBack();
  await treeName(page, 'bin\\xff:').click();
  await treeName(page, 'bin\\xff:\\xfe').click();
  await shows(scene, page, '62 69 6e ff 3a fe');
  await press(page, 'Close the key');
  await press(page, 'Add key');
  await page.getByLabel("Its name in database 1 of shop's Redis store").fill('many:22/new');
  await type(page, 'Enter');
  await page.getByLabel('New value').fill(MARKUP);
  await press(page, 'Store');
  await shows(scene, page, 'Size 28 B');
  t.is(await redis.get('many:22/new'), MARKUP);
  await press(page, 'Close the key');
  await press(page, 'Reverse the order');
  await page.getByLabel('Folders').selectOption('/');
  await page.getByLabel('Prefix').fill('many:22*');
  await page.locator('.tree-item:last-child', { hasText: 'many:22/' }).waitFor();
  t.deepEqual(await names(page), [...MANY.slice(-10).reverse(), 'many:22/']);
}

async function showsOtherTabs(scene: Scene, page: Page): Promise<void> {
  const { t, db, redis } = scene;
  await tab(page, 'Counters');
  await shows(scene, page, 'Last searched');
  await db.counter('later').add(1n, { consistency: 'quorum' });
  await db.counter(MARKUP).add(2n);
  await shows(scene, page, '9,007,199,254,740,995');
  await press(page, 'Find new counters');
  await shows(scene, page, 'later');
  await tab(page, 'Locks');
  await shows(scene, page, `first ${MARKUP} at 127.0.0.1:`);
  await shows(scene, page, 'second at 127.0.0.1:');
  await tab(page, 'Connections');
  await shows(scene, page, 'shop/1');
  await tab(page, 'Activity');
  // The page has only the errors of the last seconds.
  while (!(await page.getByRole('cell', { name: 'WRONGTYPE' }).isVisible())) await t.throwsAsync(redis.get('cart'));
  await shows(scene, page, 'WRONGTYPE');
  await page.getByRole('row').filter({ hasText: 'shop/1' }).getByRole('link', { name: 'cart' }).first().click();
  await shows(scene, page, 'Hash of 1 element');
}

/** A full application has no room for an index, and one that is said to be large gets it only on request. */
async function listsUnsorted({ t, stage: { api }, db }: Scene, page: Page): Promise<void> {
  for (let at = 0; at < 10; at++) await db.set(`big:${at}`, 'x'.repeat(2 ** 17), { consistency: 'all' });
  t.is((await api.call('PATCH', '/applications/shop2', { memory: '1MiB' })).status, 200);
  const { applications } = await api.until('/applications', (list) =>
    list.applications.some(({ limitState }: Document) => limitState === 'reached'),
  );
  const json = { applications: applications.map((one: Document) => ({ ...one, usedBytes: 2 ** 30 })) };
  await page.route('**/api/v1/applications', (route) => route.fulfill({ json }));
  await page.goto(`${api.url}/#/applications/shop2`);
  await page.getByText('shop2 has reached its memory limit').waitFor();
  await page.getByText('To sort a store this large').waitFor();
  t.is(
    (await api.until('/applications/shop2/tree?store=main&prefix=big:', ({ rows }) => rows?.length > 0)).rows.length,
    10,
  );
  // Only a full node has no room for the index.
  await page.route('**/api/v1/applications/shop2/tree?*', (route) =>
    route.fulfill({ status: 507, json: { code: 'memory-full', detail: 'No room.' } }),
  );
  await press(page, 'Sort them');
  await page.getByText('There is no room for an index').waitFor();
  await treeName(page, 'big:0').waitFor();
  t.like((await api.call('GET', '/applications/shop2/locks')).body.locks, [{ key: 'foreign' }]);
}
