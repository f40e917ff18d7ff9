import { type ErrorCodeName, Opcode } from '@memdb/protocol';
import test from 'ava';
import type { FakeRequest, FakeServer } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

function refuse(server: FakeServer, code: ErrorCodeName, count: number = Number.POSITIVE_INFINITY): void {
  let refusals = 0;
  server.script = (request) => {
    if (request.opcode < Opcode.get || request.opcode > Opcode.setMany || refusals >= count) return undefined;
    refusals++;
    request.session.sendError(request, code);
    return 'handled';
  };
}

/** Which server a key goes to first. */
async function coordinatorOf(
  fake: FakeWorld,
  db: { get(key: string): Promise<unknown> },
  key: string,
): Promise<FakeServer> {
  await fake.settle(db.get(key));
  const request = fake.cluster.requests.filter((candidate) => candidate.key === key).at(-1);
  if (request === undefined) throw new Error('nobody was asked');
  return request.server;
}

for (const code of [
  'shutting-down',
  'not-replica',
  'wrong-epoch',
  'overloaded',
  'unavailable',
  'clock-ahead',
] as const) {
  test(`a write answered ${code} is tried again, at another replica, and succeeds`, async (t) => {
    const fake = new FakeWorld();
    const db = await fake.connect();
    const first = await coordinatorOf(fake, db, 'a');
    refuse(first, code);
    await fake.settle(db.set('a', '1'));
    t.is(fake.cluster.written.length, 1);
    t.is(db.stats.retries, 1);
    t.not(fake.cluster.requests.filter(({ opcode, server }) => opcode === Opcode.set && server !== first).length, 0);
  });
}

test('a call waits out a time in which every replica answers unavailable', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) refuse(server, 'unavailable');
  const calls = Promise.all([db.set('a', '1', { timeoutMs: 10_000 }), db.get('a', { timeoutMs: 10_000 })]);
  await fake.pass(5000);
  for (const server of fake.cluster.servers) server.script = () => undefined;
  t.deepEqual(await fake.settle(calls), [undefined, '1']);
});

test('without waitForMajority, a call fails long before its deadline if every replica answers unavailable', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ waitForMajority: false });
  for (const server of fake.cluster.servers) refuse(server, 'unavailable');
  const startMs = fake.world.nowMs;
  t.like(await fake.failure(db.set('a', '1', { timeoutMs: 10_000 })), { code: 'unavailable', outcome: 'not-applied' });
  t.true(fake.world.nowMs - startMs < 500);
  t.is(fake.cluster.requests.length, 6);
});

test('an operation that is always refused fails at its deadline with the last refusal, as not-applied', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) refuse(server, 'overloaded');
  const startMs = fake.world.nowMs;
  const error = await fake.failure(db.set('a', '1', { timeoutMs: 1000 }));
  t.is(error.code, 'overloaded');
  t.is(error.outcome, 'not-applied');
  t.regex(error.message, /tried \d+ times within 1000 ms/);
  const tookMs = fake.world.nowMs - startMs;
  t.true(tookMs > 500 && tookMs <= 1010, `${tookMs} ms`);
});

for (const [timeoutMs, answerMs] of [
  [400, 40],
  [2000, 90],
]) {
  test(`a write whose refusals take ${answerMs} ms ends with one of them within ${timeoutMs} ms`, async (t) => {
    const fake = new FakeWorld();
    const db = await fake.connect({ timeoutMs });
    for (const server of fake.cluster.servers)
      server.script = (request) => {
        if (request.opcode === Opcode.ping) return undefined;
        fake.world.at(fake.world.nowMs + answerMs, () => request.session.sendError(request, 'memory-full'));
        return 'handled';
      };
    for (let round = 0; round < 10; round++)
      for (const write of [() => db.set('a', '1'), () => db.cas('a', undefined, '1')]) {
        const { code, outcome } = await fake.failure(write());
        t.deepEqual([code, outcome], ['memory-full', 'not-applied']);
      }
  });
}

test('a refused write that gets room on its connection just before its deadline is not sent again', async (t) => {
  const fake = new FakeWorld(1);
  const db = await fake.connect({ maxInFlight: 1 });
  const server = fake.server(1);
  const lateMs = fake.world.nowMs + 1900;
  server.script = (request) => {
    if (request.opcode === Opcode.ping) return undefined;
    if (request.key === 'a') request.session.sendError(request, 'memory-full');
    else fake.world.at(lateMs, () => server.serve(request));
    return 'handled';
  };
  const [refused, slow] = [db.set('a', '1'), db.set('b', '1')];
  t.is((await fake.failure(refused)).code, 'memory-full');
  await fake.settle(slow);
  t.is(server.requests.filter(({ key }) => key === 'a').length, 1);
});

test('an error that every node would repeat is not retried', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) refuse(server, 'value-too-large');
  const error = await fake.failure(db.set('a', '1'));
  t.is(error.code, 'value-too-large');
  t.is(fake.cluster.requests.length, 1);
});

test('a read fails over when its connection breaks', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  const first = await coordinatorOf(fake, db, 'a');
  first.script = (request) => {
    request.session.connection.destroy();
    return 'handled';
  };
  t.is(await fake.settle(db.get('a')), '1');
  t.is(await fake.settle(db.getBytes('a')).then((bytes) => bytes?.length), 1);
  t.true((await fake.settle(db.quorumGet('a'))).value === '1');
});

test('a read fails over from a node that has gone silent, well within its timeout', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  const first = await coordinatorOf(fake, db, 'a');
  fake.world.pause(`n${first.number}`);
  const startMs = fake.world.nowMs;
  t.is(await fake.settle(db.get('a', { timeoutMs: 1000 })), '1');
  t.true(fake.world.nowMs - startMs < 400);
  const againMs = fake.world.nowMs;
  t.is(await fake.settle(db.get('a', { timeoutMs: 1000 })), '1');
  t.true(fake.world.nowMs - againMs < 50, 'the silent node is not asked first any more');
  await fake.settle(db.set('b', '2'));
  fake.world.resume(`n${first.number}`);
  await fake.pass(2000);
  t.is(await coordinatorOf(fake, db, 'a'), first, 'it is asked first again once it speaks');
});

/** The node answers the first request of a turn, and freezes before the others. */
function freezeAfterOneAnswer(fake: FakeWorld, server: FakeServer): void {
  server.script = (request) => {
    server.script = () => 'handled';
    server.serve(request);
    fake.world.at(fake.world.nowMs + 20, () => fake.world.pause(`n${server.number}`));
    return 'handled';
  };
}

test('a read leaves a node that has answered another call and then frozen', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  freezeAfterOneAnswer(fake, await coordinatorOf(fake, db, 'a'));
  const startMs = fake.world.nowMs;
  const reads = Promise.all([db.get('a'), db.get('a'), db.quorumGet('a').then(({ value }) => value)]);
  t.deepEqual(await fake.settle(reads), ['1', '1', '1']);
  t.true(fake.world.nowMs - startMs < 1600);
});

test('a read does not leave such a node ahead of an earlier write to its key', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ repeatWrites: false, silentAfterMs: 5000 });
  const first = await coordinatorOf(fake, db, 'a');
  let other = 'b';
  while ((await coordinatorOf(fake, db, other)) !== first) other += 'b';
  freezeAfterOneAnswer(fake, first);
  await fake.settle(Promise.allSettled([db.set(other, '0'), db.set('a', '1'), db.get('a'), db.getMany(['a'])]));
  t.is(db.stats.retries, 0);
});

test('a read that has left a slow node for a frozen one leaves that too', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  let attempts = 0;
  for (const server of fake.cluster.servers)
    server.script = (request) => {
      if (request.key !== 'a' || ++attempts > 2) return undefined;
      if (attempts === 1) fake.world.at(fake.world.nowMs + 600, () => server.serve(request));
      else fake.world.at(fake.world.nowMs, () => fake.world.pause(`n${server.number}`));
      return 'handled';
    };
  t.is(await fake.settle(db.get('a')), '1');
});

for (const [readMs, timeoutMs, silentAfterMs] of [
  [300, 1000],
  // No ping shows in time that the nodes are alive.
  [400, 1000, 5000],
  [490, 1000],
  [700, 30_000],
  [4000, 8000],
]) {
  test(`a read that takes ${readMs} ms at every node succeeds within ${timeoutMs} ms`, async (t) => {
    const fake = new FakeWorld();
    const db = await fake.connect({ silentAfterMs });
    await fake.settle(db.set('a', '1'));
    for (const server of fake.cluster.servers)
      server.script = (request) => {
        if (request.key !== 'a') return undefined;
        fake.world.at(fake.world.nowMs + readMs, () => server.serve(request));
        return 'handled';
      };
    t.is(await fake.settle(db.get('a', { timeoutMs })), '1');
    t.true(db.stats.retries <= 2);
  });
}

test('a client waits for a slow reply while the node keeps sending other data', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const first = await coordinatorOf(fake, db, 'a');
  first.script = (request) => {
    if (request.key !== 'a') return undefined;
    fake.world.at(fake.world.nowMs + 900, () => first.serve(request));
    return 'handled';
  };
  const asked = fake.cluster.requests.length;
  const slow = db.get('a', { timeoutMs: 1000 });
  for (let index = 0; index < 80; index++) {
    await fake.settle(Promise.all(['b', 'c', 'd', 'e', 'f'].map((key) => db.get(`${key}${index}`))));
    await fake.pass(10);
  }
  await fake.settle(slow);
  t.is(fake.cluster.requests.filter(({ key }) => key === 'a').length, asked + 1);
});

test('requests that were not sent when their connection broke are sent elsewhere, writes too', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ maxInFlight: 1, repeatWrites: false });
  const first = await coordinatorOf(fake, db, 'a');
  first.script = () => 'handled';
  const sent = db.set('a', 'sent');
  await fake.pass(0);
  const unsent = Array.from({ length: 5 }, (_, index) => db.set('a', `unsent ${index}`));
  await fake.pass(50);
  for (const session of first.sessions) session.connection.destroy();
  t.is((await fake.failure(sent)).outcome, 'unknown');
  await fake.settle(Promise.all(unsent));
  t.is(new TextDecoder().decode(fake.cluster.values.get('a')), 'unsent 4');
});

test('a node that announces its shutdown gets no new requests, and its pending requests still complete', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const first = await coordinatorOf(fake, db, 'a');
  first.script = (request) => {
    if (request.key !== 'a') return undefined;
    request.session.sendGoodbye('shutting-down');
    fake.world.at(fake.world.nowMs + 100, () => first.serve(request));
    return 'handled';
  };
  const write = db.set('a', '1');
  await fake.pass(20);
  const count = first.requests.length;
  await fake.settle(Promise.all(Array.from({ length: 30 }, (_, index) => db.set(`key:${index}`, 'x'))));
  t.is(first.requests.length, count);
  await fake.settle(write);
  t.is(db.stats.unknown, 0);
});

test('a draining connection ends once no write needs its late answer', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const probes: FakeRequest[] = [];
  for (const server of fake.cluster.servers)
    server.script = (request) => {
      if (request.opcode === Opcode.ping && fake.cluster.requests.length > 1) return undefined;
      if (request.opcode === Opcode.ping) probes.push(request);
      return 'handled';
    };
  const write = db.set('key', 'value');
  while (fake.cluster.requests.length < 2) await fake.pass(10);
  const [first, repeat] = fake.cluster.requests.sort((one, other) => one.terms.floor - other.terms.floor);
  for (const probe of probes) probe.session.sendBody(probe, probe.body);
  first.session.sendGoodbye('shutting-down');
  await fake.pass(10);
  t.true(first.server.sessions.has(first.session));
  repeat.server.serve(repeat);
  await fake.settle(write);
  await fake.settle(db.close());
  t.false(first.server.sessions.has(first.session));
});
