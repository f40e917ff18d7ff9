import { existsSync } from 'node:fs';
import type { Client } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import type { Locator, Page } from 'playwright-core';
import { ProgramTeardown } from '../e2e/teardown.js';
import { CHROMIUM, DashboardStage, type Programs, treeName } from './stage.js';

// The cluster and the page that the tests of pages.long.test.ts share.

export const SHOP = '#/applications/shop';
const DESKTOP = { width: 1440, height: 900 };
const teardown = new ProgramTeardown();
const pageErrors: string[] = [];
export let stage: DashboardStage;
export let page: Page;
/** A client outside of all applications. */
export let db: Client;
export let shop: Programs;

test.before(async () => {
  if (!existsSync(CHROMIUM)) return;
  stage = await DashboardStage.start(teardown);
  [db, shop] = await Promise.all([stage.dev.connect(), stage.createApplication('shop', '16MiB')]);
  page = await stage.open('#/slow', { permissions: ['clipboard-read', 'clipboard-write'] });
  page.on('pageerror', ({ message }) => pageErrors.push(message));
});
test.after.always(() => teardown.end());

export function inBrowser(title: string, steps: (t: ExecutionContext) => Promise<void>): void {
  test.serial(title, async (t) => {
    if (!existsSync(CHROMIUM)) {
      t.log(`skipped: ${CHROMIUM} is not installed`);
      t.pass();
      return;
    }
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.setViewportSize(DESKTOP);
    await visit('#/slow');
    await page.getByRole('heading', { name: 'Slow requests' }).waitFor();
    await steps(t).catch(async (error: unknown) => {
      t.log((await page.locator('main').innerText()).replace(/^Database \d+ .*\n/gm, ''));
      throw error;
    });
    t.deepEqual(pageErrors.splice(0), []);
  });
}

export const visit = (fragment: string): Promise<unknown> => page.goto(`${stage.api.url}/${fragment}`);
export const button = (name: string, within: Locator | Page = page): Locator =>
  within.getByRole('button', { name, exact: true });
export const press = (name: string): Promise<void> => button(name).click();
export const dialog = (): Locator => page.getByRole('dialog');
export const shown = (text: string | RegExp, within: Locator | Page = page): Promise<void> =>
  within.getByText(text).first().waitFor();
export const valueIs = (text: string): Promise<void> =>
  page.getByRole('region', { name: 'Value' }).getByText(text).waitFor();
export const field = (): Locator => page.getByLabel('New value');
export const treeRow = (name: string): Locator => treeName(page, name).locator('..');
export const treeNames = (): Promise<string[]> => page.locator('.tree-name').allTextContents();
export const numbered = (prefix: string, count: number): (readonly [string, string])[] =>
  Array.from({ length: count }, (_, at) => [`${prefix}${10_000 + at}`, 'x'] as const);

export async function confirm(name: string): Promise<void> {
  await button(name, dialog()).click();
  await dialog().waitFor({ state: 'hidden' });
}

/** Searches, and gives the names that the tree then lists. */
export async function search(text: string, awaited: string): Promise<string[]> {
  await page.getByLabel('Prefix').fill(text);
  await page.keyboard.press('Enter');
  await page.locator('.tree-item[aria-level="1"]').getByText(awaited, { exact: true }).waitFor();
  await page.locator('.tree').getByText('Loading…').waitFor({ state: 'hidden' });
  return treeNames();
}

/** The next request to that route is applied, but the page gets no answer. */
export function loseReply(route: string): Promise<unknown> {
  let isLost = false;
  return page.route(`**/${route}?*`, async (request) => {
    if (isLost || request.request().method() !== 'POST') return request.fallback();
    isLost = true;
    await request.fetch();
    await request.abort();
  });
}

export async function isInView(element: Locator): Promise<boolean> {
  const [box, view] = [await element.boundingBox(), page.viewportSize()];
  if (box === null || view === null) return false;
  return box.x >= 0 && box.y >= 0 && box.x + box.width <= view.width && box.y + box.height <= view.height + 1;
}

/** Waits for what the page says of an action whose dialog has closed. */
export const outcome = (text: string | RegExp): Promise<void> =>
  shown(text, page.getByRole('region', { name: 'Your actions' }));

/** Presses a button that copies, and gives what the clipboard then has. */
export async function copied(within: Locator): Promise<string> {
  await within
    .getByRole('button', { name: /^Copy the name/ })
    .first()
    .click();
  await within
    .getByRole('button', { name: /^Copied the name/ })
    .first()
    .waitFor();
  return page.evaluate('navigator.clipboard.readText()');
}

/** Keeps the requests of this method to that route from the manager, as if it were frozen, until the returned function is called. */
export async function holdRequests(method: string, route: string | RegExp): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  await page.route(route, async (request) => {
    if (request.request().method() === method) await promise;
    await request.fallback();
  });
  return resolve;
}
