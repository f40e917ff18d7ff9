import { connect } from '@memdb/client';
import { Redis } from 'ioredis';
import { ManagerApi } from '../../e2e/manager-api.js';
import {
  button,
  confirm,
  dialog,
  inBrowser,
  loseReply,
  numbered,
  outcome,
  page,
  press,
  SHOP,
  shop,
  shown,
  stage,
  treeNames,
  visit,
} from '../shared-page.js';
import { treeName } from '../stage.js';

export function testActions(): void {
  inBrowser('the count of a folder follows its keys, and its deletion says how many went and what stays', async (t) => {
    await shop.db.set('job:state', 'x');
    await using _lock = await shop.db.lock('job:lock', { leaseMs: 600_000 });
    await visit(`${SHOP}?prefix=job&key=job:lock`);
    await shown('This key is a held lock');
    for (const name of ['Delete the key', 'Expiry…', 'Edit']) t.is(await button(name).count(), 0, name);
    await treeName(page, 'job:').click();
    await page.keyboard.press('Delete');
    await shown('Found 1 key. 1 held lock stays.', dialog());
    await shop.db.set('job:later', 'x');
    await confirm('Delete 2 keys');
    await outcome('Deleted 2 keys. 1 held lock stays.');
  });

  inBrowser('a space shows its size, keeps the search that has led to it, and is dropped from inside', async (t) => {
    const space = shop.db.space('inside:a');
    await Promise.all([space.set('plan', 'x'), shop.db.set('inside:note', 'x')]);
    await visit(`${SHOP}?prefix=inside:`);
    await treeName(page, 'inside:a').click();
    await shown(/^Size \d+ B$/);
    await press('Leave the space');
    await page.getByRole('link', { name: 'Open the space' }).waitFor();
    t.is(await page.getByLabel('Prefix').inputValue(), 'inside:');
    await page.getByRole('link', { name: 'Open the space' }).click();
    await press('Drop…');
    await shown(/ in 1 key\./, dialog());
    await space.set('seats', '3');
    await shown(/ in 2 keys\./, dialog());
    await confirm('Drop');
    await outcome('Dropped inside:a.');
    await treeName(page, 'inside:note').waitFor();
    t.deepEqual([await treeNames(), (await space.size()).keys], [['inside:note'], 0]);
  });

  inBrowser('an action without an answer stays on every page as one that may have happened', async (t) => {
    await visit(`${SHOP}?tab=counters`);
    await loseReply('add');
    await press('Add to a counter');
    await dialog().getByLabel('Name').fill('doubted');
    await press('Add');
    await shown('This may have happened, or may still happen. The manager does not answer.', dialog());
    t.is(await button('Cancel').count(), 0);
    await confirm('Close');
    await visit('#/memory');
    await page.reload();
    await outcome('Add 1 to doubted');
    await outcome('This may have happened');
    await press('Dismiss');
    t.is(await page.getByText('doubted').count(), 0);
  });

  inBrowser('a lower limit warns of eviction, which begins at nine tenths of it', async (t) => {
    const cache = await stage.createApplication('cache', '4MiB');
    await stage.api.call('PATCH', '/applications/cache', { eviction: 'allkeys-lru' });
    await Promise.all(numbered('k', 190).map(([key]) => cache.redis.set(key, 'x'.repeat(10_000))));
    await visit('#/applications');
    await press('Change cache');
    await page.getByLabel('Memory').fill('2');
    const warning = dialog().getByText(
      /^cache uses 1\.[89] MiB of the new limit of 2\.0 MiB\. About \d.* KiB of keys .* evicted/,
    );
    const warned = Number(/About ([\d.]+) KiB/.exec(await warning.innerText())?.[1]) * 1024;
    await page.getByLabel('Memory').fill('2.2');
    await warning.waitFor({ state: 'hidden' });
    t.is(await dialog().getByRole('alert').count(), 0);
    await page.getByLabel('Memory').fill('2');
    await page.getByLabel('Type cache to confirm').fill('cache ');
    await confirm('Change');
    while ((await cache.redis.dbsize()) > 190 - Math.floor(warned / 10_100))
      await cache.redis.set('k10000', 'x'.repeat(10_000));
    t.log(`warned of ${warned} bytes; ${190 - (await cache.redis.dbsize())} keys of 10 kB have gone`);
  });

  inBrowser('Finish rotating counts the old connections live, and the row then shows the refused logins', async (t) => {
    const old = (await stage.api.call('POST', '/applications', { name: 'blog', memory: '1MiB', databases: 1 })).body;
    await stage.api.call('POST', '/applications/blog/rotate');
    await visit('#/applications');
    await press('Finish rotating blog');
    await shown('The earlier secret is used by 0 connections.');
    const redis = new Redis(old.redisUrl, { retryStrategy: () => null }).on('error', () => {});
    t.teardown(() => redis.disconnect());
    await shown('The earlier secret is used by 1 connection.');
    await confirm('Finish rotating');
    const refused = page.getByRole('row', { name: /^blog/ }).getByText('logins are refused');
    await new ManagerApi(stage.api.url, '').call('POST', '/login', { clientKey: old.clientUrl });
    await refused.waitFor();
    await visit('#/');
    const rateOf = async (): Promise<number> =>
      (await stage.api.call('GET', '/activity?application=blog')).body.clients[0].errorsPerSecond;
    // The manager's one refusal makes a rate of 0.1.
    do await t.throwsAsync(connect(old.clientUrl), { code: 'authentication-failed' });
    while ((await rateOf()) < 0.3);
    await refused.waitFor();
  });
}
