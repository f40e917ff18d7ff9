import test from 'ava';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

for (const database of [0, 16])
  test(`each entry of an existing stream in database ${database} wakes its reader at once`, async (t) => {
    const stage = new RedisStage({ nodes: 3 });
    const { world } = stage;
    for (const node of ['n1', 'n2']) await stage.call(node, ['SELECT', `${database}`]);
    await stage.call('n2', ['XADD', 'log', '1-1', 'field', 'old']);
    for (const value of ['second', 'third']) {
      const read = stage.send('n1', [['XREAD', 'BLOCK', '0', 'STREAMS', 'log', '$']]);
      await world.play(world.nowMs + 200);
      await stage.call('n2', ['XADD', 'log', '*', 'field', value]);
      await world.play(world.nowMs + 200);
      t.regex(`${read}`, new RegExp(`\n${value}\r`));
    }
  });
