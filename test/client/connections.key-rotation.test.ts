import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';

const next = { id: 'next', secret: new Uint8Array(32).fill(9) };

test('useKey replaces each connection without failing a call, and keeps those whose node refuses the key', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const before = fake.cluster.servers.flatMap(({ sessions }) => [...sessions]);
  const downs: number[] = [];
  db.on('node', ({ node, state }) => void (state === 'down' && downs.push(node)));
  fake.server(1).key = next;
  fake.server(2).key = next;
  const writes = [];
  for (let ms = 0; ms < 40; ms++) {
    writes.push(db.set(`key ${ms}`, 'v'));
    if (ms === 5) db.useKey(next);
    await fake.pass(1);
  }
  await fake.settle(Promise.all(writes));
  await fake.pass(100);
  t.deepEqual(
    fake.cluster.servers.map(({ sessions }) => [...sessions].map((session) => before.includes(session))),
    [[false], [false], [true]],
  );
  t.deepEqual([downs, db.stats.connections], [[], 3]);
  t.throws(() => db.useKey({ ...next, id: 'no id' }), { code: 'bad-request' });
});

test('a client whose access key was revoked reconnects as soon as it is given a valid one', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) {
    server.key = next;
    for (const session of server.sessions) session.connection.destroy();
  }
  await fake.pass(5000);
  t.is(db.stats.connections, 0);
  db.useKey(next);
  await fake.pass(100);
  t.is(db.stats.connections, 3);
});
