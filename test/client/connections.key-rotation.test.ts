import { formatUrl } from '@memdb/protocol';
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

test('a call with an ended secret says so at once, and works again with the URL of the next', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) {
    server.key = next;
    for (const session of server.sessions) session.connection.destroy();
  }
  const refusal = { code: 'authentication-failed', retryable: false, outcome: 'not-applied' };
  for (const waitMs of [5, 10_000]) {
    await fake.pass(waitMs);
    const calls = [db.get('a'), db.set('a', ''), db.cas('a', '', ''), db.counter('a').add(1n), db.atomic().get('a')];
    const errors: unknown[] = [];
    for (const call of calls) call.catch((error) => errors.push(error));
    await fake.pass(waitMs === 5 ? 100 : 20);
    t.like(errors, Array(calls.length).fill(refusal));
  }
  db.useKey(formatUrl({ keyId: next.id, secret: next.secret, seeds: [{ host: 'elsewhere', port: 1 }] }));
  await t.notThrowsAsync(fake.settle(db.set('a', '')));
  t.throws(() => db.useKey(undefined as never), { code: 'bad-request', message: /useKey takes a URL/ });
});
