import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const MEMBERS = Array.from({ length: 11_000 }, (_, at) => `m${at}`);

test('a small key meets a large one without reading it, and large ones are combined in a thread', async (t) => {
  const stage = new RedisStage({ nodes: 2, partitions: 4, segmentBytes: 2 ** 22 });
  const { network } = stage.world;
  const ask = async (line: string): Promise<string> =>
    `${await stage.call('n2', line.split(' '))}`.replaceAll('\r\n', ' ');
  await stage.call(
    'n1',
    ['SADD', 'large', ...MEMBERS],
    ['SADD', 'small', 'm7', 'x'],
    ['ZADD', 'scored', '2', 'm9', '3', 'x'],
  );
  let sent = 0;
  const deliver = network.deliver.bind(network);
  network.deliver = (target, bytes, start, end) => {
    sent += end - start;
    deliver(target, bytes, start, end);
  };
  t.is(await ask('SINTER large small'), '*1 $2 m7 ');
  t.is(await ask('SDIFF small large'), '*1 $1 x ');
  t.is(await ask('ZINTER 2 large scored WEIGHTS 10 2 WITHSCORES'), '*2 $2 m9 $2 14 ');
  t.is(await ask('SINTERCARD 2 absent large'), ':0 ');
  t.true(sent < 50_000, `${sent}`);
  t.regex(await ask('SINTER absent large scored'), /^-WRONGTYPE/);
  t.regex(await ask('ZUNION 2 large scored WITHSCORES'), /^\*22002 \$2 m0 \$1 1 .* m9 \$1 3 \$1 x \$1 3 $/);
  t.regex(await ask('SDIFF large small'), /^\*10999 /);
  t.true(sent > 300_000, `${sent}`);
});

test('a transaction outside an atomic database combines a key with itself, but not with another', async (t) => {
  const stage = new RedisStage({ nodes: 1 });
  await stage.call('n1', ['SADD', 'a', 'x'], ['SADD', 'b', 'x']);
  const replyOf = async (...words: string[]) => `${(await stage.call('n1', ['MULTI'], words, ['EXEC'])).at(-1)}`;
  t.is(await replyOf('SINTER', 'a', 'a'), '*1\r\n*1\r\n$1\r\nx\r\n');
  t.regex(await replyOf('SINTER', 'a', 'b'), /^-CROSSSLOT/);
});
