import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { NAMES } from '@memdb/client/parts/platform/name-lookup.js';
import { createTransport } from '@memdb/client/parts/platform/node-transport.js';
import test from 'ava';
import { canResolve } from '../../src/platform/network/can-resolve.js';
import { dialSocket } from '../../src/platform/network/dial-socket.js';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import type { TlsCredentials } from '../../src/platform/network/tls-credentials.js';
import { TlsTransport } from '../../src/platform/network/tls-transport.js';

test.serial(
  'every dial of a node, a client or an import takes its address from the one look-up of the process',
  async (t) => {
    const failure = new Error('the look-up has failed');
    NAMES.addressesOf = () => Promise.reject(failure);
    const address = { host: 'localhost', port: 1 };
    const transports = [
      new TcpTransport(),
      new TlsTransport({ credentials: {} as TlsCredentials, plainAnswer: undefined }),
      createTransport(undefined),
      createTransport({}),
      { connect: dialSocket },
    ];
    for (const transport of transports)
      t.is(await new Promise((onClose) => transport.connect(address, { onData() {}, onClose })), failure);
    t.deepEqual(await Promise.all(['localhost', '::1'].map(canResolve)), [false, true]);
  },
);

test.serial('a node and a client reach a host whose IPv6 address does not answer', async (t) => {
  NAMES.addressesOf = async () => [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const greeter = createServer((socket) => socket.end('hello')).listen(0, '127.0.0.1');
  t.teardown(() => greeter.close());
  await once(greeter, 'listening');
  const address = { host: 'localhost', port: (greeter.address() as AddressInfo).port };
  for (const transport of [new TcpTransport(), createTransport(undefined)]) {
    let heard = '';
    const onData = (bytes: Uint8Array, _view: DataView, start: number, end: number): void => {
      heard += Buffer.from(bytes.subarray(start, end));
    };
    await new Promise((onClose) => transport.connect(address, { onData, onClose }));
    t.is(heard, 'hello');
  }
});
