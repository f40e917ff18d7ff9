import { keyOf, prefixOf } from '@memdb/client';
import { RawSpace } from '../../../harness/support/raw-space.js';
import {
  button,
  confirm,
  db,
  dialog,
  inBrowser,
  outcome,
  page,
  press,
  SHOP,
  shop,
  shown,
  valueIs,
  visit,
} from '../shared-page.js';
import { treeName } from '../stage.js';

const MARKUP = '<img/src=x/onerror=alert(1)>';
const DAY_MS = 86_400_000;

const spaceOf = (name: string, queue: string): RawSpace => new RawSpace(db, `shop:${name}`, `shop:${queue}`);
const card = (name: string) => page.getByRole('region', { name });

async function hold(space: RawSpace, id: number, ageMs = 0): Promise<void> {
  const dueMs = Date.now() - ageMs;
  await space.run('memdb.load', space.queue, 'held', `${id}`.padStart(16), '', 0, dueMs, dueMs, '{}', '');
}

export function testJobsAndIndexes(): void {
  inBrowser(
    'the queues show their jobs; a failed one is opened, retried or deleted, and held ones are resumed',
    async (t) => {
      const [acme, blue] = ['acme', 'blue'].map((name) => spaceOf(keyOf('firm', name), 'hooks'));
      for (const [at, space] of [acme, acme, blue, blue].entries()) {
        await space.enqueue(`{"ticket":${at},"url":"${MARKUP}"}`);
        await space.failNext(`Error ${at}: ${MARKUP}\n    at post`);
      }
      await Promise.all([hold(acme, 1), hold(blue, 2, 8 * DAY_MS), acme.enqueueMany(6)]);
      await acme.take(1, 600_000);
      await visit(SHOP);
      await page.getByRole('link', { name: 'Jobs', exact: true }).click();
      await page
        .getByRole('row', { name: /^hooks Copy the name 5 1 4 2 \d+ s in firm › acme$/ })
        .getByRole('link')
        .click();
      const failed = card('Failed jobs of hooks');
      await button('Open', failed.getByRole('row', { name: 'Error 0' })).click();
      await shown(`"${MARKUP}"`, card('Data'));
      t.is(await card('Error').innerText(), `Error 0: ${MARKUP}\n    at post`);
      t.is(await page.locator('img').count(), 0);
      await confirm('Retry');
      await outcome('Retried 1 job.');
      t.deepEqual(await acme.counts(), { waiting: 6, running: 1, failed: 1, held: 1 });
      await button('Delete', failed.getByRole('row', { name: 'Error 2' })).click();
      await confirm('Delete');
      await failed.getByText('Error 2').waitFor({ state: 'hidden' });

      await press('Resume all');
      await shown('1 job was first due over seven days ago', dialog());
      await hold(acme, 3);
      await confirm('Resume 3 jobs');
      await card('Held jobs of hooks').waitFor({ state: 'hidden' });
      await page.getByLabel('Space', { exact: true }).fill('firm › blue');
      await page.keyboard.press('Enter');
      await failed.getByText('Error 1').waitFor({ state: 'hidden' });
      await press('Delete all');
      await shown('This takes those of the space firm › blue.', dialog());
      await confirm('Delete 1 job');
      t.deepEqual(await blue.counts(), { waiting: 1 });

      await visit('#/jobs');
      await page.getByRole('link', { name: 'shop:hooks' }).click();
      await press('Retry all');
      await confirm('Retry 1 job');
      t.deepEqual(await acme.counts(), { waiting: 9, running: 1 });
    },
  );

  inBrowser('a drop, the deletion of a folder and the removal of an application name the jobs that go', async (t) => {
    await shop.db.space('busy:a').set('plan', 'x');
    await Promise.all([spaceOf('busy:a', 'mails').enqueueMany(2), spaceOf('busy:b', 'mails').enqueueMany(1)]);
    await visit(`${SHOP}?space=busy:a`);
    await press('Drop…');
    await shown(/ in 1 key and 2 jobs\./, dialog());
    await confirm('Cancel');
    await page.getByRole('link', { name: 'Show its jobs' }).click();
    await page.getByRole('row', { name: /^mails Copy the name 2 0 0 0/ }).waitFor();
    await visit('#/applications');
    await press('Remove shop');
    await shown(/That includes \d+ jobs\./, dialog());
    await confirm('Cancel');
    await visit(`${SHOP}?prefix=busy`);
    await treeName(page, 'busy:').click();
    await page.keyboard.press('Delete');
    await confirm('Delete 2 spaces with 1 key and 3 jobs');
    t.deepEqual(await spaceOf('busy:b', 'mails').run('memdb.queues'), []);
  });

  inBrowser('a space shows its indexes with size and progress, and a complete one is queried', async (t) => {
    const rowOf = (id: number) =>
      [keyOf('ticket', id), JSON.stringify({ status: id % 10 ? 'closed' : 'open', rank: id })] as const;
    await shop.db.space('desk').setMany(Array.from({ length: 1200 }, (_, at) => rowOf(at)));
    const [space, definition] = [spaceOf('desk', ''), JSON.stringify([prefixOf('ticket'), 0, 'status', 'rank'])];
    await space.run('memdb.build', definition);
    await visit(`${SHOP}?space=desk`);
    await page.getByRole('row', { name: /^ticket › status, rank [\d,]+ [\d.]+ KiB \d+\.\d % \d+ left$/ }).waitFor();
    await space.build(definition);
    await button('Query', page.getByRole('row', { name: /1,200 [\d.]+ KiB complete/ })).click();
    const query = card('Query');
    const rows = () => query.getByRole('link').allTextContents();
    await shown('1,200 rows', query);
    await page.getByLabel('status is').fill('open ');
    await page.keyboard.press('Enter');
    await shown('120 rows with status = "open"', query);
    await press('Show more rows');
    await shown('ticket › 990', query);
    t.is((await rows()).length, 100);
    await page.getByLabel('rank from').fill('20');
    await page.getByLabel('rank before').fill('50');
    await page.getByLabel('Highest first').check();
    await press('Find');
    await shown('3 rows with status = "open", rank ≥ 20, rank < 50', query);
    t.deepEqual(await rows(), ['ticket › 40', 'ticket › 30', 'ticket › 20']);
    await query.getByRole('link').first().click();
    await valueIs('"open"');
    await press('Close the key');
    await shown('3 rows with', query);
  });
}
