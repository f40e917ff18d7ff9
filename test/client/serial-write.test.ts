import { encodeCasReply, Opcode } from '@memdb/protocol';
import test from 'ava';
import type { FakeRequest } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

/** A client whose nodes hand each cas to `onCas`, with its number from 1. */
async function scripted(onCas: (request: FakeRequest, count: number) => void, nodes = 3) {
  const fake = new FakeWorld(nodes);
  const db = await fake.connect();
  const asked: FakeRequest[] = [];
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.cas) return undefined;
      onCas(request, asked.push(request));
      return 'handled';
    };
  }
  return { fake, db, asked };
}

function answer(request: FakeRequest, applied: boolean): void {
  request.session.sendBody(request, encodeCasReply({ stamp: { counter: 9, node: 1 }, applied, actual: undefined }));
}

test('an unanswered Paxos write is sent to each replica once, and its error states the full timeout', async (t) => {
  const { fake, db, asked } = await scripted(() => {});
  const startMs = fake.world.nowMs;
  const error = await fake.failure(db.cas('k', 'a', 'b'));
  t.like(error, { code: 'timeout', outcome: 'unknown' });
  t.regex(error.message, /^No answer came within 2000 ms/);
  t.is(Math.round((fake.world.nowMs - startMs) / 10), 200);
  t.deepEqual(asked.map(({ server }) => server.number).sort(), [1, 2, 3]);
  t.is(asked[0].deadlineMs, 2000);
});

test('a Paxos write still gets the late answer to its first attempt after a hedged request failed permanently', async (t) => {
  const { fake, db } = await scripted((request, count) => {
    if (count === 1) fake.world.at(fake.world.nowMs + 1900, () => answer(request, true));
    else request.session.sendError(request, 'operation-forgotten');
  });
  t.true(await fake.settle(db.cas('k', 'a', 'b')));
  t.is(db.stats.inProgress, 0);
});

test('a Paxos write with only one replica sends no hedged request, so a slow refusal is reported as final', async (t) => {
  const slowly = (request: FakeRequest) => fake.world.at(fake.world.nowMs + 1900, () => answer(request, false));
  const { fake, db, asked } = await scripted(slowly, 1);
  t.false(await fake.settle(db.cas('k', 'a', 'b')));
  t.is(asked.length, 1);
});

test('a Paxos write that keeps being refused retries until its deadline, and sends no hedged request', async (t) => {
  const { fake, db, asked } = await scripted((request) => request.session.sendError(request, 'overloaded'));
  const error = await fake.failure(db.cas('k', 'a', 'b'));
  t.like(error, { code: 'overloaded', outcome: 'not-applied' });
  t.regex(error.message, /times within 2000 ms/);
  t.is(new Set(asked.map(({ body }) => Buffer.from(body).toString('hex'))).size, 1);
});

test('a Paxos write waits for a connection until its timeout', async (t) => {
  const { fake, db } = await scripted((request) => answer(request, true), 1);
  const server = fake.server(1);
  server.isMute = true;
  for (const session of server.sessions) session.connection.destroy();
  await fake.pass(10);
  fake.world.at(fake.world.nowMs + 5000, () => {
    server.isMute = false;
  });
  t.true(await fake.settle(db.cas('k', 'a', 'b', { timeoutMs: 10_000 })));
});

test('an abort signal cancels all attempts of a Paxos write that are in flight, and also its back-off', async (t) => {
  const faults = [() => {}, (request: FakeRequest) => request.session.sendError(request, 'timeout')];
  for (const fault of faults) {
    const { fake, db } = await scripted(fault);
    const stopper = new AbortController();
    const abortMs = fake.world.nowMs + 1500;
    fake.world.at(abortMs, () => stopper.abort());
    t.like(await fake.failure(db.cas('k', 'a', 'b', { signal: stopper.signal })), {
      code: 'aborted',
      outcome: 'unknown',
    });
    t.deepEqual([fake.world.nowMs, db.stats.inProgress], [abortMs, 0]);
  }
});

test('a failed comparison does not count while the write before it is being repeated', async (t) => {
  const { fake, db, asked } = await scripted((request, count) => {
    if (count === 1) request.session.sendError(request, 'connection-lost', { outcome: 'unknown', retryable: true });
    else if (count === 2) fake.world.at(fake.world.nowMs + 5, () => answer(request, false));
    else answer(request, true);
  });
  t.deepEqual(await fake.settle(Promise.all([db.cas('k', 'a', 'b'), db.cas('k', 'b', 'c')])), [true, true]);
  t.is(asked.length, 4);
});
