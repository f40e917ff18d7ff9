import { resultsOf } from '@memdb/client/tools';
import { Opcode } from '@memdb/protocol';
import test from 'ava';
import { FakeWorld } from '../harness/support/fake-world.js';

/** Makes every server hold data requests without answering. */
function holdAll(fake: FakeWorld): void {
  for (const server of fake.cluster.servers) {
    server.script = ({ opcode }) => (opcode >= Opcode.get && opcode <= Opcode.setMany ? 'handled' : undefined);
  }
}

test('an unanswered write is sent only once, and fails at its deadline with outcome unknown', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  holdAll(fake);
  const startMs = fake.world.nowMs;
  const error = await fake.failure(db.set('a', '1', { timeoutMs: 300 }));
  t.is(error.code, 'timeout');
  t.is(error.outcome, 'unknown');
  t.regex(error.message, /may have been applied/);
  t.true(fake.world.nowMs - startMs >= 300 && fake.world.nowMs - startMs < 320);
  t.is(fake.cluster.requests.length, 1);
  t.is(db.stats.unknown, 1);
});

test('an unanswered read fails with outcome not-applied', async (t) => {
  const fake = new FakeWorld(1);
  const db = await fake.connect();
  holdAll(fake);
  const error = await fake.failure(db.get('a', { timeoutMs: 300 }));
  t.is(error.code, 'timeout');
  t.is(error.outcome, 'not-applied');
});

test('a write whose connection breaks fails at once with outcome unknown, and is never resent', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ repeatWrites: false });
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.set) return undefined;
      request.session.connection.destroy();
      return 'handled';
    };
  }
  const startMs = fake.world.nowMs;
  const error = await fake.failure(db.set('a', '1'));
  t.is(error.code, 'connection-lost');
  t.is(error.outcome, 'unknown');
  t.true(fake.world.nowMs - startMs < 100);
  await fake.pass(5000);
  t.is(fake.cluster.requests.length, 1);
});

test('a write that fails with outcome unknown is not sent again, even if the error is retryable', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect({ repeatWrites: false });
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.delete) return undefined;
      request.session.sendError(request, 'timeout', { outcome: 'unknown', retryable: true });
      return 'handled';
    };
  }
  const error = await fake.failure(db.delete('a'));
  t.is(error.outcome, 'unknown');
  t.is(fake.cluster.requests.length, 1);
});

test('a late reply to an abandoned write is not matched to another request', async (t) => {
  const fake = new FakeWorld(1);
  const db = await fake.connect();
  const server = fake.server(1);
  const late: (() => void)[] = [];
  server.script = (request) => {
    if (request.key !== 'late') return undefined;
    late.push(() => server.serve(request));
    return 'handled';
  };
  await fake.failure(db.get('late', { timeoutMs: 50 }));
  fake.cluster.values.set('late', new TextEncoder().encode('wrong'));
  fake.cluster.values.set('other', new TextEncoder().encode('right'));
  const other = db.get('other');
  for (const answer of late) answer();
  t.is(await fake.settle(other), 'right');
  t.is(db.stats.connectionsLost, 0);
});

test('an operation aborted before it is sent fails as not-applied, and nothing is sent', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const error = await fake.failure(db.set('a', '1', { signal: AbortSignal.abort('no longer needed') }));
  t.is(error.code, 'aborted');
  t.is(error.outcome, 'not-applied');
  t.is(error.cause, 'no longer needed');
  const controller = new AbortController();
  const waiting = fake.create({ seeds: ['nowhere:1'] });
  const promise = waiting.set('a', '1', { signal: controller.signal });
  controller.abort();
  const queued = await fake.failure(promise);
  t.is(queued.outcome, 'not-applied');
  t.is(waiting.stats.queued, 0);
  t.is(waiting.stats.inProgress, 0);
  t.is(fake.cluster.requests.length, 0);
});

test('a signal option that is not an AbortSignal is refused at once, and leaks nothing', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const wrong of [new AbortController(), null, 'now', {}]) {
    const signal = wrong as AbortSignal;
    for (const call of [
      () => db.get('a', { signal }),
      () => db.set('a', '1', { signal }),
      () => db.cas('a', '1', '2', { signal }),
      () => db.quorumGet('a', { signal }),
      () => db.counter('a').add(1n, { signal }),
      async () => db.keys({ signal }).next(),
    ]) {
      t.is((await fake.failure(call())).code, 'bad-request');
    }
    t.is((await fake.settle(resultsOf(db.getMany(['a'], { signal }))))[0]?.error?.code, 'bad-request');
  }
  t.is(db.stats.inProgress, 0);
  // Past the time limit of all of them.
  await fake.pass(3000);
  await fake.settle(db.close());
});

test('an abort after sending fails a write with outcome unknown and a read with outcome not-applied', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  holdAll(fake);
  const controller = new AbortController();
  const write = db.set('a', '1', { signal: controller.signal });
  const read = db.get('a', { signal: controller.signal });
  await fake.pass(20);
  controller.abort();
  t.is((await fake.failure(write)).outcome, 'unknown');
  t.is((await fake.failure(read)).outcome, 'not-applied');
  t.is(db.stats.inProgress, 0);
  await fake.settle(db.close());
});

test('an abort stops the retries', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.set) return undefined;
      request.session.sendError(request, 'overloaded');
      return 'handled';
    };
  }
  const controller = new AbortController();
  const write = db.set('a', '1', { signal: controller.signal, timeoutMs: 60_000 });
  await fake.pass(500);
  controller.abort();
  const error = await fake.failure(write);
  t.is(error.code, 'aborted');
  t.is(error.outcome, 'not-applied');
  const count = fake.cluster.requests.length;
  await fake.pass(2000);
  t.is(fake.cluster.requests.length, count);
});

test('a finished operation removes its listener from its abort signal', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  let listeners = 0;
  const { signal } = new AbortController();
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (...parameters: Parameters<typeof add>): void => {
    listeners++;
    add(...parameters);
  };
  signal.removeEventListener = (...parameters: Parameters<typeof remove>): void => {
    listeners--;
    remove(...parameters);
  };
  await fake.settle(db.set('a', '1', { signal }));
  await fake.settle(db.getMany(['a', 'b', 'c'], { signal }));
  t.is(listeners, 0);
});

test('an abort signal shared by many operations gets one listener, and aborts all of them', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  holdAll(fake);
  const controller = new AbortController();
  const { signal } = controller;
  let listeners = 0;
  const add = signal.addEventListener.bind(signal);
  signal.addEventListener = (...parameters: Parameters<typeof add>): void => {
    listeners++;
    add(...parameters);
  };
  const reads = Array.from({ length: 20 }, (_, index) => db.get(`k${index}`, { signal }));
  const batch = resultsOf(db.getMany(['a', 'b', 'c', 'd'], { signal }));
  await fake.pass(20);
  t.is(listeners, 1);
  controller.abort();
  for (const read of reads) t.is((await fake.failure(read)).code, 'aborted');
  for (const { error } of await fake.settle(batch)) t.is(error?.code, 'aborted');
  t.is(db.stats.inProgress, 0);
  await fake.settle(db.close());
});

test('close waits for calls in flight, and later calls fail with outcome not-applied', async (t) => {
  const fake = new FakeWorld();
  const db = await fake.connect();
  const write = db.set('a', '1');
  const closed = db.close();
  await fake.settle(write);
  await fake.settle(closed);
  t.is((await fake.failure(db.get('a'))).code, 'client-closed');
  const [result] = await fake.settle(resultsOf(db.getMany(['a'])));
  t.is(result?.error?.code, 'client-closed');
  t.true(fake.cluster.servers.every((server) => server.sessions.size === 0));
  await fake.settle(db.close());
});
