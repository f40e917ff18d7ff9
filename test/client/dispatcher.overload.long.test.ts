import type { MemDbError } from '@memdb/client';
import test from 'ava';
import type { FakeRequest } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

const VALUE = 'v'.repeat(20_000);
const TICK_MS = 5;

interface Call {
  readonly error: MemDbError | undefined;
  readonly tookMs: number;
}

/** A node that serves `perSecond` operations a second in sequence, and refuses more than `most` waiting ones. */
class SlowNode {
  readonly fake = new FakeWorld(1);
  readonly calls: Call[] = [];
  waiting = 0;
  mostWaiting = 0;
  refused = 0;
  #freeMs = 0;

  constructor(perSecond: number, most: number = Number.POSITIVE_INFINITY) {
    const { world } = this.fake;
    const server = this.fake.server(1);
    server.script = (request: FakeRequest) => {
      if (request.key === '') return undefined;
      if (this.waiting >= most) {
        this.refused++;
        request.session.sendError(request, 'overloaded');
        return 'handled';
      }
      this.mostWaiting = Math.max(this.mostWaiting, ++this.waiting);
      this.#freeMs = Math.max(this.#freeMs, world.nowMs) + 1000 / perSecond;
      world.at(this.#freeMs, () => {
        this.waiting--;
        server.serve(request);
      });
      return 'handled';
    };
  }

  note(operation: Promise<unknown>): void {
    const { world } = this.fake;
    const startMs = world.nowMs;
    const end = (error?: MemDbError): void => {
      this.calls.push({ error, tookMs: world.nowMs - startMs });
    };
    operation.then(
      () => end(),
      (error) => end(error),
    );
  }

  /** Calls `operation` `perSecond` times a second, without awaiting it. */
  async ask(perSecond: number, ms: number, operation: (index: number) => Promise<unknown>): Promise<void> {
    const startMs = this.fake.world.nowMs;
    let called = 0;
    while (this.fake.world.nowMs < startMs + ms) {
      const due = ((this.fake.world.nowMs - startMs) * perSecond) / 1000;
      for (; called < due; called++) this.note(operation(called));
      await this.fake.pass(TICK_MS);
    }
  }
}

test('operations that would queue too long are refused within milliseconds, and the rest keep the node busy', async (t) => {
  const node = new SlowNode(200, 20);
  const db = await node.fake.connect();
  await node.ask(600, 4000, (index) => db.set(`key:${index}`, VALUE));
  await node.fake.pass(2000);
  const done = node.calls.filter(({ error }) => error === undefined);
  const refused = node.calls.filter(({ error }) => error !== undefined);
  t.true(node.calls.length > 2390);
  t.true(done.length > 760, `${done.length} of 800 that the node could do`);
  // Half the time limit, and the time that the node takes.
  t.true(Math.max(...done.map(({ tookMs }) => tookMs)) < 1200);
  t.true(refused.every(({ error }) => error?.code === 'overloaded' && error.outcome === 'not-applied'));
  const quick = refused.filter(({ tookMs }) => tookMs < 20);
  t.true(quick.length > 0.9 * refused.length, `${quick.length} of ${refused.length}`);
  // The client shed the excess writes without sending them.
  t.true(node.refused < 0.1 * done.length, `${node.refused} refused by the node`);
});

test('reads of large values are limited to a few in flight once their size is known', async (t) => {
  const node = new SlowNode(100);
  const db = await node.fake.connect();
  await node.fake.settle(db.set('long', 'v'.repeat(400_000)));
  for (let index = 0; index < 50; index++) await node.fake.settle(db.get('long'));
  node.mostWaiting = 0;
  await node.ask(300, 3000, () => db.get('long'));
  await node.fake.pass(2000);
  t.true(node.mostWaiting <= 15, `${node.mostWaiting} at a time`);
  t.true(node.calls.filter(({ error }) => error === undefined).length > 280);
  t.true(node.calls.every(({ error }) => error === undefined || error.code === 'overloaded'));
});

test('no operation of a large burst is refused if it can finish in time', async (t) => {
  const node = new SlowNode(10_000);
  const db = await node.fake.connect();
  for (let index = 0; index < 15_000; index++) node.note(db.set(`key:${index}`, 'x'));
  await node.fake.pass(2000);
  t.is(node.calls.length, 15_000);
  t.deepEqual(
    node.calls.filter(({ error }) => error !== undefined),
    [],
  );
});

test('a caller that retries overload errors at once does not starve the event loop', async (t) => {
  const node = new SlowNode(100);
  const db = await node.fake.connect();
  let isOver = false;
  const insist = async (key: string): Promise<void> => {
    while (!isOver) await db.set(key, VALUE, { timeoutMs: 400 }).catch(() => {});
  };
  const callers = Array.from({ length: 200 }, (_, index) => insist(`key:${index}`));
  await node.fake.pass(2000);
  isOver = true;
  await node.fake.settle(Promise.all(callers));
  t.true(node.fake.cluster.written.length > 150, `${node.fake.cluster.written.length}`);
});

test('no call to a fast but distant node is refused, however many callers wait for it', async (t) => {
  const fake = new FakeWorld(1);
  const { world } = fake;
  const server = fake.server(1);
  server.script = (request: FakeRequest) => {
    if (request.key === '') return undefined;
    world.at(world.nowMs + 60, () => server.serve(request));
    return 'handled';
  };
  const db = await fake.connect();
  let isOver = false;
  let answered = 0;
  const caller = async (key: string): Promise<void> => {
    while (!isOver) {
      await db.get(key);
      answered++;
    }
  };
  const callers = Array.from({ length: 1000 }, (_, index) => caller(`key:${index}`));
  await fake.pass(2000);
  isOver = true;
  await fake.settle(Promise.all(callers));
  t.true(answered > 10_000, `${answered}`);
});

test('reads queued for a stalled node fail over to another one', async (t) => {
  const fake = new FakeWorld(3);
  const db = await fake.connect();
  fake.server(1).script = () => 'handled';
  const reads = Array.from({ length: 3000 }, (_, index) => db.get(`key:${index}`));
  const results = await fake.settle(Promise.allSettled(reads));
  t.deepEqual([...new Set(results.map(({ status }) => status))], ['fulfilled']);
});

test('a slow, large write does not close the connection, because its node answers pings', async (t) => {
  const fake = new FakeWorld(1);
  const { world } = fake;
  const server = fake.server(1);
  const db = await fake.connect();
  server.script = (request: FakeRequest) => {
    if (request.key === '') return undefined;
    world.at(world.nowMs + 10_000, () => server.serve(request));
    return 'handled';
  };
  const long = 'v'.repeat(100_000);
  await fake.settle(Promise.all(['a', 'b'].map((key) => db.set(key, long, { timeoutMs: 50_000 }))));
  t.is(db.stats.connectionsLost, 0);
});
