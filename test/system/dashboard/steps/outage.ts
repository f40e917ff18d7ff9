import { connect } from '@memdb/client';
import {
  button,
  confirm,
  dialog,
  holdRequests,
  inBrowser,
  outcome,
  page,
  press,
  SHOP,
  shop,
  shown,
  stage,
  visit,
} from '../shared-page.js';

const underWay = () => page.getByRole('region', { name: 'Under way' });

/** Each test goes on with the nodes that the one before has left. */
export function testOutage(): void {
  inBrowser('a kill that was sent cannot be cancelled, and its end is shown after its dialog has closed', async (t) => {
    await visit('#/');
    const release = await holdRequests('POST', '**/kill');
    await button('Kill node 3').press('Enter');
    await button('Kill node 3', dialog()).click({ trial: true });
    t.is(await dialog().getByRole('alert').count(), 0);
    await button('Kill node 3', dialog()).press('Enter');
    await shown('The request was sent, and may still run.', dialog());
    t.is(await button('Cancel').count(), 0);
    await confirm('Close');
    await outcome('The request was sent, and may still run.');
    release();
    await outcome('Node 3 has ended.');
    await page.locator('tr[data-node="3"][data-state="dead"]:focus-within').waitFor();
    await shown('Reads and writes still work');
  });

  inBrowser('Kill and Stop warn if partitions would lose their quorum', async (t) => {
    await visit('#/');
    for (const verb of ['Kill', 'Stop']) {
      await press(`${verb} node 2`);
      await t.notThrowsAsync(shown('This stops the cluster: all 256 partitions lose their quorum.', dialog()));
      await confirm('Cancel');
    }
  });

  inBrowser('a leave that waits for a dead node says so before, shows on every page, and is aborted', async (t) => {
    await visit('#/');
    await press('Leave node 2');
    await shown('Node 3 does not answer. This change waits for it', dialog());
    await confirm('Let node 2 leave');
    await visit(SHOP);
    await page.reload();
    await shown(/^Requested: node 2 leaves\. Node 3 \(.*\) cannot be reached/, underWay());
    await button('Abort', underWay()).click();
    await confirm('Abort');
    await page.getByText('Requested: node 2 leaves').waitFor({ state: 'hidden' });
    const admin = await connect(stage.dev.cluster().adminUrl, { role: 'admin' });
    t.teardown(() => admin.close());
    for (const node of [1, 2]) t.deepEqual((await admin.admin.status(node)).waiting, []);
  });

  inBrowser('a removal says for which node it waits', async (t) => {
    await visit('#/applications');
    await press('Remove a1');
    await page.getByLabel('Type a1 to confirm').fill('a1');
    await confirm('Remove');
    await shown('It waits for node 3', page.getByRole('row', { name: /^a1 removing/ }));
    await shown('The application a1 is being removed. It waits for node 3', underWay());
    t.is(await button('Abort').count(), 0);
  });

  inBrowser('without a majority a removal is refused before it is sent, and a deletion is not offered', async (t) => {
    await shop.db.set('kept', 'x');
    await visit(`${SHOP}?key=kept`);
    await press('Delete the key');
    await shown('A deletion cannot be undone.', dialog());
    await stage.api.call('POST', '/nodes/2/kill');
    await shown('This cannot be confirmed now.', dialog());
    await confirm('Cancel');
    await visit('#/applications');
    await press('Remove a2');
    await page.getByLabel('Type a2 to confirm').fill('a2');
    await button('Remove', dialog()).click();
    await shown(/^Nothing was changed\. a2 is not changed: node 2 .*, node 3 .* cannot be reached/, dialog());
    await confirm('Cancel');
    const admin = await connect(stage.dev.cluster().adminUrl, { role: 'admin' });
    t.teardown(() => admin.close());
    t.deepEqual((await admin.admin.status(1)).waiting, []);
  });

  inBrowser('after a logout the title is plain, and the login has the focus and takes a whole line', async (t) => {
    await page.waitForFunction("document.title.startsWith('Critical')");
    await press('Log out');
    await page.locator('#admin-key:focus').waitFor();
    t.is(await page.title(), 'MemDB');
    await page.keyboard.insertText(`export MEMDB_URL='${stage.dev.cluster().adminUrl}'`);
    await page.keyboard.press('Enter');
    await page.locator('.top-bar').waitFor();
  });
}
