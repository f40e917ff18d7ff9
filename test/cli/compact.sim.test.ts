import { registerCompact } from '../../src/cli/commands/compact.js';
import { staged } from '../client/support/staged.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';

staged(
  'memdb compact names the nodes that are away or lack room, and succeeds once they are well',
  { nodes: 3 },
  async (t, stage) => {
    const { cluster, world, ports } = stage;
    const connect = async () => {
      const client = stage.adminClient();
      await client.ready();
      return client;
    };
    const compact = () => runCommand(ports, connect, [registerCompact], ['compact']);
    await stage.db.set('key', 'value');
    await stage.pause(1000);
    const disk = world.disk('n2');
    disk.behaviour.capacityBytes = disk.usedBytes() + 100_000;
    cluster.crash('n3');
    const { code, text } = await compact();
    t.is(code, 1);
    t.regex(text, new RegExp(`node ${cluster.node('n2').number} lacks room`));
    t.regex(text, /node \d was away.*1 of 3 nodes have erased.*NOT COMPLETE/s);
    await stage.db.set('key', 'other');

    disk.behaviour.capacityBytes = Number.POSITIVE_INFINITY;
    cluster.start(['n3']);
    await stage.pause(10_000);
    t.like(await compact(), { code: 0 });
  },
);
