import test from 'ava';
import { RespRequest } from '../../../src/redis/endpoint/resp-reader.js';
import { argumentsPerKey, NOT_PLAIN, plainTtlMs } from '../../../src/redis/fast-path/plain-command.js';

function requestOf(line: string): RespRequest {
  const request = new RespRequest();
  request.bytes = Buffer.from(line);
  let at = 0;
  for (const { length } of line.split(' ')) {
    request.add(at, length);
    at += length + 1;
  }
  return request;
}

const ttlOf = (line: string): number => plainTtlMs(requestOf(line));

test('GET and SET with at most a TTL take the fast path, but invalid or conditional forms do not', (t) => {
  t.deepEqual(['GET k', 'set k v', 'Set k v ex 60', 'SET k v PX 1500'].map(ttlOf), [0, 0, 60_000, 1500]);
  const others = [
    'GET',
    'SET k',
    'GET k v',
    'DEL k',
    'SET k v NX',
    'SET k v EX 60 NX',
    'SET k v NX 60',
    'GET k v EX 1',
  ];
  const times = ['', '0', '01', '-1', '1.5', '1x', '999999999999'].map((time) => `SET k v EX ${time}`);
  for (const line of [...others, ...times]) t.is(ttlOf(line), NOT_PLAIN, line);
});

test('MGET and MSET take the fast path if their arguments are complete', (t) => {
  const perKey = (line: string): number => argumentsPerKey(requestOf(line));
  t.deepEqual(['MGET a', 'mget a b', 'MSET a 1', 'Mset a 1 b 2'].map(perKey), [1, 1, 2, 2]);
  for (const line of ['MGET', 'MSET', 'MSET a', 'MSET a 1 b', 'MSETNX a 1', 'HGET a b'])
    t.is(perKey(line), NOT_PLAIN, line);
});
