import { existsSync } from 'node:fs';
import { type SharedKey, startManager } from '@memdb/clustermanager';
import test, { type ExecutionContext } from 'ava';
import { chromium, type Page } from 'playwright-core';
import { formatSecret } from '../../../src/config/key-ring.js';
import { OwnProcess } from '../../../src/platform/process/own-process.js';
import { JsonTelemetry } from '../../../src/platform/telemetry/json-telemetry.js';
import { managerApp } from '../../harness/support/manager-app.js';
import { RealNode, until } from '../../harness/support/real-node.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { connectionAt } from '../../redis/support/connection.js';
import { treeName } from '../dashboard/stage.js';

/** Its path on Debian. */
const executablePath = '/usr/bin/chromium';
const VIEWER = { id: 'watcher', secret: new Uint8Array(32).fill(4) };
const MARKUP = '<img/src=x/onerror=alert(1)>';

/** A node with some keys, its manager, and a page that has logged in with `key`. Undefined without a browser. */
async function logIn(t: ExecutionContext, key: SharedKey) {
  if (!existsSync(executablePath)) {
    t.log(`skipped: ${executablePath} is not installed`);
    t.pass();
    return undefined;
  }
  const process = new OwnProcess('1.2.3', new JsonTelemetry({ level: 'error', format: 'json' }), () => {});
  const node = await RealNode.start({}, undefined, { process });
  t.teardown(() => node.stop());
  const access = { adminKeys: [TEST_KEYS.admin], clientKeys: [TEST_KEYS.client], viewerKeys: [VIEWER] };
  const manager = await startManager({ ...managerApp({}).context.options, seeds: [node.node.address], ...access });
  t.teardown(() => manager.close());
  await manager.connected;
  const redis = await connectionAt(t, node);
  await redis.ask(`CLIENT SETNAME ${MARKUP}`, `SET user:${MARKUP} secret`, 'SET user:2 Bob', 'SET other 1');
  await redis.ask('SELECT 16', `HSET job:1 ${MARKUP} secret`, 'SELECT 0');
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
  t.teardown(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 390, height: 800 } });
  page.setDefaultTimeout(60_000);
  page.on('pageerror', ({ message }) => t.fail(message));
  await page.goto(`http://127.0.0.1:${manager.address.port}/`);
  await page.getByLabel('Admin key').fill(`${key.id}:${formatSecret(key.secret)}`);
  await page.keyboard.press('Enter');
  await page.locator('tr[data-state="up"]').waitFor();
  return { node, redis, page };
}

const tab = (page: Page, name: string): Promise<void> =>
  page.getByRole('navigation', { name: 'Views' }).getByText(name, { exact: true }).click();
const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();

/** Waits for a text, and checks that the page fits the phone and has made no element of stored markup. */
async function shows(t: ExecutionContext, page: Page, text: string): Promise<void> {
  await page.getByText(text).first().waitFor();
  t.is(await page.locator('img').count(), 0);
  t.true(await page.evaluate('document.documentElement.scrollWidth <= innerWidth'), text);
}

test.serial('an administrator browses, edits and deletes keys on a phone, and closes a connection', async (t) => {
  const stage = await logIn(t, TEST_KEYS.admin);
  if (stage === undefined) return;
  const { node, redis, page } = stage;
  await tab(page, 'Memory');
  await page.getByRole('link', { name: 'job:', exact: true }).click();
  await page.getByRole('link', { name: 'Browse these keys' }).click();
  await treeName(page, 'job:1').click();
  await shows(t, page, MARKUP);
  await press(page, 'Edit');
  await page.getByLabel('Value').fill('edited');
  await press(page, 'Store');
  await page.getByRole('dialog').waitFor({ state: 'hidden' });
  t.deepEqual(await redis.ask('SELECT 16', 'HGETALL job:1'), [MARKUP, 'edited']);
  await redis.ask('HSET job:1 later 1', 'SELECT 0');
  await shows(t, page, 'Hash of 2 elements');

  await tab(page, 'Keys');
  await page.getByLabel('Store', { exact: true }).selectOption('Database 16 (1 key)');
  await shows(t, page, 'job:');
  await page.getByLabel('Store', { exact: true }).selectOption('Main store');
  await treeName(page, 'user:').click();
  await shows(t, page, MARKUP);
  await page.keyboard.press('Delete');
  await shows(t, page, 'Found 2 keys.');
  t.is(await redis.ask('DBSIZE'), 3);
  await press(page, 'Delete 2 keys');
  await treeName(page, 'user:').waitFor({ state: 'hidden' });
  t.deepEqual(await redis.ask('KEYS *'), ['other']);

  await tab(page, 'Connections');
  await shows(t, page, MARKUP);
  await page.getByRole('row').filter({ hasText: MARKUP }).getByRole('button').click();
  await press(page, 'Disconnect');
  await until(() => node.node.redis?.connections === 0);
});

test.serial(
  'a viewer sees memory, activity and connections, but no value and no button that changes anything',
  async (t) => {
    const stage = await logIn(t, VIEWER);
    if (stage === undefined) return;
    const { redis, page } = stage;
    const views = {
      Memory: MARKUP,
      Activity: MARKUP,
      'Slow requests': '100 ms',
      Connections: MARKUP,
      Cluster: 'Nodes up',
    };
    for (const [name, text] of Object.entries(views)) {
      await redis.ask(`GET user:${MARKUP}`);
      await tab(page, name);
      await shows(t, page, text);
      t.deepEqual(
        await page.locator('main button:not(.copy)').allTextContents(),
        name === 'Memory' ? ['Show'] : [],
        name,
      );
      t.is(await page.getByRole('alert').count(), 0);
    }
    t.is(await page.getByRole('link', { name: 'Keys' }).count(), 0);
    await page.goto(`${page.url().split('#')[0]}#/keys?key=user%3A2`);
    await shows(t, page, 'A viewer sees no values.');
  },
);
