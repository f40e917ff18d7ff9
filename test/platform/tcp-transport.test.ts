import { spawnSync } from 'node:child_process';
import { connect, Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';
import test from 'ava';
import { SOCKET_READ_BYTES_MAX } from '../../src/platform/network/shared-receive.js';
import { SocketConnection } from '../../src/platform/network/socket-connection.js';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import type { Address, Connection, ConnectionHandler } from '../../src/ports/transport.js';

const HEADROOM_BYTES = 64 * 1024;
const LOOPBACK: Address = { host: '127.0.0.1', port: 0 };

interface Arrival {
  readonly start: number;
  readonly length: number;
  readonly buffer: ArrayBufferLike;
}

/** Sends one byte each way over two connections and returns where in the buffer each arrived. */
async function arrivals(
  receive: 'shared' | 'chunks',
): Promise<{ readonly server: Arrival[]; readonly client: Arrival[] }> {
  const transport = new TcpTransport({ receive });
  const server: Arrival[] = [];
  const client: Arrival[] = [];
  const record = (into: Arrival[], then: (connection: Connection) => void) => {
    let connection: Connection | undefined;
    const handler: ConnectionHandler = {
      onData(bytes, _view, start, end) {
        into.push({ start, length: end - start, buffer: bytes.buffer });
        if (connection !== undefined) then(connection);
      },
      onClose() {},
    };
    return {
      handler,
      attach: (made: Connection) => {
        connection = made;
      },
    };
  };
  const byte = new Uint8Array([1]);
  await new Promise<void>((resolve) => {
    const listener = transport.listen(
      LOOPBACK,
      (connection) => {
        const end = record(server, (made) => made.write(byte, 0, 1));
        end.attach(connection);
        return end.handler;
      },
      (_error, bound) => {
        let open = 2;
        for (let index = 0; index < 2; index++) {
          const end = record(client, (made) => made.destroy());
          end.handler.onClose = () => {
            if (--open === 0) listener.close(resolve);
          };
          const connection = transport.connect(bound, end.handler);
          end.attach(connection);
          connection.write(byte, 0, 1);
        }
      },
    );
  });
  return { server, client };
}

test('incoming and outgoing connections share one receive buffer, with free space before the data', async (t) => {
  const { server, client } = await arrivals('shared');
  const all = [...server, ...client];
  t.is(all.length, 4);
  t.true(all.every((arrival) => arrival.start === HEADROOM_BYTES && arrival.length === 1));
  t.is(new Set(all.map((arrival) => arrival.buffer)).size, 1);
});

test('without the shared receive buffer, each read is delivered in a buffer of its own', async (t) => {
  const { server, client } = await arrivals('chunks');
  const all = [...server, ...client];
  t.is(all.length, 4);
  t.true(all.every((arrival) => arrival.start === 0 && arrival.length === 1));
});

test('an accepted connection closes cleanly when its peer does, and the listener can then close', async (t) => {
  const transport = new TcpTransport();
  await new Promise<void>((resolve) => {
    const listener = transport.listen(
      LOOPBACK,
      () => ({
        onData() {},
        onClose: (error) => {
          t.is(error, undefined);
          listener.close(resolve);
        },
      }),
      (_error, bound) => {
        const socket = connect(bound.port, bound.host, () => socket.end('bye'));
        socket.resume();
      },
    );
  });
  t.pass();
});

test('a reset by the peer is an error, reported once', async (t) => {
  const transport = new TcpTransport();
  const errors = await new Promise<(Error | undefined)[]>((resolve) => {
    const seen: (Error | undefined)[] = [];
    const listener = transport.listen(
      LOOPBACK,
      (connection) => ({
        onData: (bytes, _view, start, end) => void connection.write(bytes.slice(start, end), 0, end - start),
        onClose(error) {
          seen.push(error);
          listener.close(() => resolve(seen));
        },
      }),
      (_error, bound) => {
        const socket = connect(bound.port, bound.host, () => socket.write('x'));
        socket.on('data', () => socket.resetAndDestroy());
      },
    );
  });
  t.is(errors.length, 1);
  t.regex(String(errors[0]), /ECONNRESET/);
});

test('an invalid address closes the connection with an error', async (t) => {
  const transport = new TcpTransport();
  const error = await new Promise<Error | undefined>((resolve) => {
    transport.connect({ host: '127.0.0.1', port: 99_999 }, { onData() {}, onClose: resolve });
  });
  t.true(error instanceof Error);
});

for (const where of ['onData', 'onOpen', 'accept', 'onClose', 'onDrain']) {
  test(`an exception in ${where} ends the process`, (t) => {
    const module = new URL('../../src/platform/network/tcp-transport.js', import.meta.url).href;
    const program = `import { TcpTransport } from ${JSON.stringify(module)};
      const fail = (at) => { if (at === ${JSON.stringify(where)}) throw new Error('invariant broken in ' + at); };
      const transport = new TcpTransport();
      const big = new Uint8Array(1e7);
      transport.listen({ host: '127.0.0.1', port: 0 }, (connection) => {
        fail('accept');
        let received = 0;
        return { onData(bytes, view, start, end) {
          fail('onData');
          received += end - start;
          if (received === big.length) connection.destroy();
        }, onClose() {} };
      }, (error, bound) => {
        const connection = transport.connect(bound, {
          onOpen() { fail('onOpen'); }, onData() {}, onDrain() { fail('onDrain'); },
          onClose() { fail('onClose'); process.exit(0); },
        });
        connection.write(big, 0, big.length);
      });`;
    const run = spawnSync(process.execPath, ['--input-type=module', '--eval', program], { timeout: 30_000 });
    t.is(run.status, 1, String(run.stderr));
    t.true(String(run.stderr).includes(`invariant broken in ${where}`));
  });
}

test('a buffer passed to write may be reused once the connection reports that its bytes were sent', async (t) => {
  const transport = new TcpTransport({ receive: 'shared' });
  // More than the kernel takes at once.
  const bytes = new Uint8Array(16_000_000).fill(1);
  const received = await new Promise<Buffer>((resolve) => {
    const accept = (connection: Connection): ConnectionHandler => {
      const onLeft = (): void => {
        bytes.fill(2);
        connection.end();
      };
      return { onData: () => t.false(connection.write(bytes, 0, bytes.length, onLeft)), onClose() {} };
    };
    const listener = transport.listen(LOOPBACK, accept, (_error, bound) => {
      const chunks: Buffer[] = [];
      const socket = connect(bound.port, bound.host, () => socket.write('?'));
      socket.on('data', (chunk: Buffer) => chunks.push(chunk));
      socket.once('close', () => {
        listener.close();
        resolve(Buffer.concat(chunks));
      });
    });
  });
  t.is(received.length, bytes.length);
  t.false(received.includes(2));
});

test('a listener on :: takes IPv4 clients too, and names them by their IPv4 address', async (t) => {
  const remote = await new Promise<Address>((resolve, reject) => {
    const accept = (connection: Connection): ConnectionHandler => {
      resolve(connection.remote);
      connection.destroy();
      return { onData: () => {}, onClose: () => {} };
    };
    const listener = new TcpTransport({ receive: 'chunks' }).listen(
      { host: '::', port: 0 },
      accept,
      (error, { port }) => {
        if (error === undefined) connect(port, '127.0.0.1').on('error', reject).resume();
        else reject(error);
      },
    );
    t.teardown(() => listener.close());
  });
  t.is(remote.host, '127.0.0.1');
});

test('a connection that is read a full buffer at a time gives way to the others until the next turn', async (t) => {
  const socket = new Socket();
  t.teardown(() => void socket.destroy());
  const connection = new SocketConnection(LOOPBACK, 0);
  connection.attach(socket);
  const bytes = new Uint8Array(SOCKET_READ_BYTES_MAX);
  const isPausedAfter = (reads: number, length = bytes.length): boolean => {
    for (let read = 0; read < reads; read++) connection.receive(bytes, new DataView(bytes.buffer), 0, length);
    return socket.isPaused();
  };
  t.deepEqual([isPausedAfter(9, 100), isPausedAfter(3), isPausedAfter(1)], [false, false, true]);
  await setImmediate();
  t.deepEqual([isPausedAfter(0), isPausedAfter(4)], [false, true]);
  connection.pause();
  await setImmediate();
  t.true(socket.isPaused(), 'the pause of its handler lasts');
});
