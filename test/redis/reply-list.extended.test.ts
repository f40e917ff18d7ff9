import { once } from 'node:events';
import { connect } from 'node:net';
import { byteText, textBytes } from '@memdb/protocol';
import test from 'ava';
import { RealNode } from '../harness/support/real-node.js';
import { connectionAt } from './support/connection.js';
import { nativeClientAt, PASSWORD } from './support/node-client.js';

const MiB: number = 2 ** 20;

test('a reply may have 512 MiB, or 64 MiB for a native client; a pop of more takes nothing', async (t) => {
  t.timeout(300_000);
  const node = await RealNode.start({ requestTimeoutMs: 60_000 });
  t.teardown(() => node.stop());
  const client = await connectionAt(t, node);
  for (let count = 0; count < 513; count++) await client.ask(['RPUSH', 'long', 'x'.repeat(MiB)]);
  t.regex(`${await client.ask('LRANGE long 0 -1')}`, /512 MiB.*use LRANGE with a shorter range$/);
  t.regex(`${await client.ask('LPOP long 513')}`, /nothing was changed; pop fewer elements$/);

  const native = await nativeClientAt(t, node);
  const range = ['lrange', 'long', '0', '70'].map(textBytes);
  const { replies } = await native.relayCommands('long', [range], false, { timeoutMs: 60_000 });
  t.regex(byteText(replies[0].subarray(0, 200)), /^-ERR the reply would exceed 64 MiB/);

  const socket = connect(node.redisPort, '127.0.0.1').resume();
  socket.write(`AUTH ${PASSWORD}\r\nLPOP long 511\r\nQUIT\r\n`);
  await once(socket, 'close');
  t.is(socket.bytesRead, '+OK\r\n*511\r\n+OK\r\n'.length + 511 * (`$${MiB}\r\n\r\n`.length + MiB));
  t.is(await client.ask('LLEN long'), 2);
});
