import { createClient } from '@memdb/client';
import test from 'ava';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

test('a client that reaches no seed reports one that exists, and not a spare name', async (t) => {
  const world = new SimWorld(1);
  const ports = world.createPorts('app');
  const unresolved = Object.assign(new Error('getaddrinfo ENOTFOUND spare'), { syscall: 'getaddrinfo' });
  const connect: typeof ports.transport.connect = (address, handler) =>
    ports.transport.connect(address, {
      onData() {},
      onClose: () => handler.onClose(address.host === 'spare' ? unresolved : new Error('connect ECONNREFUSED')),
    });
  const seeds = ['n1', 'spare'].map((host) => ({ host, port: 10_000 }));
  const client = createClient({ ports: { ...ports, transport: { connect } }, seeds, key: TEST_KEYS.client });
  const failure = await world.settle(client.get('key').then(String, String), world.nowMs + 60_000);
  t.regex(failure, /n1:10000 was lost: connect ECONNREFUSED/);
});
