import { Applications } from '../../src/provisioning/applications.js';
import { findAwayNodes } from '../../src/provisioning/away-nodes.js';
import { staged } from '../client/support/staged.js';
import { operatorOptions } from '../harness/simulator/actors/client/application-access.js';

staged(
  'what needs every partition fails at once, and names the nodes and the way on',
  { nodes: 5, partitions: 16 },
  async (t, stage) => {
    const { cluster, world, ports } = stage;
    await stage.beginBackup();
    cluster.crash('n5');
    await stage.pause(2000);
    t.deepEqual(await findAwayNodes(stage.db), { numbers: [5], advice: undefined });
    cluster.crash('n4');
    await stage.pause(2000);
    const applications = new Applications(operatorOptions(cluster, ports, 60_000));
    for (const command of [
      () => stage.beginBackup({ timeoutMs: 60_000 }),
      () => stage.beginRestore({ timeoutMs: 60_000 }),
      () => applications.create('shop', { memory: '1MiB' }),
    ]) {
      const beganMs = world.nowMs;
      await t.throwsAsync(command, {
        code: 'nodes-missing',
        message: /node 4 .* node 5 .* memdb remove 4 5 --accept-loss/,
      });
      t.true(world.nowMs - beganMs < 4000);
    }
  },
);

staged(
  'without a majority no change of an application is sent, so none happens later',
  { nodes: 3 },
  async (t, stage) => {
    const { cluster, ports } = stage;
    const applications = new Applications(operatorOptions(cluster, ports, 10_000));
    await applications.create('shop', { memory: '1MiB' });
    await applications.rotate('shop');
    for (const node of ['n2', 'n3']) cluster.crash(node);
    await stage.pause(2000);
    for (const change of [
      () => applications.remove('shop'),
      () => applications.finishRotation('shop'),
      () => applications.set('shop', { memory: '2MiB' }),
      () => applications.set('shop', { databases: 1 }),
    ])
      await t.throwsAsync(change, { code: 'nodes-missing', message: /^shop is not changed: node 2 .*, node 3 / });
    t.deepEqual(cluster.node('n1').reconfigurer?.waiting, []);
  },
);
