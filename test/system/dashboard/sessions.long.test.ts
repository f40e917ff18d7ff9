import { appendFileSync, existsSync } from 'node:fs';
import { join } from 'node:path';
import { startManager } from '@memdb/clustermanager';
import test, { type ExecutionContext } from 'ava';
import type { Browser } from 'playwright-core';
import { parseAddress } from '../../../src/config/address.js';
import { managerApp } from '../../harness/support/manager-app.js';
import { RawSpace } from '../../harness/support/raw-space.js';
import { isRefused } from '../../provisioning/staged-applications.js';
import { ManagerApi } from '../e2e/manager-api.js';
import { runMemDb } from '../e2e/memdb-process.js';
import { CHROMIUM, DashboardStage, treeName } from './stage.js';
import { addManager, copyTab, launchBrowser, logIn, type ManagerProcess, showsHealth, tokenOf } from './team.js';

interface Scene {
  readonly t: ExecutionContext;
  readonly stage: DashboardStage;
  readonly browser: Browser;
  readonly second: ManagerProcess;
  readonly adminUrl: string;
}

test('sessions of the dashboard end everywhere, and a page without its manager says that it is stale', async (t) => {
  if (!existsSync(CHROMIUM)) {
    t.log(`skipped: ${CHROMIUM} is not installed`);
    t.pass();
    return;
  }
  const stage = await DashboardStage.start(t, { MEMDB_STORAGE_MAX_ENTRIES: '200' });
  const [browser, second] = await Promise.all([launchBrowser(t), addManager(t, stage.dev)]);
  const scene = { t, stage, browser, second, adminUrl: stage.dev.cluster().adminUrl };
  await showsOwnApplicationAlone(scene);
  await showsViewerNoValue(scene);
  await logsOutEverywhere(scene);
  await endsWithItsTime(scene);
  await wordsErrorsOfProxy(scene);
  await marksStalePage(scene);
});

async function showsOwnApplicationAlone({ t, stage, browser, second }: Scene): Promise<void> {
  await (await stage.createApplication('neighbour', '2MiB')).db.set('theirs', 'x');
  const { db } = await stage.createApplication('shop', '2MiB');
  await Promise.all([db.set('plan', 'free'), db.atomic(1).set('job', 'first'), db.counter('visits').add(3n)]);
  const everybody = await stage.dev.connect();
  for (const [name, queue] of [
    ['shop', 'own-queue'],
    ['neighbour', 'neighbours'],
  ])
    await new RawSpace(everybody, `${name}:work`, `${name}:${queue}`).enqueue('{}');
  await db.lock('nightly', { leaseMs: 600_000 });
  const { clientUrl } = (await stage.api.call('GET', '/applications/shop')).body;
  const page = await logIn(browser, `${second.url}/#/applications/neighbour`, clientUrl);
  const refused: string[] = [];
  page.on('response', (response) => void (response.status() === 403 && refused.push(response.url())));
  await showsHealth(page, 'Healthy');
  await treeName(page, 'plan').click();
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  await page.getByLabel('New value').fill('paid');
  await page.keyboard.press('Control+Enter');
  await page.getByLabel('New value').waitFor({ state: 'hidden' });
  t.is(await db.get('plan'), 'paid');
  await db.set('plan', 'followed');
  await page.getByText('followed').waitFor();
  await page.goto(`${second.url}/#/applications/shop?database=1&key=job`);
  await page.getByText('first', { exact: true }).waitFor();
  await db.atomic(1).set('job', 'second');
  await page.getByText('second', { exact: true }).waitFor();
  for (const [tab, text] of [
    ['Counters', 'visits'],
    ['Locks', 'nightly'],
    ['Jobs', 'own-queue'],
    ['Activity', 'Slow requests'],
    ['Connections', 'Redis, db'],
  ]) {
    await page.getByRole('link', { name: tab, exact: true }).click();
    await page.getByText(text).first().waitFor();
    t.notRegex(await page.locator('body').innerText(), /neighbour|Disconnect|Applications/);
  }
  await runMemDb(t, ['setting', 'log.slow', '1ms'], { directory: stage.dev.directory });
  await page.getByRole('link', { name: 'Activity', exact: true }).click();
  const slow = page.getByRole('region', { name: 'Slow requests' }).getByRole('row', { name: /attachment .*in work/ });
  while (!(await slow.first().isVisible())) await db.space('work').set('attachment', 'x'.repeat(10_000));
  t.deepEqual(refused, []);
  await stage.api.call('POST', '/applications/shop/rotate');
  await db.close();
  await stage.api.call('POST', '/applications/shop/rotate/finish');
  await page.getByText('Your session has ended').waitFor();
  await page.context().close();
}

async function showsViewerNoValue({ t, stage, browser, second }: Scene): Promise<void> {
  const stdout = `${(await runMemDb(t, ['keygen', '--role', 'viewer'], { directory: stage.dev.directory })).stdout}`;
  appendFileSync(join(stage.dev.directory, '.memdb/keys.toml'), `\n${stdout}`);
  second.program.signal('SIGHUP');
  await second.program.logged('reloaded');
  const page = await logIn(browser, `${second.url}/#/`, /secret = "(.*)"/.exec(stdout)?.[1] ?? '');
  const refused: string[] = [];
  page.on('response', (response) => void (response.status() === 403 && refused.push(response.url())));
  for (const [fragment, text] of [
    ['', 'node 3'],
    ['applications', 'neighbour'],
    ['jobs', 'shop:own-queue'],
    ['keys', 'A viewer sees no values'],
    ['applications/shop', 'Hottest keys'],
  ]) {
    await page.goto(`${second.url}/#/${fragment}`);
    await page.getByText(text).first().waitFor();
    t.is(await page.locator('main button:not(.copy, [type=submit])').count(), 0, fragment);
  }
  t.deepEqual([await page.locator('nav a').allTextContents(), refused], [['Activity', 'Jobs', 'Connections'], []]);
  await page.context().close();
}

/** The nodes are full meanwhile. */
async function logsOutEverywhere({ t, stage, browser, second, adminUrl }: Scene): Promise<void> {
  const db = await stage.dev.connect();
  await Promise.all(
    Array.from({ length: 250 }, (_, at) => isRefused(db.set(`filler:${at}`, 'x', { consistency: 'all' }))),
  );
  t.true(await isRefused(db.set('one more', 'x', { consistency: 'serial' })));
  const page = await logIn(browser, stage.api.url, adminUrl);
  const copies = [await copyTab(page), await copyTab(page, second.url)];
  const token = await tokenOf(page);
  const watch = await fetch(`${second.url}/v1/watch?from=now`, { headers: { Authorization: `Bearer ${token}` } });
  for (const copy of copies) await showsHealth(copy, 'Critical');
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByText('You have logged out').waitFor();
  for (const url of [second.url, stage.api.url])
    t.is((await new ManagerApi(url, token).call('DELETE', '/applications/neighbour')).status, 401);
  for (const copy of copies) await copy.getByText('Your session has ended').waitFor();
  t.regex(await watch.text(), /not-authenticated/);
  t.deepEqual(
    (await stage.api.call('GET', '/keys?prefix=_w&encoding=base64url')).body.keys,
    [],
    'no listing shows the record',
  );
  await db.deleteRange({ prefix: 'filler:' });
  await page.context().close();
}

/** The setting allows no session that is short enough for a test. */
async function endsWithItsTime({ t, stage, browser, adminUrl }: Scene): Promise<void> {
  const { username, password } = new URL(adminUrl.replace(/,.*/, ''));
  const manager = await startManager({
    ...managerApp({}).context.options,
    seeds: stage.dev.cluster().nodes.flatMap(({ address }) => parseAddress(address) ?? []),
    adminKeys: [{ id: username, secret: Buffer.from(password, 'base64url') }],
    clientKeys: [],
    sessionMs: 5000,
  });
  try {
    const url = `http://127.0.0.1:${manager.address.port}`;
    const page = await logIn(browser, `${url}/#/applications`, adminUrl);
    const token = await tokenOf(page);
    await page.getByText('Your session has ended').waitFor();
    t.is((await new ManagerApi(url, token).call('GET', '/cluster')).status, 401);
    t.true(page.url().endsWith('#/applications'), 'the next login leads back to the same view');
    await page.context().close();
  } finally {
    await manager.close();
  }
}

async function wordsErrorsOfProxy({ t, stage, browser, adminUrl }: Scene): Promise<void> {
  const page = await logIn(browser, `${stage.api.url}/#/applications/neighbour`, adminUrl);
  await page.getByText('of 2.0 MiB').waitFor();
  // The live feed goes on, as it does when only one of two managers hangs.
  await page.route('**/api/v1/**', () => {});
  await page.getByText('What is shown may be stale').first().waitFor();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.route('**/api/v1/**', (route) => route.fulfill({ status: 502, body: '<html>Bad Gateway</html>' }));
  await page.reload();
  await page.getByText('A proxy in front of it reports the HTTP status 502').first().waitFor();
  const token = await tokenOf(page);
  await page.getByRole('button', { name: 'Log out' }).click();
  await page.getByText('You are not logged out everywhere yet').waitFor();
  t.notRegex(await page.locator('body').innerText(), /JSON/);
  await page.unrouteAll();
  await page.getByText('You have logged out').waitFor();
  t.is((await new ManagerApi(stage.api.url, token).call('GET', '/cluster')).status, 401);
  await page.context().close();
}

async function marksStalePage({ t, stage, browser, second, adminUrl }: Scene): Promise<void> {
  const page = await logIn(browser, second.url, adminUrl);
  const ended = (await new ManagerApi(stage.api.url, '').call('POST', '/login', { adminKey: adminUrl })).body.token;
  await showsHealth(page, 'Healthy');
  second.program.signal('SIGSTOP');
  const frozenMs = performance.now();
  await showsHealth(page, 'No connection');
  t.log(`the page was marked as stale after ${Math.round(performance.now() - frozenMs)} ms`);
  await page.getByText('What is shown is stale').waitFor();
  t.not(await page.evaluate("getComputedStyle(document.querySelector('main').lastElementChild).opacity"), '1');
  await fetch(`${stage.api.url}/api/v1/logout`, { method: 'POST', headers: { Authorization: `Bearer ${ended}` } });
  const { nodes } = stage.dev.cluster();
  await (await stage.dev.connect()).set('after the logout', 'x', { consistency: 'all' });
  for (const { pid } of nodes.slice(1)) process.kill(pid as number, 'SIGKILL');
  second.program.signal('SIGCONT');
  await showsHealth(page, 'Critical');
  t.is(await page.getByText('What is shown is stale').count(), 0);
  t.is((await new ManagerApi(second.url, await tokenOf(page)).call('GET', '/cluster')).status, 200);
  t.is((await new ManagerApi(second.url, ended).call('GET', '/cluster')).status, 401, 'also without a quorum');
}
