import { readStatuses } from '../../src/provisioning/node-statuses.js';
import { staged } from '../client/support/staged.js';
import { createApplication, operatorOf } from './staged-applications.js';

staged('neither a restore nor a rotation waits for a node that is known to be dead', { nodes: 3 }, async (t, stage) => {
  const { cluster, world } = stage;
  const db = await createApplication(stage, 'shop', { memory: '1MiB', databases: 1 });
  await db.set('k', 'v');
  await stage.beginBackup();
  await db.delete('k');
  const operator = operatorOf(stage);
  await operator.rotate('shop');
  cluster.crash('n3', { powerLoss: true });
  await stage.pause(10_000);
  const begunAtMs = world.nowMs;
  await stage.beginRestore({ app: 'shop' });
  t.regex((await operator.show('shop')).warnings.join(), /node 3 has not said/);
  t.true(world.nowMs - begunAtMs < 1000, `it took ${world.nowMs - begunAtMs} ms`);
  t.is(await db.get('k'), 'v');
});

staged('a node that is cut off and answers first does not hide the others', { nodes: 3 }, async (t, stage) => {
  const { network } = stage.world;
  for (const other of ['n2', 'n3']) {
    network.link('n1', other).cut();
    network.link(other, 'operator').detour(100);
  }
  await stage.pause(10_000);
  t.is((await readStatuses(stage.db, [1, 2, 3], 1000)).statuses.length, 3);
});
