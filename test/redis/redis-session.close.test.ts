import { connect } from 'node:net';
import test from 'ava';
import { RealNode } from '../harness/support/real-node.js';
import { PASSWORD, startNode, startNodeClient } from './support/node-client.js';
import { RawRedis } from './support/raw-redis.js';

/** Sends `text`, and returns all output of the node until it closes the connection. */
async function answerTo(port: number, text: string): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.setEncoding('latin1');
  socket.write(text, 'latin1');
  let said = '';
  for await (const chunk of socket) said += chunk;
  return said;
}

test('QUIT or a malformed request gets a reply and closes only that connection', async (t) => {
  const node = await RealNode.start();
  t.teardown(() => node.stop());
  const port = node.redisPort;
  t.is(await answerTo(port, 'QUIT\r\nPING\r\n'), '+OK\r\n');
  for (const [text, problem] of [
    ['*1\r\nfoo\r\n', "expected '$', got 'f'"],
    ['*x\r\n', 'invalid multibulk length'],
    ['*1\r\n$-1\r\n', 'invalid bulk length'],
    ['GET """a"""\r\n', 'unbalanced quotes in request'],
    ['GET "a\r\n', 'unbalanced quotes in request'],
  ]) {
    t.is(await answerTo(port, text), `-ERR Protocol error: ${problem}\r\n`);
  }
  const other = await RawRedis.connect({ host: '127.0.0.1', port });
  t.deepEqual(await other.send([['ping']]), ['-NOAUTH Authentication required.\r\n']);
  other.close();
});

test('commands sent before a half-close are all run and answered', async (t) => {
  const socket = connect(Number(new URL(await startNode(t)).port), '127.0.0.1');
  const sets = Array.from({ length: 3000 }, (_, at) => `SET key ${at}\r\n`);
  socket.setEncoding('latin1').end(`AUTH ${PASSWORD}\r\n${sets.join('')}GETDEL key\r\nGET half a comm`);
  let said = '';
  for await (const chunk of socket) said += chunk;
  t.is(said, `${'+OK\r\n'.repeat(3001)}$4\r\n2999\r\n`);
});

test('a channel name longer than any key is refused without blocking other subscribers', async (t) => {
  const client = await startNodeClient(t);
  const [refusal] = await client.send([['subscribe', `__keyspace@0__:${'x'.repeat(70_000)}`]]);
  t.regex(refusal, /^-ERR a channel's name has at most/);
  t.regex((await client.send([['subscribe', '__keyspace@0__:x']]))[0], /^\*3\r\n\$9\r\nsubscribe/);
});

test('an HTTP request on the Redis port runs nothing, and long commands need AUTH first', async (t) => {
  const port = Number(new URL(await startNode(t)).port);
  const body = `AUTH ${PASSWORD}\r\nPING\r\n`;
  t.is(await answerTo(port, `POST / HTTP/1.1\r\n\r\n${body}`), '');
  t.notRegex(await answerTo(port, `PUT / HTTP/1.1\r\nHost: here\r\n\r\n${body}`), /OK|PONG/);
  t.is(await answerTo(port, '*2\r\n$4\r\nAUTH\r\n$2000\r\n'), '-ERR Protocol error: invalid bulk length\r\n');
});

test('a client that writes a long pipeline before reading gets all replies', async (t) => {
  const socket = connect(Number(new URL(await startNode(t)).port), '127.0.0.1');
  const [count, text] = [400, 'x'.repeat(100_000)];
  const echoes = `*2\r\n$4\r\nECHO\r\n$${text.length}\r\n${text}\r\n`.repeat(count);
  await new Promise((resolve) => socket.write(`AUTH ${PASSWORD}\r\n${echoes}QUIT\r\n`, resolve));
  let bytes = 0;
  for await (const chunk of socket) bytes += chunk.length;
  t.is(bytes, 2 * '+OK\r\n'.length + count * `$${text.length}\r\n${text}\r\n`.length);
});
