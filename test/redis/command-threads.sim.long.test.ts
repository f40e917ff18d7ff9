import test from 'ava';
import type { Store } from '../../src/storage/store.js';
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
      await stage.world.play(stage.world.nowMs + 29_000);
      t.deepEqual([failed, held], [[], []]);
      await stage.until(() => failed.length + held.length === 2);
      t.deepEqual(failed, [
        '-ERR the script was stopped after 30 s (limits.script_timeout), and nothing was changed\r\n',
      ]);
      t.deepEqual(held, [':0\r\n']);
    }
  });
}

for (const database of ['0', '16']) {
  test(`a slow script in database ${database} that misses a page runs again, although its key is unchanged`, async (t) => {
    const stage = new RedisStage({ nodes: 3 });
    const element = 'x'.repeat(1000);
    // So long a list has pages of its own.
    await stage.call('n1', ['SELECT', database], ['RPUSH', 'list', ...Array.from({ length: 2000 }, () => element)]);
    // A former replica, or one with a full disk, has not stored the pages of its own proposal.
    let missesLeft = 1;
    for (const name of stage.cluster.names) {
      const { pages } = stage.cluster.node(name).store as Store;
      const read = pages.read.bind(pages);
      pages.read = (page) => (read(page)?.includes(element) === true && missesLeft-- > 0 ? undefined : read(page));
    }

    const script = "for i = 1, 5e6 do end return redis.call('rpush', KEYS[1], #redis.call('lindex', KEYS[1], 0))";
    const replies = await stage.call('n1', ['EVAL', script, '1', 'list'], ['LRANGE', 'list', '2000', '-1']);

    t.true(missesLeft < 0);
    t.deepEqual(replies, [':2001\r\n', '*1\r\n$4\r\n1000\r\n']);
  });
}

test('SCRIPT KILL at any node ends the scripts of all databases, and those delay no script of another', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  // Scripts without a key run at their node, so these take all of its threads.
  const endless = (database: number, ...keys: string[]) =>
    stage.send(stage.connect('n1'), [
      ['SELECT', `${database}`],
      ['EVAL', keys.length === 0 ? 'while true do end' : SCRIPT, `${keys.length}`, ...keys, ENDLESS],
    ]);
  const calls = [...Array.from({ length: 32 }, (_, at) => endless(at % 8)), endless(8, 'list'), endless(16, 'list')];
  await stage.world.play(stage.world.nowMs + 5000);
  const [, slow] = await stage.call('n1', ['SELECT', '9'], ['EVAL', 'for i = 1, 5e6 do end return 1', '0']);
  t.is(slow, ':1\r\n');

  t.deepEqual(await stage.call('n2', ['SCRIPT', 'KILL']), ['+OK\r\n']);
  await stage.until(() => calls.every(({ length }) => length === 2));
  for (const [, reply] of calls)
    t.is(reply, '-ERR Script killed by user with SCRIPT KILL, and nothing was changed\r\n');
  t.regex(`${await stage.call('n3', ['SCRIPT', 'KILL'])}`, /^-NOTBUSY/);
  for (const database of ['8', '16'])
    t.is((await stage.call('n3', ['SELECT', database], ['EXISTS', 'list']))[1], ':0\r\n');
});
