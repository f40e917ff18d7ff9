import { Flag, flushTo, Opcode, OutgoingBuffer } from '@memdb/protocol';
import test from 'ava';
import { FAKE_PORT, FakeWorld } from '../harness/support/fake-world.js';
import { writeFrame } from '../harness/support/wire.js';

test('an unauthenticated peer at a seed address cannot advance the Lamport clock of a client', async (t) => {
  const fake = new FakeWorld();
  const address = { host: 'stranger', port: FAKE_PORT };
  let greeted = 0;
  fake.world.createPorts(address.host).transport.listen(
    address,
    (connection) => ({
      onData: () => {
        greeted++;
        const out = new OutgoingBuffer();
        // Nodes would permanently refuse a client with such a high counter.
        writeFrame(out, Opcode.welcome, Flag.reply, 0, 0, 2 ** 53 - 1, 0, new Uint8Array(8));
        flushTo(out, connection);
      },
      onClose: () => {},
    }),
    () => {},
  );
  const seeds = [address, ...fake.cluster.servers.map((server) => server.address)];
  const db = await fake.connect({ seeds });
  t.true(greeted > 0);
  t.true(db.session.token < 2 ** 52);
  await fake.settle(db.set('k', 'v'));
});
