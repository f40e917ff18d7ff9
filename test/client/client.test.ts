import { resultsOf } from '@memdb/client/tools';
import { Consistency, type MemDbError, Opcode } from '@memdb/protocol';
import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';

const text = new TextEncoder();

test('get returns the value that was set, as text and as bytes', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('user:1', 'Ada é 漢 🙂'));
  t.is(await fake.settle(db.get('user:1')), 'Ada é 漢 🙂');
  t.deepEqual(await fake.settle(db.getBytes('user:1')), text.encode('Ada é 漢 🙂'));
  t.true(await fake.settle(db.contains('user:1')));
  await fake.settle(db.delete('user:1'));
  t.false(await fake.settle(db.contains('user:1')));
  t.is(await fake.settle(db.get('user:1')), undefined);
  t.is(await fake.settle(db.getBytes('user:1')), undefined);
});

test('keys and values are bytes: binary, empty, NUL and invalid UTF-8 come back as they were', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const all = Uint8Array.from({ length: 256 }, (_, byte) => byte);
  for (const key of [all, new Uint8Array([0]), new Uint8Array([0xff, 0xfe]), '\0', 'a'.repeat(200)]) {
    for (const value of [all, new Uint8Array(0), new Uint8Array([0, 0xc3, 0x28])]) {
      await fake.settle(db.set(key, value));
      t.deepEqual(await fake.settle(db.getBytes(key)), value);
    }
  }
  await fake.settle(db.set('empty', ''));
  t.is(await fake.settle(db.get('empty')), '');
});

test('close() completes after a client has run every kind of read', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  t.is((await fake.settle(db.getVersion('a'))).value, '1');
  await fake.settle(
    Promise.all([db.get('a'), db.getBytes('a'), db.contains('a'), db.getMany(['a']), db.quorumGet('a')]),
  );
  t.is(db.stats.succeeded, 7);
  await fake.settle(db.close());
  t.is(db.stats.inProgress, 0);
});

test('a string key and its UTF-8 bytes address the same value', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('schlüssel', '1'));
  t.is(await fake.settle(db.get(text.encode('schlüssel'))), '1');
});

test('a value of several MiB round-trips through the client', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const large = new Uint8Array(5 * 1024 * 1024).map((_, at) => (at * 31) & 0xff);
  await fake.settle(db.set('large', large, { timeoutMs: 30_000 }));
  const back = await fake.settle(db.getBytes('large', { timeoutMs: 30_000 }));
  t.true(back !== undefined && Buffer.compare(back, large) === 0);
  const long = 'é'.repeat(1_000_000);
  await fake.settle(db.set('long', long, { timeoutMs: 30_000 }));
  t.is(await fake.settle(db.get('long', { timeoutMs: 30_000 })), long);
  const ascii = 'plain text'.repeat(110_000);
  await fake.settle(db.set('ascii', ascii, { timeoutMs: 30_000 }));
  t.is(await fake.settle(db.get('ascii', { timeoutMs: 30_000 })), ascii);
});

test('returned bytes belong to the caller and are not reused', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', 'first'));
  const bytes = await fake.settle(db.getBytes('a'));
  await fake.settle(db.set('a', 'other'));
  await fake.settle(db.getBytes('a'));
  t.deepEqual(bytes, text.encode('first'));
});

test('quorumGet returns the newest version and the answer of every replica', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', 'new'));
  const result = await fake.settle(db.quorumGet('a', { replies: 'all' }));
  t.is(result.value, 'new');
  t.deepEqual(result.bytes, text.encode('new'));
  t.deepEqual(result.mostUpToDate, { value: 'new', bytes: text.encode('new'), stamp: result.stamp });
  t.false(result.agreed);
  t.deepEqual(
    result.responses.map(({ node, value, error }) => [node, value, error?.code]),
    [
      [1, 'new', undefined],
      [2, 'old', undefined],
      [3, undefined, undefined],
      [4, undefined, 'timeout'],
    ],
  );
  t.deepEqual(result.responses[0]?.stamp, result.stamp);
  t.is(result.responses[1]?.stamp?.counter, result.stamp.counter - 1);
});

test('quorumGet of an absent key has neither value nor bytes', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const result = await fake.settle(db.quorumGet('nothing'));
  t.is(result.value, undefined);
  t.is(result.mostUpToDate.bytes, undefined);
});

test('a request carries consistency, remaining time, Lamport counter and topology epoch', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ consistency: 'one', timeoutMs: 700 });
  await fake.settle(db.set('a', '1'));
  await fake.settle(db.get('a', { consistency: 'all', timeoutMs: 90 }));
  await fake.settle(db.quorumGet('a', { replies: 2 }));
  const [set, get, quorumGet] = ['a'].flatMap(() => fake.cluster.requests);
  t.is(set?.level, Consistency.one);
  t.is(set?.deadlineMs, 700);
  t.is(set?.epoch, 1);
  t.true((set?.counter ?? 0) >= 1000);
  t.is(get?.level, Consistency.all);
  t.is(get?.deadlineMs, 90);
  t.true((get?.counter ?? 0) > (set?.counter ?? 0));
  t.is(quorumGet?.level, 2);
  t.is(quorumGet?.opcode, Opcode.quorumGet);
});

test('a request goes to the first replica of its key', async (t) => {
  const fake = new FakeWorld();
  fake.cluster.replicas = 1;
  const db = await fake.connect();
  await Promise.all(Array.from({ length: 60 }, (_, index) => fake.settle(db.set(`key:${index}`, 'x'))));
  const before = fake.cluster.requests.map((request) => [request.key, request.server.number]);
  await Promise.all(Array.from({ length: 60 }, (_, index) => fake.settle(db.get(`key:${index}`))));
  const owners = new Map(before as [string, number][]);
  const reads = fake.cluster.requests.filter((request) => request.opcode === Opcode.get);
  t.true(reads.every((request) => owners.get(request.key) === request.server.number));
  t.is(new Set(owners.values()).size, 3);
});

test('an empty or oversized key and an oversized value fail as not-applied, with the limit in the message', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const cases: [Promise<unknown>, MemDbError['code'], RegExp][] = [
    [db.set('', 'x'), 'key-empty', /1 to 16384 bytes/],
    [db.get(new Uint8Array(0)), 'key-empty', /1 to 16384 bytes/],
    [db.set('k'.repeat(16_385), 'x'), 'key-too-large', /16384 bytes/],
    [db.set('é'.repeat(8193), 'x'), 'key-too-large', /16384 bytes/],
    [db.get('é'.repeat(32_768)), 'key-too-large', /16384 bytes/],
    [db.set('k', new Uint8Array(64 * 1024 * 1024 + 1)), 'value-too-large', /67108864 bytes/],
  ];
  for (const [promise, code, message] of cases) {
    const error = await fake.failure(promise);
    t.is(error.code, code);
    t.is(error.outcome, 'not-applied');
    t.regex(error.message, message);
  }
  await fake.settle(db.set('k'.repeat(16_384), 'x'));
  t.is(fake.cluster.requests.length, 1);
});

test('ttlMs is sent with set and setMany, also for a batch value so large that it needs its own request', async (t) => {
  const fake = new FakeWorld(1);
  const db = await fake.connect();
  await fake.settle(db.set('a', '1', { ttlMs: 10_000 }));
  await fake.settle(db.set('b', '2'));
  const large = 'x'.repeat(100_000);
  await fake.settle(
    db.setMany(
      [
        ['c', '3'],
        ['d', large],
      ],
      { ttlMs: 315_360_000_000 },
    ),
  );
  await fake.settle(db.setMany([['e', '5']]));
  const sent = fake.cluster.requests.map(({ opcode, key, ttlMs }) => [opcode, key, ttlMs]);
  t.deepEqual(sent.slice(0, 2), [
    [Opcode.set, 'a', 10_000],
    [Opcode.set, 'b', 0],
  ]);
  t.deepEqual(
    new Map(sent.slice(2).map(([opcode, key, ttlMs]) => [key, [opcode, ttlMs]])),
    new Map([
      ['c', [Opcode.setMany, 315_360_000_000]],
      ['d', [Opcode.set, 315_360_000_000]],
      ['e', [Opcode.setMany, 0]],
    ]),
  );
  t.is(await fake.settle(db.get('d')), large);
});

test('a time to live is a whole number of milliseconds up to ten years; anything else is refused and not sent', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const ttlMs of [0, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 315_360_000_001]) {
    const [{ error }] = await fake.settle(resultsOf(db.setMany([['a', 'x']], { ttlMs })));
    for (const refused of [await fake.failure(db.set('a', 'x', { ttlMs })), error]) {
      t.is(refused?.code, 'bad-request');
      t.is(refused?.outcome, 'not-applied');
      t.regex(refused?.message ?? '', /ttlMs must be a whole number from 1 to 315360000000/);
    }
  }
  t.is(fake.cluster.requests.length, 0);
});

test('expiresAt must be a Date after 1970, and cannot be combined with ttlMs', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const wrong = [new Date(0), new Date(Number.NaN), 1_800_000_000_000, '2027-01-31T12:00Z', null] as Date[];
  for (const options of [...wrong.map((expiresAt) => ({ expiresAt })), { expiresAt: new Date(1), ttlMs: 1 }]) {
    const [{ error }] = await fake.settle(resultsOf(db.setMany([['a', 'x']], options)));
    const single = [await fake.failure(db.set('a', 'x', options)), await fake.failure(db.cas('a', 'x', 'y', options))];
    for (const refused of [...single, error]) {
      t.like(refused, { code: 'bad-request', outcome: 'not-applied' });
      t.regex(refused?.message ?? '', /expiresAt must be a Date or a Temporal.Instant after 1970|give one of them/);
    }
  }
  t.is(fake.cluster.requests.length, 0);
});

test('invalid types, consistency levels and timeouts are refused without being sent', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const wrong = <Wrong>(value: unknown): Wrong => value as Wrong;
  const cases: [Promise<unknown>, MemDbError['code']][] = [
    [db.set('a', wrong(5)), 'bad-request'],
    [db.get(wrong(null)), 'bad-request'],
    [db.get('a', { consistency: wrong('most') }), 'bad-request'],
    [db.get('a', { timeoutMs: 0 }), 'bad-request'],
    [db.get('a', { timeoutMs: Number.NaN }), 'bad-request'],
    [db.quorumGet('a', { replies: 0 }), 'bad-request'],
    [db.quorumGet('a', { replies: wrong('few') }), 'bad-request'],
  ];
  for (const [promise, code] of cases) {
    const error = await fake.failure(promise);
    t.is(error.code, code);
    t.is(error.outcome, 'not-applied');
  }
  t.is(fake.cluster.requests.length, 0);
  // Refused calls must not count as in flight, or `close` would wait for them.
  await fake.settle(db.close());
});

test('calls made in one event loop turn are sent in one write per node', async (t) => {
  const fake = new FakeWorld(1);
  fake.world.network.behaviour.splitChance = 0;
  fake.world.network.behaviour.retainChance = 0;
  const db = await fake.connect();
  const before = fake.world.eventsRun;
  const calls = Array.from({ length: 100 }, (_, index) => db.set(`key:${index}`, 'x'));
  await fake.settle(Promise.all(calls));
  // A hundred requests and replies in a handful of deliveries, not in hundreds.
  t.true(fake.world.eventsRun - before < 120, `${fake.world.eventsRun - before} events`);
});

test('the first reads of a turn leave an idle connection before the turn ends, and writes do not', async (t) => {
  const fake = new FakeWorld(1);
  const { network } = fake.world;
  const db = await fake.connect();
  const sentAtOnce = async (call: () => Promise<unknown>): Promise<number> => {
    const before = network.messages;
    const calls = Array.from({ length: 100 }, call);
    const sent = network.messages - before;
    await fake.settle(Promise.all(calls));
    return sent;
  };
  t.deepEqual([await sentAtOnce(() => db.get('key')), await sentAtOnce(() => db.set('key', 'x'))], [1, 0]);
  const keys = Array.from({ length: 64 }, (_, at) => `key:${at}`);
  t.true((await sentAtOnce(() => db.getMany(keys))) >= 25, 'batches of reads leave by their keys');
});

test('the operation counts in db.stats match the calls that were made', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  await fake.settle(db.set('a', '1'));
  await fake.settle(db.getMany(['a', 'b', 'c']));
  await fake.failure(db.set('', 'x'));
  const { operations, succeeded, notApplied, unknown, retries, inProgress, queued, connections } = db.stats;
  t.deepEqual(
    { operations, succeeded, notApplied, unknown, retries, inProgress, queued, connections },
    { operations: 5, succeeded: 4, notApplied: 1, unknown: 0, retries: 0, inProgress: 0, queued: 0, connections: 3 },
  );
});
