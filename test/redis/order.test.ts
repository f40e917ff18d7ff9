import test from 'ava';
import { Redis } from 'ioredis';
import { startNode } from './support/node-client.js';

/** Pipelines that contain a read-modify-write. The last reply must reflect its effect. */
const PIPELINES: readonly (readonly [lines: string, last: unknown])[] = [
  ['INCRBYFLOAT a 1.5, GET a', '1.5'],
  ['SETRANGE b 2 x, STRLEN b', 3],
  ['EVAL return(redis.call("incrby",KEYS[1],5)) 1 c, EVAL return(redis.call("get",KEYS[1])) 1 c, GET c', '5'],
  ['EVAL return(redis.call("incrby",KEYS[1],5)) 1 d, WATCH d, MULTI, GET d, EXEC', ['5']],
  ['MULTI, INCR e, GET e, EXEC, GET e', '1'],
];

test('a pipelined command sees the effect of an earlier read-modify-write on its key', async (t) => {
  const redis = new Redis(await startNode(t));
  t.teardown(() => redis.disconnect());
  await redis.ping();
  for (const [lines, last] of PIPELINES) {
    const replies = lines.split(', ').map((line) => {
      const [name = '', ...given] = line.split(' ');
      return redis.call(name, ...given);
    });
    t.deepEqual((await Promise.all(replies)).at(-1), last, lines);
  }
});

test('a multi-key command that fails for one key finishes the others before later commands begin', async (t) => {
  const redis = new Redis(await startNode(t));
  t.teardown(() => redis.disconnect());
  // The read of DEL waits for the disk, and the refusal of the empty key does not.
  const replies = await redis.pipeline().set('k', '1').del('', 'k').set('k', '2').exec();
  t.regex(`${replies?.[1][0]}`, /key/);
  t.is(await redis.get('k'), '2');
  const pairs = Array.from({ length: 1000 }, (_, at) => [`k${at}`, 'v']).flat();
  const [stored, last] = await Promise.allSettled([redis.mset('', 'v', ...pairs), redis.get('k999')]);
  t.is(stored.status, 'rejected');
  t.like(last, { value: 'v' });
});

test('pipelined Paxos commands on one hot key are throttled, not refused', async (t) => {
  const url = await startNode(t);
  const clients = Array.from({ length: 5 }, () => new Redis(url));
  t.teardown(() => clients.map((redis) => redis.disconnect()));
  await Promise.all(clients.map((redis) => redis.incr('hot')));
  for (const command of [
    ['set', 'hot', '0'],
    ['incr', 'hot'],
  ]) {
    await Promise.all(clients.map((redis) => redis.pipeline(Array(400).fill(command)).exec())).then((replies) => {
      t.deepEqual(
        replies
          .flat()
          .filter((reply) => reply?.[0] !== null)
          .slice(0, 1),
        [],
      );
    });
  }
  t.is(await clients[0].get('hot'), '2000');
});
