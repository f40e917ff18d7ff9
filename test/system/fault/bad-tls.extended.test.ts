import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { tlsWantedFrame } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { TlsCredentials } from '../../../src/platform/network/tls-credentials.js';
import { TlsTransport } from '../../../src/platform/network/tls-transport.js';
import { RealNode, until } from '../../harness/support/real-node.js';
import { makeTlsPair, type Pair } from '../../harness/support/tls-pair.js';

/** Most connections that may be in their TLS handshake at once (`half-open.ts`). */
const HALF_OPEN_MAX = 1024;
const pair = await makeTlsPair('node');

interface SecureNode {
  readonly node: RealNode;
  /** The reasons of failed handshakes. */
  readonly refused: string[];
}

async function started(t: ExecutionContext, { cert, key }: Pair): Promise<SecureNode> {
  const refused: string[] = [];
  const transport = new TlsTransport({
    credentials: new TlsCredentials({ cert, key, ca: cert }),
    plainAnswer: tlsWantedFrame(),
    handshakeFailed: (_remote, reason) => refused.push(reason),
  });
  const node = await RealNode.start({}, transport);
  t.teardown(() => node.stop());
  return { node, refused };
}

async function raw(t: ExecutionContext, { node }: RealNode): Promise<Socket> {
  const socket = connect(node.address);
  socket.on('error', () => {});
  t.teardown(() => socket.destroy());
  await once(socket, 'connect');
  return socket;
}

async function closed(socket: Socket): Promise<void> {
  socket.resume();
  // A reset is as good an end as any other.
  if (!socket.closed) await new Promise((resolve) => socket.once('close', resolve));
}

async function stillServes(t: ExecutionContext, node: RealNode): Promise<void> {
  const client = await node.connect();
  t.is((await node.set(client, 'alive', 'yes')).error, undefined);
  t.is((await node.get(client, 'alive')).value, 'yes');
  client.close();
}

/** The first bytes that a TLS client sends. */
async function clientHello(): Promise<Buffer> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { port: number };
  connectTls({ host: '127.0.0.1', port }).on('error', () => {});
  const [socket] = (await once(server, 'connection')) as [Socket];
  const [hello] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  server.close();
  return hello;
}

if (pair === undefined) {
  test('the tests of bad TLS input are skipped if openssl is not installed', (t) => {
    t.log('skipped: there is no openssl to make a certificate');
    t.pass();
  });
} else {
  // Serial, since one of these measures the memory of the process.
  test.serial('garbage on a TLS port closes only that connection, with a logged reason', async (t) => {
    const { node, refused } = await started(t, pair);
    const record = (length: number, rest: string): string =>
      `\x16\x03\x01${String.fromCharCode(length >> 8, length & 255)}${rest}`;
    const garbage = [
      'GET / HTTP/1.1\r\n\r\n',
      '\0',
      record(65_535, 'x'),
      record(40, 'x'.repeat(40)),
      '\x16'.repeat(100_000),
    ];
    for (const bytes of garbage) {
      const socket = await raw(t, node);
      socket.write(Buffer.from(bytes, 'latin1'));
      await closed(socket);
    }
    await until(() => refused.length === garbage.length);
    t.is(refused.filter((reason) => reason === 'it does not speak TLS').length, 2);
    t.is(node.node.server?.sessions.size, 0);
    await stillServes(t, node);
  });

  test.serial(
    'a stalled TLS handshake times out, whether the client sent nothing, half a ClientHello or a whole one',
    async (t) => {
      const { node, refused } = await started(t, pair);
      const hello = await clientHello();
      const sockets = await Promise.all([raw(t, node), raw(t, node), raw(t, node)]);
      sockets[1]?.write(hello.subarray(0, 50));
      sockets[2]?.write(hello);
      await stillServes(t, node);
      await Promise.all(sockets.map(closed));
      await until(() => refused.length === 3);
      t.deepEqual(new Set(refused), new Set(['no handshake within 5000 ms']));
    },
  );

  test.serial('thousands of stalled TLS handshakes use bounded memory, and others still connect', async (t) => {
    const { node } = await started(t, pair);
    const hello = await clientHello();
    const before = process.memoryUsage().rss;
    let open = 0;
    for (let round = 0; round < 16; round++) {
      const sockets = await Promise.all(Array.from({ length: 100 }, () => raw(t, node)));
      open += sockets.length;
      for (const socket of sockets) {
        socket.on('close', () => open--);
        socket.resume();
        socket.write(hello);
      }
      if (round % 8 === 7) await stillServes(t, node);
    }
    await until(() => open <= HALF_OPEN_MAX);
    // 75 KiB each on the side of the node; the other side lives in this process too.
    t.true(process.memoryUsage().rss - before < HALF_OPEN_MAX * 160 * 1024);
    await stillServes(t, node);
  });

  test.serial('a node without TLS refuses a TLS client and logs why', async (t) => {
    const node = await RealNode.start();
    t.teardown(() => node.stop());
    const socket = connectTls({ ...node.node.address, rejectUnauthorized: false });
    const [error] = (await once(socket, 'error')) as [Error & { code: string }];
    t.is(error.code, 'ERR_SSL_WRONG_VERSION_NUMBER');
    const line = node.log.find(({ event }) => event === 'session-refused');
    t.regex(String(line?.fields.reason), /speaks TLS, for which this node has no tls\.cert/);
    await stillServes(t, node);
  });
}
