import test from 'ava';
import { startNodeClient } from '../../support/node-client.js';

test('MEMORY USAGE returns the size of the stored record', async (t) => {
  const client = await startNodeClient(t);
  await client.send([['set', 'key', 'value']]);
  const replies = await client.send([
    ['memory', 'usage', 'key', 'samples', '5'],
    ['memory', 'usage', 'none'],
  ]);
  t.deepEqual(replies, [':32\r\n', '$-1\r\n']);
});

test('each database has its own keys, whatever bytes they begin with, and FLUSHALL deletes them all', async (t) => {
  const client = await startNodeClient(t);
  const ask = async (line: string): Promise<string> => (await client.send([line.split(' ')]))[0].trimEnd();
  await ask('set \xff\x01\x02 one');
  await ask('select 1');
  t.is(await ask('dbsize'), ':0');
  await ask('set key two');
  await ask('flushdb');
  await ask('set key three');
  await ask('select 0');
  t.is(await ask('get \xff\x01\x02'), '$3\r\none');
  t.is(await ask('dbsize'), ':1');
  t.is(await ask('flushall'), '+OK');
  t.is(await ask('dbsize'), ':0');
  await ask('select 1');
  t.is(await ask('dbsize'), ':0');
});

test('a later pipelined SELECT or HELLO does not affect an earlier command', async (t) => {
  const client = await startNodeClient(t);
  const replies = await client.send([
    ['setrange', 'key', '0', 'value'],
    ['getdel', 'none'],
    ['hello', '3'],
    ['select', '1'],
    ['get', 'key'],
    ['select', '0'],
    ['get', 'key'],
  ]);
  const [length, none, , , other, , value] = replies;
  t.deepEqual([length, none, other, value], [':5\r\n', '$-1\r\n', '_\r\n', '$5\r\nvalue\r\n']);
});

test('MGET and MSET send one reply each, in order, even if one key is refused', async (t) => {
  const client = await startNodeClient(t);
  const [stored, refusedSet, refusedGet, found] = await client.send([
    ['mset', 'a', '1', 'b', '2', 'a', '3'],
    ['mset', 'c', '4', '', '5'],
    ['mget', 'a', ''],
    ['mget', 'a', 'none', 'b', 'c'],
  ]);
  t.is(stored, '+OK\r\n');
  t.regex(refusedSet, /^-ERR .*key/);
  t.is(refusedGet, refusedSet);
  t.is(found, '*4\r\n$1\r\n3\r\n$-1\r\n$1\r\n2\r\n$1\r\n4\r\n');
});

test('SET accepts an expiry beyond the largest TTL that a native write request can encode', async (t) => {
  const client = await startNodeClient(t);
  const [stored, left] = await client.send([
    ['set', 'k', 'v', 'pxat', '9000000000000'],
    ['pexpiretime', 'k'],
  ]);
  t.deepEqual([stored, left], ['+OK\r\n', ':9000000000000\r\n']);
});
