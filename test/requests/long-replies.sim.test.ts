import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { encoded } from '../redis/support/raw-redis.js';

const ELEMENTS = Array.from({ length: 12 }, (_, at) => `${at}`.padEnd(100_000, `${at}.`));

for (const database of ['0', '16']) {
  test(`in database ${database} a long reply comes whole and in its place, at the proposer and through another node`, async (t) => {
    const stage = new RedisStage({ nodes: 2, partitions: 4, valueBytesMax: 2 ** 17, segmentBytes: 2 ** 22 });
    for (const node of ['n1', 'n2']) await stage.call(node, ['SELECT', database]);
    await stage.call('n1', ['RPUSH', 'list', ...ELEMENTS]);
    const whole = encoded(ELEMENTS);
    for (const node of ['n1', 'n2']) {
      const replies = await stage.call(node, ['INCR', node], ['LRANGE', 'list', '0', '-1'], ['PING']);
      t.true(replies.join('') === `:1\r\n${whole}+PONG\r\n`);
    }
    const replies = await stage.call('n2', ['MULTI'], ['LPOP', 'list', '12'], ['LLEN', 'list'], ['EXEC']);
    t.true(replies[3] === `*2\r\n${whole}:0\r\n`);
  });
}
