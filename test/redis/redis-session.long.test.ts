import { connect } from 'node:net';
import test from 'ava';
import { PASSWORD, startNode } from './support/node-client.js';
import { encoded } from './support/raw-redis.js';

test('a client whose pipeline is too long to wait can finish writing, and then reads why it was refused', async (t) => {
  const socket = connect(Number(new URL(await startNode(t)).port), '127.0.0.1');
  const set = Buffer.from(encoded(['SET', 'k', 'v'.repeat(2 ** 20)]));
  socket.setEncoding('latin1').write(`AUTH ${PASSWORD}\r\nBLPOP never 0\r\n`);
  for (let sent = 0; sent < 140; sent++) await new Promise((resolve) => socket.write(set, resolve));
  t.regex((await socket.toArray()).join(''), /^\+OK\r\n-ERR .* 128 MiB of a pipeline wait behind a blocking command/);
});
