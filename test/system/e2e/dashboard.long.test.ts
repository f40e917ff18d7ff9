import { existsSync } from 'node:fs';
import { type Client, connect } from '@memdb/client';
import { resultsOf } from '@memdb/client/tools';
import test, { type ExecutionContext } from 'ava';
import { type Browser, chromium, type Locator, type Page } from 'playwright-core';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { RELEASE } from '../../../src/model/release.js';
import { startDev, stopDev } from './dev-process.js';
import { isAlive, runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';
import { startPathProxy } from './path-proxy.js';

/** Its path on Debian. */
const executablePath = '/usr/bin/chromium';
/** Allows for a slow machine; the page itself is fast. */
const SLOW_MS = 60_000;

const ENTRIES_MAX = 10_000;

const themes = ['light', 'dark'] as const;
const widths = [1440, 400] as const;

test.serial(
  'a dashboard user logs in, kills a node after a confirmation that names it, and sees it come back',
  async (t) => {
    const browser = await openBrowser(t);
    if (browser === undefined) return;
    const directory = temporaryDirectory(t);
    const dev = await startDev(t, directory);
    const { manager, adminUrl, nodes } = dev.cluster();
    // Behind a proxy with a path prefix, which is stricter than direct access.
    const url = await startPathProxy(t, '/ops/memdb/', manager?.url ?? '');
    const page = await openPage(browser);
    const problems: string[] = [];
    page.on('pageerror', ({ message }) => problems.push(message));
    const foreign: string[] = [];
    page.on('request', (request) => {
      if (!request.url().startsWith(url) && !request.url().startsWith('data:')) foreign.push(request.url());
    });
    await page.goto(url);
    await page.getByLabel('Admin key').fill('wrong');
    await page.getByRole('button', { name: 'Log in' }).click();
    await page.getByRole('alert').waitFor();
    await page.getByLabel('Admin key').fill(adminUrl);
    // By keyboard alone.
    await page.keyboard.press('Enter');
    for (const number of [1, 2, 3]) await row(page, number, 'up').waitFor();
    await health(page, 'Healthy').waitFor();
    await row(page, 1, 'up').getByText(RELEASE).waitFor();
    await page.getByText(`format ${FORMAT_HIGHEST}`).waitFor();

    await followsKey(t, page, await dev.connect());
    await goesBack(t, browser, page, adminUrl);
    const victim = nodes.find(({ number }) => number === 3);
    await page.getByRole('button', { name: 'Kill node 3' }).click();
    const dialog = page.getByRole('dialog', { name: 'Kill node 3?' });
    await dialog.getByText(victim?.address ?? '', { exact: false }).waitFor();
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'hidden' });
    t.true(isAlive(victim?.pid ?? 0), 'Escape kills nobody');
    await page.getByRole('button', { name: 'Kill node 3' }).click();
    await dialog.getByRole('button', { name: 'Kill node 3' }).click();
    await row(page, 3, 'dead').waitFor();
    await health(page, 'Degraded').waitFor();
    t.false(isAlive(victim?.pid ?? 0));
    await row(page, 1, 'up').waitFor();

    const place = nodes.findIndex(({ number }) => number === 3) + 1;
    const node = startMemDb(t, ['dev', 'start', String(place)], { directory });
    await node.printed(/serves again/);
    await row(page, 3, 'up').waitFor();
    await health(page, 'Healthy').waitFor();
    t.deepEqual(problems, []);
    t.deepEqual(foreign, [], 'nothing comes from outside');
    await letsLeave(page, 3);
    await node.ended;
    t.deepEqual(problems, []);
    t.is(await stopDev(dev), 0);
  },
);

test.serial('every view fits desktop and phone widths, and the ring shows zones and transfers', async (t) => {
  const browser = await openBrowser(t);
  if (browser === undefined) return;
  const environment = { MEMDB_STORAGE_MAX_ENTRIES: String(ENTRIES_MAX) };
  const dev = await startDev(t, temporaryDirectory(t), { environment });
  const { manager, adminUrl, clientUrl } = dev.cluster();
  const url = `${manager?.url}/`;
  const db = await connect(clientUrl);
  await db.set('user:1', 'Ada');
  await db.database(16).set('job:1', 'mail');
  await db.close();
  const settings = ['17.max_memory 512MiB', '17.eviction allkeys-lru', '18.max_memory 64KiB'];
  for (const words of settings)
    await runMemDb(t, ['setting', ...`database.${words}`.split(' ')], { directory: dev.directory });
  await fitsEverywhere(browser, url, adminUrl, (overflow) => t.true(overflow <= 0));
  await showsFullDatabase(t, browser, url, adminUrl, await dev.connect());
  await showsZones(t, browser, url, adminUrl);
  await showsLimit(t, browser, url, adminUrl, await dev.connect());
  t.is(await stopDev(dev), 0);
});

test.serial(
  'the dashboard works by keyboard: tab order follows the page, focus is visible, and dialogs trap it',
  async (t) => {
    const browser = await openBrowser(t);
    if (browser === undefined) return;
    const directory = temporaryDirectory(t);
    const dev = await startDev(t, directory);
    const { manager, adminUrl, nodes } = dev.cluster();
    const page = await openPage(browser);
    await page.goto(manager?.url ?? '');
    const focused = (): Promise<Focused> => page.evaluate(DESCRIBE_FOCUS);
    const tabTo = async (name: string): Promise<string[]> => {
      const passed: string[] = [];
      for (let tabs = 0; tabs < TABS_MAX; tabs++) {
        await page.keyboard.press('Tab');
        const now = await focused();
        if (now.name !== '') t.true(now.isShown, `${now.name} shows that it has the focus`);
        passed.push(now.name);
        if (now.name === name) return passed;
      }
      throw new Error(`Tab never came to ${name}, but to ${passed.join(', ')}`);
    };

    await page.locator('#admin-key:focus').waitFor();
    await page.keyboard.type(adminUrl);
    t.deepEqual(await tabTo('Log in'), ['Log in']);
    await page.keyboard.press('Enter');
    for (const number of [1, 2, 3]) await row(page, number, 'up').waitFor();

    const passed = await tabTo('Operation');
    const actions = [1, 2, 3].flatMap((number) => ['Leave', 'Stop', 'Kill'].map((verb) => `${verb} node ${number}`));
    const header = ['Use the dark theme', 'Log out', 'Cluster', 'Keys', 'Connections'];
    const wanted = [...header, 'Manage', ...actions, 'Operation'];
    t.deepEqual(
      passed.filter((name) => wanted.includes(name)),
      wanted,
    );

    // A dialog traps the focus; Escape and Cancel restore it.
    for (const leave of ['Escape', 'Cancel'] as const) {
      await page.getByRole('button', { name: 'Kill node 2' }).focus();
      await page.keyboard.press('Enter');
      const dialog = page.getByRole('dialog', { name: 'Kill node 2?' });
      await dialog.waitFor();
      t.is((await focused()).name, 'Cancel', 'what does nothing comes first');
      for (let tabs = 0; tabs < 8; tabs++) {
        await page.keyboard.press(tabs % 3 === 2 ? 'Shift+Tab' : 'Tab');
        const { name, isInDialog } = await focused();
        t.true(isInDialog || name === '', `${name} is behind the dialog`);
      }
      if (leave === 'Escape') await page.keyboard.press('Escape');
      else {
        await tabTo('Cancel');
        await page.keyboard.press('Enter');
      }
      await dialog.waitFor({ state: 'hidden' });
      t.is((await focused()).name, 'Kill node 2', leave);
    }
    t.true(nodes.every(({ pid }) => isAlive(pid ?? 0)));

    await page.getByRole('link', { name: 'Keys', exact: true }).press('Enter');
    await page.getByText('No keys yet.').waitFor();
    await tabTo('Add key');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor();
    await page.keyboard.type('user:1\n');
    await page.getByText('There is no such key in the main store.').waitFor();
    await tabTo('New value');
    await page.keyboard.type('Ada');
    await tabTo('Store');
    await page.keyboard.press('Enter');
    await page.locator('button:focus', { hasText: 'Edit' }).waitFor();
    await tabTo('Explain');
    await page.keyboard.press('Enter');
    await page.getByRole('columnheader', { name: 'Promised' }).waitFor();
    await tabTo('Delete the key');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').getByText('It has 3 B.').waitFor();
    await tabTo('Delete');
    await page.keyboard.press('Enter');
    await page.getByText('No keys yet.').waitFor();
    await tabTo('Counters');
    await page.keyboard.press('Enter');
    await page.getByText('0 counters').waitFor();
    await tabTo('Add to a counter');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor();
    await page.keyboard.type('hits\n');
    await page.getByRole('row', { name: 'hits Copy the name 1 never' }).waitFor();

    await page.getByRole('link', { name: 'MemDB' }).click();
    await health(page, 'Healthy').waitFor();
    const lastBackup = page.getByRole('region', { name: 'Last complete backup' });
    await lastBackup.getByText('No node knows of one.').waitFor();
    await runMemDb(t, ['backup', '--to', 'backup'], { directory: dev.directory });
    await lastBackup.getByText(/^\d+ s ago/).waitFor();
    for (const { pid } of nodes) process.kill(pid ?? 0, 'SIGKILL');
    await health(page, 'Critical').waitFor();
    for (const number of [1, 2, 3]) await row(page, number, 'unreachable').waitFor();
    const tiles = await page.locator('.tile').allTextContents();
    t.deepEqual(
      tiles.map((text) => text.replace(/epoch.*/, '')),
      [
        'HealthCritical0 of 3 nodes are up',
        ...['Fullness', 'Operations / s', 'Failed / s'].map((label) => `${label}–no node answers`),
        'Nodes up0 / 3',
        'Partitions with all replicas0 / 256256 without a quorum',
        ...['Keys', 'Conflicts'].map((label) => `${label}–no node answers`),
      ],
      'nothing is said about what nobody tells',
    );
    t.regex(await page.title(), /^Critical: /);
    await stopDev(dev);
  },
);

/** A browser that closes with the test. Logs a note and returns undefined if none is installed. */
async function openBrowser(t: ExecutionContext): Promise<Browser | undefined> {
  if (existsSync(executablePath)) {
    const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
    t.teardown(() => browser.close());
    return browser;
  }
  t.log(`skipped: ${executablePath} is not installed`);
  t.pass();
  return undefined;
}

async function openPage(browser: Browser): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(SLOW_MS);
  return page;
}

/** The row of a node in a state. */
function row(page: Page, number: number, state: string): ReturnType<Page['locator']> {
  return page.locator(`tr[data-node="${number}"][data-state="${state}"]`);
}

/** Lets a node leave: the dialog previews the cost, the node hands over, and the event feed reports it. */
async function letsLeave(page: Page, number: number): Promise<void> {
  await page.getByRole('button', { name: `Leave node ${number}` }).click();
  const dialog = page.getByRole('dialog', { name: `Let node ${number} leave?` });
  await dialog.getByText('Nothing has to move').waitFor();
  await dialog.getByText('Each key has 2 replicas then, fewer than the 3 wanted.').waitFor();
  await dialog.getByRole('button', { name: `Let node ${number} leave` }).click();
  await page.getByText(`node ${number} has left.`).waitFor();
  await page.locator(`tr[data-node="${number}"]`).waitFor({ state: 'detached' });
}

/** The health indicator in the header of every view. */
function health(page: Page, text: string): ReturnType<Page['locator']> {
  return page.getByRole('banner').getByText(text, { exact: true });
}

/** Each key and node has a URL, which works with Back and in another browser. */
async function goesBack(t: ExecutionContext, browser: Browser, page: Page, adminUrl: string): Promise<void> {
  const address = page.url();
  await page.getByText('Explain', { exact: true }).click();
  await page.getByText('a majority, so every later round starts from it').waitFor();
  await page.getByRole('link', { name: 'node 2' }).click();
  await page.getByRole('heading', { name: 'Node 2' }).waitFor();
  const facts = await page.locator('.facts').textContent();
  for (const fact of ['Address127.0.0.1:', 'Version', 'Share of all replicas33.3 %'])
    t.true(facts?.includes(fact), fact);
  await page.goBack();
  await page.getByText('Hash of 1 element').waitFor();
  await page.getByRole('link', { name: 'MemDB' }).click();

  const other = await openPage(browser);
  await other.goto(address);
  await other.getByLabel('Admin key').fill(adminUrl);
  await other.keyboard.press('Enter');
  await other.getByText('Hash of 1 element').waitFor();
  await other.close();
}

/** Writes by other clients appear automatically, but do not overwrite text that is being typed. */
async function followsKey(t: ExecutionContext, page: Page, db: Client): Promise<void> {
  const [value, field] = [page.getByRole('region', { name: 'Value', exact: true }), page.getByLabel('New value')];
  await page.goto(`${page.url()}#/keys?key=live`);
  await field.waitFor();
  for (const text of ['one', 'seven']) {
    await db.set('live', text);
    await value.getByText(text).waitFor();
  }
  await db.delete('live');
  await field.fill('typed');
  await db.set('live', 'by another');
  await page.getByText('The key has changed since you began to edit it.').waitFor();
  await page.getByRole('button', { name: 'Store', exact: true }).click();
  await page.getByLabel('Current value').getByText('by another').waitFor();
  t.deepEqual([await field.inputValue(), await db.get('live')], ['typed', 'by another']);
  await page.getByRole('button', { name: 'Overwrite' }).click();
  await value.getByText('typed').waitFor();
  await page.goto(page.url().replace(/live$/, 'cart'));
  await field.waitFor();
  await db.hash('cart').set('<b>field</b>', 'name\u202Egnp.exe');
  await page.locator('.elements td').first().waitFor();
  t.deepEqual(await page.locator('.elements td.wide').allTextContents(), ['<b>field</b>', 'name\\u202egnp.exe']);
}

/**
 * Fakes six nodes in three zones: colours go by zone, and the legend names zones and nodes. Then fakes one node
 * dying while another takes over from it: both are marked, and the reconfiguration shows its progress.
 */
async function showsZones(t: ExecutionContext, browser: Browser, url: string, adminUrl: string): Promise<void> {
  const page = await openPage(browser);
  let isChanging = false;
  const counts = { partitionsMoving: 256, copies: 8, copiesDone: 3, bytesTaken: 1 };
  const pending = { begunInEpoch: 2, isPaused: false, changes: ['node 6 leaves'], ...counts };
  const doubled = <Node extends { number: number }>(nodes: readonly Node[]): Node[] =>
    nodes.flatMap((node) => {
      const zoned = { ...node, zone: `zone-${'abc'[node.number - 1]}` };
      return [zoned, { ...zoned, number: node.number + 3 }];
    });
  await page.route('**/api/v1/ring', async (route) => {
    const ring = await (await route.fetch()).json();
    const owners = ring.owners.map((list: number[], at: number) =>
      list.map((owner, place) => owner + 3 * ((at + place) % 2)),
    );
    const nextOwners = isChanging ? owners.map(([first = 0, ...rest]: number[]) => [(first % 6) + 1, ...rest]) : null;
    await route.fulfill({ json: { ...ring, owners, nextOwners, nodes: doubled(ring.nodes) } });
  });
  await page.routeWebSocket('**/live*', (socket) => {
    socket.connectToServer().onMessage((text) => {
      const message = JSON.parse(String(text));
      if (message.type === 'state') {
        message.nodes = doubled(message.nodes);
        message.cluster.zones = [
          { zone: 'zone-a', nodes: [1, 4], lagSeconds: 0.25, lossStopsCluster: true, holdsAllData: true },
        ];
        if (isChanging) {
          message.nodes[5].state = 'dead';
          Object.assign(message.cluster, { epoch: message.cluster.epoch + 1, pending });
        }
      }
      socket.send(JSON.stringify(message));
    });
  });
  await page.goto(url);
  await page.getByLabel('Admin key').fill(adminUrl);
  await page.keyboard.press('Enter');
  await row(page, 6, 'up').waitFor();
  await page.locator('.legend-zone').first().waitFor();
  await page.locator('tr', { hasText: /zone-a.*0\.25 s.*the cluster stops/ }).waitFor();
  t.deepEqual(await page.locator('.legend-zone strong').allTextContents(), ['zone-a', 'zone-b', 'zone-c']);
  t.is(await page.getByRole('list', { name: 'Copysets' }).textContent(), 'Copyset 1: nodes 1, 2, 3');
  const legend = await page.locator('.legend-zone .legend').allTextContents();
  for (const [at, text] of legend.entries()) t.regex(text, new RegExp(`node ${at + 1}.*node ${at + 4}`));
  const colors = (selector: string): Promise<string[]> =>
    page.evaluate(
      `[...document.querySelectorAll('${selector}')].map((patch) => getComputedStyle(patch).backgroundColor)`,
    );
  t.is(new Set(await colors('.legend-zone .legend .swatch')).size, 6);
  t.is(new Set(await colors('.legend-zone > .legend-line .swatch')).size, 3);
  t.is(await page.locator('.mark').count(), 0);
  isChanging = true;
  await page.locator('.mark.warning').first().waitFor();
  await page.locator('.mark.critical').first().waitFor();
  await page.getByText('node 6 leaves: 256 partitions get another replica').waitFor();
  await page.getByText('3 of 8 replicas are complete').waitFor();
  const progress = page.getByRole('progressbar', { name: 'Copies complete' });
  t.deepEqual([await progress.getAttribute('value'), await progress.getAttribute('max')], ['3', '8']);
  for (const name of ['Pause', 'Abort']) await page.getByRole('button', { name }).waitFor();
  await page.close();
}

/** The page shows only the failures of the last ten seconds, and a busy machine may not draw it in that time. */
async function repeatUntilShown(write: () => Promise<unknown>, shown: Locator): Promise<void> {
  let isWaiting = true;
  const writeOn = async (): Promise<void> => {
    while (isWaiting) await write();
  };
  await Promise.all([writeOn(), shown.waitFor().finally(() => (isWaiting = false))]);
}

/** A database at its limit is listed, and the page is not called healthy. Its buttons can be seen at every width. */
async function showsFullDatabase(
  t: ExecutionContext,
  browser: Browser,
  url: string,
  adminUrl: string,
  db: Client,
): Promise<void> {
  const page = await openPage(browser);
  await page.goto(url);
  await page.getByLabel('Admin key').fill(adminUrl);
  await page.keyboard.press('Enter');
  await health(page, 'Healthy').waitFor();
  const write = () =>
    Promise.allSettled(Array.from({ length: 20 }, (_, at) => db.database(18).set(`k${at}`, 'x'.repeat(10_000))));
  await repeatUntilShown(write, health(page, 'Requests fail'));
  await repeatUntilShown(write, page.getByText(/operations a second fail with database-full/));
  await page.getByText(/Database 18 has reached 9\d % of its limit/).waitFor();
  for (const width of [1920, 1400, 1200, 1024, 800, 400]) {
    await page.setViewportSize({ width, height: 900 });
    t.deepEqual(await page.evaluate(SCROLLING_TABLES), [], `at ${width} pixels`);
  }
  await page.getByRole('link', { name: 'Databases', exact: true }).click();
  const cells = page.locator('tr', { has: page.getByRole('link', { name: 'Database 18' }) }).locator('td');
  await page.getByRole('heading', { name: 'Databases', exact: true }).waitFor();
  await cells.locator('.bar.warning').waitFor();
  t.regex(
    (await cells.allTextContents()).join('|'),
    /^18\|6\|5[89]\.\d KiB\|64\.0 KiB\|noeviction\|node \d\|\d, \d, \d\|/,
  );
}

const SCROLLING_TABLES = `[...document.querySelectorAll('.scrolls')]
  .filter((one) => one.scrollWidth > one.clientWidth)
  .map((one) => one.closest('.card').querySelector('h2').textContent)`;

/** A full cluster is not healthy: the page names the limit, the remedy and the failures, at every width. */
async function showsLimit(
  t: ExecutionContext,
  browser: Browser,
  url: string,
  adminUrl: string,
  db: Client,
): Promise<void> {
  const page = await openPage(browser);
  await page.goto(url);
  await page.getByLabel('Admin key').fill(adminUrl);
  await page.keyboard.press('Enter');
  const tile = (label: string) => page.locator('.tile', { hasText: label });
  await tile('Fullness').waitFor();
  let keys = 0;
  const write = () =>
    resultsOf(
      db.setMany(
        Array.from({ length: 1000 }, () => [`full:${keys++}`, 'v'] as const),
        { timeoutMs: 3000 },
      ),
    );
  for (let stored = 0; ;) {
    const results = await write();
    if (results.some(({ error }) => error?.code === 'memory-full')) break;
    stored += results.filter(({ error }) => error === undefined).length;
    if (stored > 2 * ENTRIES_MAX) throw new Error(`${stored} keys were stored, and max_entries is ${ENTRIES_MAX}`);
  }
  await repeatUntilShown(write, tile('Failed / s').getByText('memory-full'));
  await health(page, 'Critical').waitFor();
  await tile('Fullness').locator('.tile-value.critical').waitFor();
  t.regex((await page.locator('.notice.critical').textContent()) ?? '', /max_entries \(10000\) is reached.* raise it/);
  for (const width of [1200, 760, 400]) {
    await page.setViewportSize({ width, height: 900 });
    // `waitForFunction` polls with `eval`, which the page's content security policy forbids.
    while (!(await page.evaluate('document.documentElement.scrollWidth <= innerWidth')))
      await page.evaluate('new Promise(requestAnimationFrame)');
  }
}

/** For each view: its URL fragment, and what shows that it has loaded. */
const VIEWS = [
  ['#/keys?key=user%3A1', 'Ada'],
  ['#/nodes/3', 'Share of all replicas'],
  ['#/databases', 'allkeys-lru'],
  ['#/', 'Partitions with all replicas'],
] as const;

/** Checks that nothing overflows, at desktop and phone widths and in both themes. */
async function fitsEverywhere(
  browser: Browser,
  url: string,
  adminUrl: string,
  check: (overflow: number) => void,
): Promise<void> {
  for (const colorScheme of themes) {
    for (const width of widths) {
      const page = await browser.newPage({ viewport: { width, height: 900 }, colorScheme });
      page.setDefaultTimeout(SLOW_MS);
      await page.goto(url);
      await page.getByLabel('Admin key').fill(adminUrl);
      await page.keyboard.press('Enter');
      await row(page, 3, 'up').waitFor();
      for (const [fragment, shown] of VIEWS) {
        await page.goto(`${url}${fragment}`);
        await page.getByText(shown, { exact: true }).first().waitFor();
        check(await page.evaluate('document.documentElement.scrollWidth - innerWidth'));
      }
      await page.close();
    }
  }
}

interface Focused {
  /** The accessible name; empty for the page itself. */
  readonly name: string;
  readonly isInDialog: boolean;
  /** Whether it has a focus ring. */
  readonly isShown: boolean;
}

/** More than the page has tab stops. */
const TABS_MAX = 60;

const DESCRIBE_FOCUS = `(() => {
  const element = document.activeElement;
  if (element === null || element === document.body) return { name: '', isInDialog: false, isShown: false };
  const label = element.labels?.[0]?.textContent ?? element.textContent ?? '';
  const name = (element.getAttribute('aria-label') ?? label).trim();
  const marked = document.getElementById(element.getAttribute('aria-activedescendant')) ?? element;
  const { outlineStyle, outlineWidth } = getComputedStyle(marked);
  const isShown = outlineStyle !== 'none' && parseFloat(outlineWidth) > 0;
  return { name, isInDialog: element.closest('dialog') !== null, isShown };
})()`;
