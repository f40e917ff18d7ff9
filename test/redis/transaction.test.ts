import test from 'ava';
import { Redis } from 'ioredis';
import { transactionError } from '../../src/redis/dispatch/transaction.js';
import { startNode, startNodeClient } from './support/node-client.js';

const CROSS_SLOT_ERROR = transactionError().message;
const ABORTED = 'EXECABORT Transaction discarded because of previous errors.';
const NO_NUMBER = 'ERR value is not an integer or out of range';

/** Command sequences of one connection, each with its last reply. Unless noted, Redis 7.0.15 replies the same. */
const SEQUENCES: readonly (readonly [lines: string, last: unknown])[] = [
  ['SET a 1, MULTI, INCR a, GET a, EXEC', [2, '2']],
  ['MULTI, EXEC', []],
  ['MULTI, PING, TIME, EXEC, ECHO ok', 'ok'],
  ['EXEC', 'ERR EXEC without MULTI'],
  [
    'MULTI, SET a 1, EXEC now',
    "EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command",
  ],
  ['MULTI, SET new 1, EXEC now, GET new', null],
  ['DISCARD', 'ERR DISCARD without MULTI'],
  // A command that is refused while queueing aborts the transaction.
  ['SET a 1, MULTI, NOPE, SET a 5, EXEC', ABORTED],
  ['SET a 1, MULTI, SET a, SET a 5, EXEC, GET a', '1'],
  ['MULTI, NOPE, EXEC, MULTI, GET a, EXEC', ['1']],
  // A command that fails during EXEC does not stop the others.
  ['SET a x, MULTI, INCR a, SET a b FOO, SET a 2, GET a, EXEC', [NO_NUMBER, 'ERR syntax error', 'OK', '2']],
  // A nested MULTI or WATCH is refused, but does not abort the transaction.
  ['MULTI, MULTI, SET a 1, EXEC', ['OK']],
  ['MULTI, WATCH a, SET a 1, EXEC', ['OK']],
  ['SET a 1, MULTI, SET a 5, DISCARD, GET a', '1'],
  ['MULTI, SET a 5, RESET', 'RESET'],
  // Commands without side effects are allowed, since some clients add them automatically.
  ['MULTI, SET a 1, SELECT 0, UNWATCH, EXEC', ['OK', 'OK', 'OK']],
  ['SELECT 3, MULTI, SELECT 3, SET a 3, EXEC, SELECT 0, GET a', '1'],
  ['WATCH a, SET a 9, MULTI, UNWATCH, SET a 10, EXEC', null],
  ['MULTI, CONFIG GET databases, WAIT 0 0, INFO none, EXEC', [['databases', '256'], 0, '']],
  ['WATCH a, SELECT 1, SELECT 0, MULTI, SET a 1, EXEC', ['OK']],
  // Unlike Redis: a key of the same name in another database is a second key.
  ['WATCH new, SET new 1, SELECT 1, MULTI, SET new 2, EXEC', CROSS_SLOT_ERROR],
  // Unlike Redis: other commands without a key are refused in a transaction.
  ['MULTI, SCAN 0, EXEC', ABORTED],
  ['MULTI, SELECT 1, EXEC', ABORTED],
  // WATCH holds until EXEC, DISCARD or UNWATCH, whatever they answer.
  ['WATCH a, MULTI, SET a 2, EXEC, GET a', '2'],
  ['WATCH a, SET a 9, MULTI, SET a 10, EXEC', null],
  ['WATCH a, SET a 9, MULTI, SET a 10, EXEC, GET a', '9'],
  ['SET a 1, WATCH a, GETEX a PERSIST, MULTI, SET a 10, EXEC', ['OK']],
  ['WATCH a, SET a 9, MULTI, SET a 10, EXEC, MULTI, SET a 10, EXEC', ['OK']],
  ['WATCH a, SET a 9, MULTI, DISCARD, MULTI, SET a 10, EXEC', ['OK']],
  ['WATCH a, SET a 9, UNWATCH, MULTI, SET a 10, EXEC', ['OK']],
  ['WATCH a, SET a 9, MULTI, NOPE, EXEC, MULTI, GET a, EXEC', ['9']],
  ['WATCH a, SET a 9, EXEC, MULTI, GET a, EXEC', null],
  // An absent key counts as changed only if it existed in between.
  ['DEL a, WATCH a, SET a 9, DEL a, MULTI, SET a 10, EXEC', null],
  ['WATCH new, SET new 9, GETDEL new, MULTI, SET new 10, EXEC', null],
  ['WATCH absent, SET absent 9 XX, DEL absent, MULTI, SET absent 10, EXEC', ['OK']],
  // Scripts run in order with the other commands.
  ['MULTI, SET a 5, EVAL return{redis.call("incr",KEYS[1])} 1 a, GET a, EVAL return(7) 0, EXEC', ['OK', [6], '6', 7]],
  ['DEL a, EVAL return(redis.call("incr",KEYS[1])+redis.call("incr",KEYS[2])) 2 a a', 3],
  ['DEL a, MULTI, EVAL return(redis.call("incr",KEYS[2])) 2 a a, EXEC', [1]],
  ['DEL a, MULTI, RPUSH a 1, EXEC now, LLEN a', 0],
  ['DEL a, WATCH a, MULTI, NOSUCH, EXEC, RPUSH a 1, MULTI, LPOP a, EXEC', ['1']],
  ['SELECT 16, MULTI, RPUSH a 1, EXEC now, LLEN a', 0],
  ['SELECT 16, SET b 1, WATCH a, FLUSHALL, MULTI, EXISTS b, EXEC', [0]],
  ['WATCH a, SET a 1, MULTI, EVAL return(redis.call("incr",KEYS[1])) 1 a, EXEC, GET a', '1'],
];

test('MULTI, EXEC, WATCH and DISCARD behave as in Redis', async (t) => {
  const url = await startNode(t);
  for (const [lines, last] of SEQUENCES) {
    const redis = new Redis(url);
    let reply: unknown;
    for (const line of lines.split(', ')) {
      const [name = '', ...given] = line.split(' ');
      reply = shown(await redis.call(name, ...given).catch((error: Error) => error));
    }
    t.deepEqual(reply, last, lines);
    redis.disconnect();
  }
});

test('a transaction on several keys is refused, and applies nothing', async (t) => {
  const redis = new Redis(await startNode(t));
  t.teardown(() => redis.disconnect());
  await redis.mset('a', 1, 'b', 2);
  await t.throwsAsync(redis.multi().set('a', 5).set('b', 5).exec(), {
    message: /^CROSSSLOT .*transaction=False.*\/16/,
  });
  await t.throwsAsync(redis.multi().mset('a', 5, 'b', 5).exec(), { message: /^CROSSSLOT / });
  await t.throwsAsync(redis.multi().del('a', 'b').exec(), { message: /^CROSSSLOT / });
  await t.throwsAsync(redis.multi().incr('a').set('b', 3).exec(), { message: /^CROSSSLOT / });
  await t.throwsAsync(redis.watch('a', 'b'), { message: /^CROSSSLOT / });
  t.deepEqual(await redis.mget('a', 'b'), ['1', '2']);
});

test('a failed WATCH makes EXEC return nil, unless another WATCH replaces it', async (t) => {
  const client = await startNodeClient(t);
  const ask = async (...words: string[]): Promise<string> => (await client.send([words]))[0];
  const exec = async (): Promise<string> => (await client.send([['MULTI'], ['SET', 'a', '1'], ['EXEC']]))[2];
  t.regex(await ask('WATCH', ''), /^-ERR /);
  t.is(await ask('WATCH', 'a'), '+OK\r\n');
  t.is(await exec(), '*1\r\n+OK\r\n');
  await ask('WATCH', '');
  t.is(await exec(), '*-1\r\n');
});

function shown(reply: unknown): unknown {
  if (reply instanceof Error) return reply.message;
  return Array.isArray(reply) ? reply.map(shown) : reply;
}
