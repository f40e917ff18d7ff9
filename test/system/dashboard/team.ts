import { type Browser, type BrowserContextOptions, chromium, type Page } from 'playwright-core';
import type { DevCluster } from '../e2e/dev-process.js';
import { freePorts } from '../e2e/free-ports.js';
import { type Program, startMemDb } from '../e2e/memdb-process.js';
import { eventually } from '../e2e/moving.js';
import type { Teardown } from '../e2e/teardown.js';
import { CHROMIUM } from './stage.js';

/** Helpers for tests with several people and managers. */

const SLOW_MS = 60_000;

export interface ManagerProcess {
  readonly program: Program;
  readonly url: string;
}

/** Starts a further manager of the cluster, and waits until it is ready. */
export async function addManager(t: Teardown, dev: DevCluster): Promise<ManagerProcess> {
  const seeds = dev.cluster().nodes.map(({ address }) => address);
  const place = ['--listen', `127.0.0.1:${await freePorts(t, 1)}`, '--set', 'auth.keys_file=.memdb/keys.toml'];
  const program = startMemDb(t, ['manager', '--seeds', seeds.join(), ...place], { directory: dev.directory });
  const url = String((await program.logged('listening')).url);
  await eventually(async () => (await fetch(`${url}/readyz`)).ok);
  return { program, url };
}

export async function launchBrowser(t: Teardown): Promise<Browser> {
  const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
  t.teardown(() => browser.close());
  return browser;
}

/** A page at `url` on which somebody has logged in with `key`. */
export async function logIn(
  browser: Browser,
  url: string,
  key: string,
  options?: BrowserContextOptions,
): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
  context.setDefaultTimeout(SLOW_MS);
  const page = await context.newPage();
  await page.goto(url);
  await page.getByLabel('Admin key').fill(key);
  await page.keyboard.press('Enter');
  await page.locator('.top-bar').waitFor();
  return page;
}

/** Another tab with the same session, as "Duplicate tab" gives it. */
export async function copyTab(page: Page, url: string = page.url()): Promise<Page> {
  const storage = await page.evaluate('JSON.stringify(sessionStorage)');
  const copy = await page.context().newPage();
  await copy.goto(url);
  await copy.evaluate(`Object.assign(sessionStorage, ${storage})`);
  await copy.reload();
  await copy.locator('.top-bar').waitFor();
  return copy;
}

export function tokenOf(page: Page): Promise<string> {
  return page.evaluate("sessionStorage.getItem('memdb-token')");
}

export function showsHealth(page: Page, text: string | RegExp): Promise<void> {
  return page
    .locator('.top-bar .health', { hasText: text })
    .waitFor()
    .catch(async (cause) => {
      throw new Error(`the page does not say ${text}, but: ${await page.locator('body').innerText()}`, { cause });
    });
}
