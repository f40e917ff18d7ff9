import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { ENDLESS } from '../harness/simulator/world/sim-redis.js';

const SCRIPT = "redis.call('rpush', KEYS[1], 'lost') while true do end";

for (const database of ['0', '16']) {
  test(`an endless script in database ${database} gets its own error, and holds up no other database`, async (t) => {
    const stage = new RedisStage({ nodes: 3 });

    await stage.call('n2', ['SELECT', database], ['RPUSH', 'list', 'kept']);
    await stage.call('n3', ['SELECT', '17']);
    // One of the two nodes forwards its script to the proposer.
    for (const [caller, waiter] of [
      ['n1', 'n2'],
      ['n2', 'n1'],
    ]) {
      for (const node of [caller, waiter]) await stage.call(node, ['SELECT', database]);
      const failed = stage.send(caller, [['EVAL', SCRIPT, '1', 'list', ENDLESS]]);
      await stage.world.play(stage.world.nowMs + 100);
      const held = stage.send(waiter, [['LREM', 'list', '0', 'lost']]);
      t.deepEqual(await stage.call('n3', ['SET', 'k', 'v'], ['GET', 'k']), ['+OK\r\n', '$1\r\nv\r\n']);
      await stage.world.play(stage.world.nowMs + 800);
      t.deepEqual([failed, held], [[], []]);
      await stage.until(() => failed.length + held.length === 2);
      t.deepEqual(failed, ['-ERR the script took longer than a second, and nothing was changed\r\n']);
      t.deepEqual(held, [':0\r\n']);
    }
  });
}
