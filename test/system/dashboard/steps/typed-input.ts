import { keyOf } from '@memdb/client';
import { runMemDb } from '../../e2e/memdb-process.js';
import {
  button,
  confirm,
  copied,
  dialog,
  field,
  holdRequests,
  inBrowser,
  outcome,
  page,
  press,
  SHOP,
  search,
  shop,
  shown,
  stage,
  valueIs,
  visit,
} from '../shared-page.js';
import { treeName } from '../stage.js';

export function testTypedInput(): void {
  inBrowser('Enter in the name of a new element stores it, and a score may have a comma', async (t) => {
    await shop.db.hash('look').set('size', 'L');
    await visit(`${SHOP}?key=look`);
    await press('Add element');
    await page.getByLabel('Field', { exact: true }).pressSequentially('color\n');
    await outcome('Stored the element.');
    t.is(await shop.db.hash('look').get('color'), '');
    await shop.redis.zadd('ranks', 1, 'first');
    await visit(`${SHOP}?database=0&key=ranks`);
    await press('Add element');
    await page.getByLabel('Score').fill(' 1,5');
    await page.getByLabel('Member').pressSequentially('second\n');
    await dialog().waitFor({ state: 'hidden' });
    t.is(await shop.redis.zscore('ranks', 'second'), '1.5');
  });

  inBrowser('an editor takes no typing while it stores, and offers no Cancel', async (t) => {
    await shop.db.set('slow', 'first');
    await visit(`${SHOP}?key=slow`);
    const release = await holdRequests('POST', '**/cas?*');
    await press('Edit');
    await field().fill('second');
    await page.keyboard.press('Control+Enter');
    await shown('The request was sent, and may still run.');
    await page.keyboard.type(' and more');
    t.deepEqual([await field().inputValue(), await button('Cancel').count()], ['second', 0]);
    release();
    await outcome('Stored slow.');
    t.is(await shop.db.get('slow'), 'second');
  });

  inBrowser('a part may have colons, a key may be one part, and a search may have spaces around it', async (t) => {
    await shop.db.setMany([keyOf('url', 'https://example.com'), keyOf(42), 'spaced'].map((key) => [key, 'x'] as const));
    await visit(SHOP);
    await treeName(page, '› 42').waitFor();
    await press('Add key');
    await page.getByLabel('Its name in').fill(' link › https://a.b/c ');
    await confirm('Continue');
    await field().fill('made');
    await press('Store');
    await valueIs('made');
    t.is(await shop.db.get(keyOf('link', 'https://a.b/c')), 'made');
    for (const [typed, found] of [
      ['url:https://example.com', 'url › "https://example.com"'],
      [' spaced ', 'spaced'],
      ['42', '› 42'],
    ])
      t.deepEqual(await search(typed, found), [found]);
  });

  inBrowser('a size, a time and a number are taken as people write them, or the dialog says why not', async (t) => {
    const refuses = async (label: string, typed: string, action: string, why: string): Promise<void> => {
      await dialog().getByLabel(label).fill(typed);
      await shown(why, dialog());
      t.true(await button(action, dialog()).isDisabled(), typed);
    };
    await visit('#/applications');
    await press('Create an application');
    await shown('Give it a name.', dialog());
    await page.getByLabel('Name').fill('typed');
    await refuses('Memory', '1,500', 'Create', 'The comma could mean 1500 or 1.5.');
    await refuses('Memory', 'lots', 'Create', 'such as 512MiB');
    for (const [typed, meant] of [
      ['512MiB', '512 MiB'],
      ['1,5', '1.5 MiB'],
      ['.5', '512 KiB'],
    ]) {
      await dialog().getByLabel('Memory').fill(typed);
      await shown(`Its limit will be ${meant}.`, dialog());
    }
    await refuses('Databases', 'two', 'Create', 'Databases: Write a whole number.');
    await confirm('Cancel');

    await shop.db.set('timed', 'x');
    await visit(`${SHOP}?key=timed`);
    await press('Expiry…');
    await refuses('Expires in', '99999999 days', 'Set expiry', 'That is more than 100 years.');
    await page.getByLabel('Expires in').fill('1,5');
    await confirm('Set expiry');
    await shown(/^in 1 h (29|30) min$/);

    await visit(`${SHOP}?tab=counters`);
    await press('Add to a counter');
    await dialog().getByLabel('Name').fill('..');
    await refuses('Amount', '1.5', 'Add', 'Write a whole number.');
    await page.getByLabel('Amount').fill('+1,000 ');
    await confirm('Add');
    t.is(await shop.db.counter('..').get(), 1000n);
  });

  inBrowser('each name is copied as programs and the command line take it', async (t) => {
    const [space, key] = [keyOf('copied', 'a b'), keyOf('ticket', 7)];
    await shop.db.space(space).set(key, 'found');
    await visit(`${SHOP}?prefix=copied:`);
    await treeName(page, 'copied › a b').click();
    const spaceName = await copied(page.getByRole('region', { name: 'Space' }));
    await treeName(page, 'ticket ›').click();
    await page.keyboard.press('Control+C');
    t.is(await page.evaluate('navigator.clipboard.readText()'), 'ticket#:');
    await treeName(page, 'ticket › 7').click();
    await shown(`Stored as ${key}`);
    const keyName = await copied(page.getByRole('region', { name: 'Key', exact: true }));
    const words = ['get', '--app', 'shop', '--space', spaceName, keyName];
    t.regex(`${(await runMemDb(t, words, { directory: stage.dev.directory })).stdout}`, /^found/);

    await visit(`${SHOP}?tab=activity`);
    const hot = page.getByRole('region', { name: 'Hottest keys' }).getByRole('row', { name: /ticket › 7/ });
    // The page has only the operations of the last seconds.
    while (!(await hot.isVisible())) await shop.db.space(space).get(key);
    t.regex(await hot.innerText(), /^ticket › 7\s+in copied › a b/);
    await hot.getByRole('link').click();
    await valueIs('found');

    await shop.db.counter(keyOf('copies', 1)).add(1n, { consistency: 'quorum' });
    await visit(`${SHOP}?tab=counters&prefix=copies:1`);
    await press('Find new counters');
    t.is(await copied(page.getByRole('row', { name: 'copies › 1' })), keyOf('copies', 1));
    await shop.db.claimPeriod('report', 3_600_000);
    await visit(`${SHOP}?key=report:period`);
    await button('Delete the key').waitFor();
    t.is(await copied(page.getByRole('region', { name: 'Key', exact: true })), 'report:period');
    await visit(`${SHOP}?tab=locks&prefix=report`);
    await shown('0 held locks.');
  });

  inBrowser('a search that found nothing shows a later counter or lock, however its name is spelled', async (t) => {
    await visit(`${SHOP}?tab=counters&prefix=later:1`);
    await shown('0 counters. Last searched');
    await shop.db.counter(keyOf('later', 1)).add(1n, { consistency: 'quorum' });
    await press('Find new counters');
    t.is(await copied(page.getByRole('row', { name: 'later › 1' })), keyOf('later', 1));

    await visit(`${SHOP}?tab=locks&prefix=later:`);
    await shown('0 held locks.');
    await using _lock = await shop.db.lock(keyOf('later', 2));
    t.is(await copied(page.getByRole('row', { name: 'later › 2' })), keyOf('later', 2));
  });

  inBrowser('on a phone a row keeps its name beside an expiry, and the focus stays below the top bar', async (t) => {
    await shop.db.set('narrow:deep:session-of-ada', 'x', { ttlMs: 100_000_000 });
    await page.setViewportSize({ width: 390, height: 500 });
    await visit(`${SHOP}?prefix=narrow`);
    for (const folder of ['narrow:', 'narrow:deep:']) await treeName(page, folder).click();
    const name = treeName(page, 'narrow:deep:session-of-ada');
    t.true(await name.evaluate((element) => element.scrollWidth <= element.clientWidth && element.clientWidth > 0));
    await visit('#/applications');
    await button('Remove shop').focus();
    for (let presses = 0; presses < 30; presses++) {
      await page.keyboard.press('Shift+Tab');
      const gap =
        "document.activeElement.getBoundingClientRect().top - document.querySelector('.top-bar').offsetHeight";
      t.true((await page.evaluate<number>(gap)) >= 0);
    }
  });
}
