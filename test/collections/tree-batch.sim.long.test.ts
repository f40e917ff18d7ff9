import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const COUNT = 12_000;
const each = (words: (at: number) => string[]): string[] => Array.from({ length: COUNT }, (_, at) => words(at)).flat();

for (const database of ['0', '16']) {
  test(`commands on thousands of members in database ${database} count repeats once, and later commands see them`, async (t) => {
    const stage = new RedisStage({ nodes: 1 });
    const member = (at: number): string => `m${at % 10_000}`;
    const replies = await stage.call(
      'n1',
      ['SELECT', database],
      ['ZADD', 'z', 'GT', 'CH', ...each((at) => [`${at % 3 === 0 ? at : -at}`, member(at)])],
      ['ZADD', 'z', 'XX', 'CH', ...each((at) => [`${at < 10_000 ? 0 : 1}`, at % 2 === 0 ? member(at) : 'absent'])],
      ['ZCOUNT', 'z', '0', '0'],
      ['ZCOUNT', 'z', '1', '1'],
      ['ZREM', 'z', ...each((at) => [member(2 * at)])],
      ['ZCARD', 'z'],
      ['MULTI'],
      ['HSET', 'h', ...each((at) => [member(at), `${at}`.padEnd(at % 100 === 7 ? 300 : 0)])],
      ['HSTRLEN', 'h', 'm9907'],
      ['HGET', 'h', 'm8'],
      ['EXEC'],
      ['HEXPIREAT', 'h', '4000000000', 'NX', 'FIELDS', `${COUNT}`, ...each((at) => [member(at)])],
      ['HEXPIRETIME', 'h', 'FIELDS', '1', 'm9999'],
      ['HDEL', 'h', ...each((at) => [member(at + 1)]).filter((field) => field !== 'm0')],
      ['HKEYS', 'h'],
    );

    const raised = each((at) => (at >= 10_000 && at % 3 === 0 ? [''] : [])).length;
    t.deepEqual(replies.slice(1, 7), [
      `:${10_000 + raised}\r\n`,
      // m0 has the score 0 already.
      `:${5000 - 1 + 1000}\r\n`,
      ':4000\r\n',
      ':1000\r\n',
      ':5000\r\n',
      ':5000\r\n',
    ]);
    t.deepEqual(replies.slice(11), [
      '*3\r\n:10000\r\n:300\r\n$5\r\n10008\r\n',
      `*${COUNT}\r\n${':1\r\n'.repeat(10_000)}${':0\r\n'.repeat(2000)}`,
      '*1\r\n:4000000000\r\n',
      ':9999\r\n',
      '*1\r\n$2\r\nm0\r\n',
    ]);
  });
}
