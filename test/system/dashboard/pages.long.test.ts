import { keyOf } from '@memdb/client';
import {
  button,
  confirm,
  db,
  dialog,
  field,
  inBrowser,
  isInView,
  loseReply,
  numbered,
  page,
  press,
  SHOP,
  search,
  shop,
  shown,
  stage,
  treeNames,
  treeRow,
  valueIs,
  visit,
} from './shared-page.js';
import { treeName } from './stage.js';
import { testActions } from './steps/actions.js';
import { testJobsAndIndexes } from './steps/jobs-and-indexes.js';
import { testOutage } from './steps/outage.js';
import { testTypedInput } from './steps/typed-input.js';

for (const [where, fragment, storeOf] of [
  ['outside applications', '#/keys?', () => db],
  ['in an atomic database', '#/keys?database=200&', () => db.database(200)],
] as const) {
  inBrowser(`an edit ${where} keeps carriage returns, and an expiry that was set meanwhile`, async (t) => {
    await storeOf().set('text', 'line1\r\nline2\nline3\r\n');
    await visit(`${fragment}key=text`);
    await press('Edit');
    await field().press('Control+End');
    await page.keyboard.type('line4\n');
    await storeOf().set('text', 'line1\r\nline2\nline3\r\n', { ttlMs: 3_600_000 });
    const { expiresAt } = await storeOf().getVersion('text');
    await press('Store');
    await valueIs('line4');
    t.like(await storeOf().getVersion('text'), { value: 'line1\r\nline2\nline3\r\nline4\r\n', expiresAt });
    await page.getByText('Explain', { exact: true }).click();
    await page.getByRole('columnheader', { name: 'Promised' }).waitFor();
    t.is(await page.locator('.replicas tbody tr').count(), 3);
  });
}

inBrowser('a double-click on Store, and a repeat after a lost reply, store once and report no conflict', async (t) => {
  await db.set('twice', 'first');
  await visit('#/keys?key=twice');
  await press('Edit');
  await field().fill('second');
  await button('Store').dblclick();
  await valueIs('second');
  await loseReply('cas');
  await press('Edit');
  await field().fill('third');
  await press('Store');
  await shown('The manager does not answer');
  await press('Store');
  await button('Edit').waitFor();
  t.deepEqual([await db.get('twice'), await page.locator('.editor').count()], ['third', 0]);

  await db.list('queue').pushLast('a\r\nb');
  await visit('#/keys?key=queue');
  await press('Edit');
  await page.getByLabel('Element', { exact: true }).press('Control+End');
  await page.keyboard.type('c');
  await confirm('Store');
  await loseReply('elements');
  await press('Add element');
  await page.getByLabel('Element', { exact: true }).fill('once');
  await press('Store');
  await shown('The manager does not answer', dialog());
  await confirm('Store');
  t.deepEqual(await db.list('queue').range(0, -1), ['a\r\nbc', 'once']);
});

inBrowser('a key gets an expiry of any length, and leaves the page when that has passed', async (t) => {
  await shop.db.set('brief', 'soon gone');
  await visit(`${SHOP}?key=brief`);
  await press('Expiry…');
  await page.getByLabel('Expires in').fill('90');
  await page.getByLabel('Unit').selectOption('days');
  await confirm('Set expiry');
  await shown(/^in (89 d 23|90 d 0) h$/);
  await treeName(page, 'brief').waitFor();
  await press('Expiry…');
  await page.getByLabel('Expires in').fill('1.5');
  await page.getByLabel('Unit').selectOption('seconds');
  await confirm('Set expiry');
  await shown("There is no such key in shop's main store");
  t.deepEqual([await page.getByText('soon gone').count(), await treeName(page, 'brief').count()], [0, 0]);
});

inBrowser('an open key whose watch is silent says that it is not followed', async (t) => {
  const clocked = await stage.open('#/slow');
  await clocked.clock.install();
  await clocked.route('**/v1/watch?*', () => {});
  await Promise.all([clocked.waitForRequest('**/v1/watch?*'), clocked.goto(`${stage.api.url}/#/keys?key=silent`)]);
  await clocked.clock.fastForward(15_000);
  await t.notThrowsAsync(shown('Changes by others are not shown now. The manager does not answer.', clocked));
  await clocked.close();
});

inBrowser('setting the expiry of a key that was deleted meanwhile is an error', async (t) => {
  await shop.db.set('doomed', 'x');
  await visit(`${SHOP}?key=doomed`);
  await press('Expiry…');
  await page.getByLabel('Expires in').fill('1');
  await shop.db.delete('doomed');
  await press('Set expiry');
  t.regex(await dialog().getByRole('alert').innerText(), /^Nothing was changed. The key has expired or was deleted/);
});

inBrowser('keys and counters with parts are shown, searched and made as their parts', async (t) => {
  const date = new Date('2027-01-31T09:05:00Z');
  const keys = [keyOf('user', 42), keyOf('user', '42'), keyOf('user', 420), keyOf('user', 'a:b c', date), 'user:42'];
  await shop.db.setMany(keys.map((key) => [key, `value of ${key}`] as const));
  await shop.db.counter(keyOf('visits', 7)).add(5n);
  await visit(SHOP);
  await treeName(page, 'user ›').click();
  await treeName(page, 'user › "a:b c" ›').click();
  await treeName(page, `user › "a:b c" › ${date.toISOString()}`).waitFor();
  t.deepEqual(await treeNames(), ['user ›', '42', '420', '"42"', '"a:b c" ›', date.toISOString(), 'user:']);
  t.deepEqual(await search('user:42', 'user › "42"'), ['user:42', 'user › 42', 'user › "42"']);
  await treeName(page, 'user › 42').click();
  await valueIs(`value of ${keyOf('user', 42)}`);
  await page.getByRole('heading', { name: 'user › 42' }).waitFor();
  const dated = `user › "a:b c" › ${date.toISOString()}`;
  t.deepEqual(await search('user › "a:b c" › 2027-01', dated), [dated]);
  await press('Add key');
  await page.getByLabel('Its name in').fill('user › 7');
  await confirm('Continue');
  await field().fill('made');
  await press('Store');
  await valueIs('made');
  t.is(await shop.db.get(keyOf('user', 7)), 'made');

  await visit(`${SHOP}?tab=counters&prefix=visits:7`);
  await button('Add…', page.getByRole('row', { name: 'visits › 7' })).click();
  await page.getByLabel('Amount').fill('-2');
  await confirm('Add');
  t.is(await shop.db.counter(keyOf('visits', 7)).get(), 3n);
});

inBrowser(
  'a space opens like a folder, and its keys are searched, edited and added; it expires and is dropped',
  async (t) => {
    const name = keyOf('tenant', 'acme');
    const acme = shop.db.space(name);
    await acme.setMany([
      ['plan', 'free'],
      ['user:1', 'Ada'],
      ['user:2', 'Bob'],
    ]);
    await acme.hash('cart').set('tea', '2');
    await visit(`${SHOP}?prefix=tenant:`);
    await shown('4 keys', treeRow('tenant › acme'));
    await treeName(page, 'tenant › acme').click();
    await shown('2 keys', treeRow('user:'));
    t.deepEqual(await treeNames(), ['cart', 'plan', 'user:']);
    await treeName(page, 'plan').click();
    await valueIs('free');
    await acme.set('plan', 'trial', { ttlMs: 3_600_000 });
    await valueIs('trial');
    await press('Edit');
    await field().fill('paid');
    await press('Store');
    await valueIs('paid');
    t.truthy((await acme.getVersion('plan')).expiresAt);
    await page.getByText('Explain', { exact: true }).click();
    await shown('Its space is stored as one key.');
    await treeName(page, 'cart').click();
    await shown('Hash of 1 element');
    await press('Edit');
    await page.getByLabel('Value', { exact: true }).fill('3');
    await confirm('Store');
    await press('Add key');
    await page.getByLabel('Its name in the space tenant › acme').fill('note');
    await confirm('Continue');
    await field().fill('new');
    await press('Store');
    await valueIs('new');
    await treeName(page, 'user:').click();
    await page.keyboard.press('Delete');
    await confirm('Delete 2 keys');
    t.deepEqual(await search('p', 'plan'), ['plan']);
    t.deepEqual(
      [await acme.get('plan'), await acme.hash('cart').get('tea'), await acme.get('note'), await shop.db.get('note')],
      ['paid', '3', 'new', undefined],
    );

    await press('Leave the space');
    await shown('It has 3 keys.');
    await press('Expiry…');
    await page.getByLabel('Expires in').fill('2');
    await confirm('Set expiry');
    t.truthy(await acme.expiresAt());
    await press('Drop the space');
    await shown(/^It has \d+ B in 3 keys\./, dialog());
    await confirm('Drop');
    t.deepEqual(await acme.size(), { keys: 0, bytes: 0 });
  },
);

inBrowser('the deletion of a folder counts its spaces, and the keys in them', async (t) => {
  await shop.db.set('trial:note', 'x');
  for (const name of ['trial:a', 'trial:b'])
    await shop.db.space(name).setMany(['plan', 'seats', 'owner'].map((key) => [key, 'x'] as const));
  await visit(`${SHOP}?prefix=trial`);
  await shown('1 key and 2 spaces', treeRow('trial:'));
  await treeName(page, 'trial:').click();
  await page.keyboard.press('Delete');
  await confirm('Delete 1 key and 2 spaces with 6 keys');
  t.deepEqual(await shop.db.space('trial:a').size(), { keys: 0, bytes: 0 });
});

inBrowser('a search finds each name that the views of the whole cluster list', async (t) => {
  await shop.db.set(keyOf('found', 1), 'x');
  await visit('#/keys');
  await treeName(page, 'shop:').click();
  await treeName(page, 'shop:found ›').click();
  await treeName(page, 'shop:found › 1').waitFor();
  t.deepEqual(await search('shop:found:1', 'shop:found › 1'), ['shop:found › 1']);
  await page.getByRole('link', { name: 'Memory' }).click();
  await page.getByRole('link', { name: 'shop:', exact: true }).click();
  await page.getByRole('link', { name: 'shop:found ›', exact: true }).click();
  await shown(/ in 1 key, /);
  t.is(await page.getByLabel('Prefix', { exact: true }).inputValue(), 'shop:found ›');
  await page.getByRole('link', { name: 'shop:found › 1' }).click();
  await page.getByRole('heading', { name: 'found › 1', exact: true }).waitFor();
});

inBrowser('folders show how many keys they have, and a link shows a key beyond the first hundred', async (t) => {
  await shop.db.setMany([...numbered('f:a:', 130), ...numbered('f:b:deep:', 2), ...numbered('g:', 1001)]);
  await visit(`${SHOP}?prefix=f:`);
  await shown('130 keys', treeRow('f:a:'));
  await shown('2 keys', treeRow('f:b:'));
  await visit(`${SHOP}?prefix=g&key=g:10900`);
  await shown('over 1,000 keys', treeRow('g:'));
  const selected = page.getByRole('treeitem', { selected: true });
  await shown('10900', selected);
  t.true(await isInView(selected));
  t.is((await treeNames()).length, 102);
});

inBrowser('an edit that is not stored outlasts the selection of another key', async (t) => {
  await db.setMany([
    ['draft:1', 'one'],
    ['draft:2', 'two'],
  ]);
  await visit('#/keys?prefix=draft:&key=draft:1');
  await press('Edit');
  await field().fill('unsaved');
  await treeName(page, 'draft:2').click();
  await valueIs('two');
  await page.getByText('is not stored yet').getByRole('link', { name: 'draft:1' }).click();
  t.is(await field().inputValue(), 'unsaved');
  await press('Store');
  await valueIs('unsaved');
  await press('Close the key');
  await shown('Select a key');
  t.deepEqual([await db.get('draft:1'), await page.getByText('is not stored yet').count()], ['unsaved', 0]);
});

inBrowser(
  "removing the only element of a list's last page shows the page before, and any score is edited",
  async (t) => {
    await shop.redis.rpush('list', ...Array.from({ length: 51 }, (_, at) => `element ${at}`));
    await visit(`${SHOP}?database=0&key=list`);
    await press('Next');
    await shown('element 50');
    await press('Remove');
    await confirm('Remove');
    await shown('element 49');
    await shop.redis.zadd('scores', '1e200', 'huge');
    await visit(`${SHOP}?database=0&key=scores`);
    await shown('1e+200');
    await press('Edit');
    await page.getByLabel('Member').fill('renamed');
    await confirm('Store');
    t.deepEqual(await shop.redis.zrange('scores', '0', '-1', 'WITHSCORES'), ['renamed', '1e+200']);
  },
);

inBrowser(
  'a limit below the use, and a removal, show the size and need the name; the first page shows who fails',
  async (t) => {
    const full = await stage.createApplication('full', '4MiB');
    for (let at = 0; at < 12; at++) await full.db.set(`big:${at}`, 'x'.repeat(2 ** 17), { consistency: 'all' });
    await visit('#/applications');
    await press('Change full');
    await page.getByLabel('Memory').fill('1');
    await shown(
      /^full uses 1\.5 MiB of the new limit of 1\.0 MiB\. It will refuse writes until 5\d\d KiB is deleted/,
      dialog(),
    );
    t.true(await button('Change', dialog()).isDisabled());
    await page.getByLabel('Type full to confirm').fill('full');
    await confirm('Change');

    await visit('#/');
    const rows = page.getByRole('region', { name: 'Applications' }).locator('tbody tr');
    const [failing, busy] = [rows.nth(0).getByText(/^fails with /), rows.nth(1).filter({ hasText: /^shopserving/ })];
    // The page has only the operations of the last seconds.
    while (!((await failing.isVisible()) && (await busy.isVisible())))
      await Promise.allSettled([full.db.set('more', 'x'.repeat(2 ** 17)), shop.db.getMany(['a', 'b', 'c'])]);
    t.regex(await rows.first().innerText(), /^full\s+fails with application-full\s+full\s+1\.\d MiB of 1\.0 MiB/);
    t.regex(
      await page.getByRole('region', { name: 'Cluster', exact: true }).innerText(),
      /^Health\s.*3 of 3 nodes are up\s+Fullness\s+\d+\.\d %/s,
    );
    const failed = page.locator('.tile', { hasText: 'Failed / s' });
    while (!/-full/.test(await failed.innerText()))
      await Promise.allSettled([full.db.set('more', 'x'.repeat(2 ** 17))]);
    t.regex(await failed.innerText(), /\sapplication-full$/, 'as in the row');
    await page.getByRole('img', { name: /^data \d.*iB, in all \d.*iB$/ }).waitFor();
    t.deepEqual((await page.locator('main h2').allTextContents()).slice(0, 2), ['Applications', 'Memory of all nodes']);

    await visit('#/applications');
    await press('Remove full');
    await shown(/^All its data is deleted for good: 1\.\d MiB\. It loses \d+ open connections\./, dialog());
    await page.getByLabel('Type full to confirm').fill('ful');
    t.true(await button('Remove', dialog()).isDisabled());
    await page.getByLabel('Type full to confirm').fill('full');
    await confirm('Remove');
    full.redis.disconnect();
    // Its data goes at once. Its name stays for about a minute, until the deletions are purged.
    await page.getByRole('row', { name: /^full .*removing .* \d+ B of/ }).waitFor();
  },
);

inBrowser('on a phone, the URLs of one of eleven applications appear on the screen, and are copied', async (t) => {
  for (let at = 1; at <= 10; at++)
    await stage.api.call('POST', '/applications', { name: `a${at}`, memory: '1MiB', databases: 1 });
  await visit('#/');
  await page.getByRole('link', { name: /^Show all 1[12]$/ }).waitFor();
  t.is(await page.getByRole('region', { name: 'Applications' }).locator('tbody tr').count(), 10);
  await page.setViewportSize({ width: 390, height: 700 });
  await visit('#/applications');
  await press('Show a1');
  const { clientUrl, redisUrl } = (await stage.api.call('GET', '/applications/a1')).body;
  for (const [label, subject, url] of [
    ['MEMDB_URL', 'the MemDB URL', clientUrl],
    ['REDIS_URL', 'the Redis URL', redisUrl],
  ]) {
    t.true((await isInView(page.getByLabel(label))) && (await isInView(button(`Copy ${subject}`))));
    await press(`Copy ${subject}`);
    await button(`Copied ${subject}`).waitFor();
    t.is(await page.evaluate('navigator.clipboard.readText()'), url);
  }
  await confirm('Close');
});

testTypedInput();
testActions();
testJobsAndIndexes();
// It kills nodes.
testOutage();
