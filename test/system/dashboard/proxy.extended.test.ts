import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import type { Page } from 'playwright-core';
import { makeTlsPair, type Pair } from '../../harness/support/tls-pair.js';
import { freePorts } from '../e2e/free-ports.js';
import { ManagerApi } from '../e2e/manager-api.js';
import { repository, temporaryDirectory } from '../e2e/memdb-process.js';
import { eventually } from '../e2e/moving.js';
import { CHROMIUM, DashboardStage, treeName } from './stage.js';
import { addManager, copyTab, launchBrowser, logIn, showsHealth, tokenOf } from './team.js';

/** Its path on Debian. */
const NGINX = '/usr/sbin/nginx';

/** Runs the manual's configuration before these managers, and returns the URL of the dashboard. */
async function startNginx(t: ExecutionContext, managers: readonly string[], { cert, key }: Pair): Promise<string> {
  const directory = temporaryDirectory(t);
  const port = await freePorts(t, 1);
  const manual = readFileSync(join(repository, 'docs/reference/manager.md'), 'utf8');
  const hosts = managers.map((url) => new URL(url).host);
  const site = (/```nginx\n(.*?)```/s.exec(manual)?.[1] ?? '')
    .replaceAll(/10\.0\.0\.\d:8080/g, () => hosts.shift() ?? '')
    .replace('listen 443', `listen 127.0.0.1:${port}`);
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`);
  const main = 'daemon off; master_process off; pid nginx.pid; events {}';
  const files = {
    'memdb.pem': cert,
    'memdb.key': key,
    'nginx.conf': `${main} http { access_log off; ${folders.join(' ')} ${site} }`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const nginx = spawn(NGINX, ['-p', directory, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'inherit' });
  t.teardown(() => nginx.kill('SIGKILL'));
  await Promise.race([
    eventually(async () => nginx.exitCode !== null || existsSync(join(directory, 'nginx.pid'))),
    once(nginx, 'error'),
  ]);
  return `https://127.0.0.1:${port}/memdb/`;
}

async function edit(page: Page, name: string, value: string): Promise<void> {
  await treeName(page, name).click();
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  await page.getByLabel('New value').fill(value);
  await page.keyboard.press('Control+Enter');
  await page.getByLabel('New value').waitFor({ state: 'hidden' });
}

test('two managers behind nginx, over HTTPS and under a path: both logins, edits, a frozen manager and the logout', async (t) => {
  const pair = await makeTlsPair('proxy');
  if (pair === undefined || ![CHROMIUM, NGINX].every(existsSync)) {
    t.log(`skipped: it needs openssl, ${CHROMIUM} and ${NGINX}`);
    t.pass();
    return;
  }
  t.timeout(5 * 60_000);
  const stage = await DashboardStage.start(t);
  await (await stage.createApplication('neighbour', '2MiB')).db.set('theirs', 'x');
  const { db } = await stage.createApplication('shop', '2MiB');
  await db.set('plan', 'free');
  const managers = [await addManager(t, stage.dev), await addManager(t, stage.dev)];
  const urls = managers.map(({ url }) => url);
  const url = await startNginx(t, urls, pair);
  const browser = await launchBrowser(t);
  const options = { ignoreHTTPSErrors: true };
  const admin = await logIn(browser, `${url}#/applications/shop`, stage.dev.cluster().adminUrl, options);
  const team = await logIn(browser, url, (await stage.api.call('GET', '/applications/shop')).body.clientUrl, options);
  const pages = [admin, team];
  for (const page of pages) {
    page.on('pageerror', ({ message }) => t.fail(message));
    page.on('request', (request) => t.true(request.url().startsWith(url), request.url()));
    await showsHealth(page, 'Healthy');
  }

  await edit(team, 'plan', 'by the team');
  t.is(await db.get('plan'), 'by the team');
  await edit(admin, 'plan', 'by the administrator');
  await team.getByText('by the administrator').waitFor();
  t.notRegex(await team.locator('body').innerText(), /neighbour/);

  const viewersOf = async (at: string): Promise<number> =>
    Number(/^memdb_manager_viewers\S* (\d+)/m.exec(await (await fetch(`${at}/metrics`)).text())?.[1]);
  const [frozen, other] = (await viewersOf(urls[0])) > 0 ? managers : [...managers].reverse();
  frozen.program.signal('SIGSTOP');
  const frozenMs = performance.now();
  await Promise.any(pages.map((page) => page.getByText('What is shown is stale').waitFor()));
  t.log(`marked as stale after ${Math.round(performance.now() - frozenMs)} ms`);
  await eventually(async () => (await viewersOf(other.url)) === pages.length);
  for (const page of pages) await showsHealth(page, 'Healthy');
  t.log(`both pages followed the other manager after ${Math.round(performance.now() - frozenMs)} ms`);

  const tokens = [await tokenOf(team), await tokenOf(admin)];
  await team.getByRole('button', { name: 'Log out' }).click();
  await team.getByText('You have logged out').waitFor();
  frozen.program.signal('SIGCONT');
  const statusesOf = (token: string): Promise<number[]> =>
    Promise.all(urls.map(async (at) => (await new ManagerApi(at, token).call('GET', '/applications')).status));
  t.deepEqual(await statusesOf(tokens[0]), [401, 401], 'also at the manager that slept through the logout');
  t.deepEqual(await statusesOf(tokens[1]), [200, 200]);

  const copy = await copyTab(admin);
  await showsHealth(copy, 'Healthy');
  await admin.getByRole('button', { name: 'Log out' }).click();
  await admin.getByText('You have logged out').waitFor();
  t.deepEqual(await statusesOf(tokens[1]), [401, 401]);
  await copy.getByText('Your session has ended').waitFor();

  for (const { program } of managers) program.signal('SIGKILL');
  await admin.getByLabel('Admin key').fill(stage.dev.cluster().adminUrl);
  await admin.keyboard.press('Enter');
  await admin.getByText('A proxy in front of it reports the HTTP status 502').waitFor();
});
