import { CallOrder, judgeAnswer } from '@memdb/client/parts/order/call-order.js';
import { Domain, Kind, OrderedCall } from '@memdb/client/parts/order/place.js';
import { type MemDbErrorOptions, Opcode } from '@memdb/protocol';
import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';

const decoder = new TextDecoder();

/** The values of the `set`s on a key that have reached a node. */
function setsOn(fake: FakeWorld, key: string): string[] {
  const sets = fake.cluster.requests.filter((request) => request.key === key && request.opcode === Opcode.set);
  return sets.map(({ value }) => decoder.decode(value));
}

test('of the plain writes that one turn makes to a key, only the last is sent', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ connectionsPerNode: 4 });
  const calls: Promise<void>[] = [];
  for (let index = 0; index < 40; index++) {
    for (const key of ['a', 'b', 'c']) calls.push(db.set(key, `${index}`));
    if (index % 10 === 9) await fake.pass(20);
  }
  await fake.settle(Promise.all(calls));
  for (const key of ['a', 'b', 'c']) t.deepEqual(setsOn(fake, key), ['9', '19', '29', '39']);
  t.like(db.stats, { succeeded: 120, inProgress: 0 });
});

test('a write is sent itself if the next one has other options', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const results = await fake.settle(
    Promise.all([
      db.set('a', 'read'),
      db.get('a'),
      db.set('a', 'all', { consistency: 'all' }),
      db.set('a', 'usual'),
      db.set('a', 'abortable', { signal: new AbortController().signal }),
      db.set('a', 'brief', { timeoutMs: 500 }),
    ]),
  );
  t.is(results[1], 'read');
  t.deepEqual(setsOn(fake, 'a'), ['read', 'all', 'usual', 'abortable', 'brief']);
});

test('a write is sent after all if the longer one that stood for it is refused', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (decoder.decode(request.value) !== 'too long') return undefined;
      request.session.sendError(request, 'value-too-large');
      return 'handled';
    };
  }
  const calls = [db.set('a', '1'), db.set('a', '2'), db.get('a'), db.set('a', 'too long'), db.get('a')];
  t.like(await fake.settle(Promise.allSettled(calls)), [
    { status: 'fulfilled' },
    { status: 'fulfilled' },
    { value: '2' },
    { reason: { code: 'value-too-large' } },
    { value: '2' },
  ]);
});

test('writes to one key keep their order when some of them are queued', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ maxInFlight: 2 });
  const values = Array.from({ length: 20 }, (_, index) => `${index}`);
  const pairs = values.map((value) => Promise.all([db.set('a', value), db.get('a'), db.get(`other ${value}`)]));
  t.deepEqual(
    (await fake.settle(Promise.all(pairs))).map(([, found]) => found),
    values,
  );
});

test('writes to one key keep their order when they were called before any node was connected', async (t) => {
  const fake = new FakeWorld();
  const db = fake.create();
  const calls = Array.from({ length: 50 }, (_, index) => db.set('a', `${index}`));
  await fake.settle(Promise.all(calls));
  t.is(decoder.decode(fake.cluster.values.get('a')), '49');
});

test('a refused write is not repeated after a later write to its key, which has overwritten it', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  let refusals = 0;
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (decoder.decode(request.value) !== 'first' || refusals > 0) return undefined;
      refusals++;
      request.session.sendError(request, 'overloaded');
      return 'handled';
    };
  }
  const first = db.set('a', 'first');
  await fake.pass(0);
  await fake.settle(Promise.all([first, db.set('a', 'second')]));
  t.deepEqual(setsOn(fake, 'a'), ['first', 'second']);
  t.is(decoder.decode(fake.cluster.values.get('a')), 'second');
  t.is(refusals, 1);
});

test('reads and writes wait for unanswered writes to their key, even when that node is shutting down', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const order: string[] = [];
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.set) return undefined;
      const value = decoder.decode(request.value);
      if (value !== 'first') {
        order.push(value);
        return undefined;
      }
      request.session.sendGoodbye('shutting-down');
      fake.world.at(fake.world.nowMs + 50, () => {
        order.push('first');
        server.serve(request);
        fake.world.at(fake.world.nowMs + 10, () => request.session.connection.destroy());
      });
      return 'handled';
    };
  }
  const first = db.set('a', 'first');
  await fake.pass(20);
  const reads = Promise.all([db.get('a'), db.getMany(['a'])]);
  const second = db.set('a', 'second');
  await fake.settle(Promise.all([first, second]));
  t.like(await fake.settle(reads), ['first', [{ value: 'first' }]]);
  t.deepEqual(order, ['first', 'second']);
});

test('replies may come in any order: each goes to its own request', async (t) => {
  const fake = new FakeWorld(1);
  const db = await fake.connect();
  const server = fake.server(1);
  const held: (() => void)[] = [];
  server.script = (request) => {
    if (request.opcode < Opcode.get) return undefined;
    held.push(() => server.serve(request));
    return 'handled';
  };
  for (let index = 0; index < 50; index++) {
    fake.cluster.values.set(`key:${index}`, new TextEncoder().encode(`value ${index}`));
  }
  const calls = Array.from({ length: 50 }, (_, index) => db.get(`key:${index}`));
  await fake.pass(20);
  t.is(held.length, 50);
  for (let turn = 0; held.length > 0; turn++) held.splice((turn * 17) % held.length, 1)[0]?.();
  t.deepEqual(
    await fake.settle(Promise.all(calls)),
    Array.from({ length: 50 }, (_, index) => `value ${index}`),
  );
});

test('a client’s requests carry the highest Lamport counter seen, and its session token only grows', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  let seen = 0;
  for (let index = 0; index < 30; index++) {
    fake.cluster.counter += index === 15 ? -500 : 7;
    await fake.settle(db.set(`key:${index}`, 'x'));
    t.true(db.session.token >= seen);
    seen = db.session.token;
    t.true((fake.cluster.requests.at(-1)?.counter ?? 0) <= seen);
  }
  const last = fake.cluster.requests.map(({ counter }) => counter);
  t.true(last.length === 30 && Math.max(...last) <= seen);
});

test('a session token carries causality to another client, as number or text; an invalid token is refused', async (t) => {
  const fake = new FakeWorld();
  for (const token of [123_456_789_012, '123456789012']) {
    const db = await fake.connect({ token });
    await fake.settle(db.set('a', '1'));
    t.is(fake.cluster.requests.at(-1)?.counter, 123_456_789_012);
    t.is(db.session.token, 123_456_789_012);
  }
  for (const token of ['', 'abc', '-1', 1.5, 2 ** 53, Number.NaN]) {
    t.throws(() => fake.create({ token }), { code: 'bad-request' } as MemDbErrorOptions & { code: string });
  }
});

test('with thousands of writes in flight, each still goes to the first replica of its own key', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const keys = Array.from({ length: 2000 }, (_, index) => `key:${index}`);
  await fake.settle(Promise.all(keys.map((key) => db.get(key))));
  await fake.settle(Promise.all(keys.map((key) => db.set(key, 'v'))));
  t.is(
    new Set(fake.cluster.requests.map(({ key, server }) => `${key} at ${fake.cluster.servers.indexOf(server)}`)).size,
    keys.length,
  );
});

test('a call that comes back waits for a read that has followed it past a stranded call, and outdates that read', (t) => {
  const [order, link] = [new CallOrder(), { isReady: true, isAvoided: false }];
  const [add, stranded, read] = [Kind.add, Kind.add, Kind.read].map((kind) => new OrderedCall(kind));
  for (const call of [add, stranded, read]) order.enter(call, Domain.key, 1, call.kind);
  order.depart(add, link, true);
  order.strand(stranded);
  t.is(order.admit(read, link), link);
  order.depart(read, link, true);
  order.comeBack(add);
  order.end(stranded, true);
  t.is(order.admit(add, link), undefined);
  t.is(judgeAnswer(read, undefined), 'stale');
  order.comeBack(read);
  t.is(order.admit(add, link), link);
});

test('a refused write must not be sent again once a later write to its key may have taken effect', (t) => {
  for (const mayHaveWritten of [false, true]) {
    const [order, link] = [new CallOrder(), { isReady: true, isAvoided: false }];
    const [refused, later] = [Kind.serial, Kind.serial].map((kind) => new OrderedCall(kind));
    for (const call of [refused, later]) {
      order.enter(call, Domain.key, 1, call.kind);
      order.depart(call, link, false);
    }
    order.comeBack(refused);
    order.end(later, mayHaveWritten);
    t.is(refused.isPassed, mayHaveWritten);
  }
});
