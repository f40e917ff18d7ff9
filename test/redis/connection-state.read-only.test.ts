import test from 'ava';
import { clientAt, startCluster } from './support/node-client.js';

const READS = [
  'GET k',
  'MGET k none',
  'EXISTS k',
  'TOUCH k',
  'STRLEN k',
  'GETRANGE k 0 0',
  'SUBSTR k 0 0',
  'TYPE k',
  'TTL k',
  'PTTL k',
  'EXPIRETIME k',
  'PEXPIRETIME k',
  'MEMORY USAGE k',
];

/** None of these would write, given what one replica holds. So only a quorum read makes them fail without a quorum. */
const DECISIONS = [
  'DEL none',
  'UNLINK none',
  'DELEX none',
  'GETEX k',
  'PERSIST k',
  'EXPIRE k 100 XX',
  'EVAL return(redis.call("get",KEYS[1])) 1 k',
  'EVAL_RO return(redis.call("get",KEYS[1])) 1 k',
  'WATCH k, UNWATCH',
  'MULTI, GET k, EXEC',
  'MULTI, DEL none, EXEC',
];

test('after READONLY a node without a quorum serves reads, but no conditional commands', async (t) => {
  const [alone, ...others] = await startCluster(t, 3);
  const client = await clientAt(t, alone.redisPort);
  const ask = async (lines: string) => (await client.send(lines.split(', ').map((line) => line.split(' ')))).join('');
  t.is(await ask('SET k v, READONLY'), '+OK\r\n+OK\r\n');
  await Promise.all(others.map((node) => node.stop()));
  const refused = /^-(CLUSTERDOWN|NOREPLICAS) /m;
  for (const lines of READS) t.notRegex(await ask(lines), /^-/, lines);
  for (const lines of DECISIONS) t.regex(await ask(lines), refused, lines);
  await ask('READWRITE');
  for (const lines of READS) t.regex(await ask(lines), refused, lines);
});
