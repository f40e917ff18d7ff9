import {
  Consistency,
  decodeSerialAdd,
  decodeSerialRequest,
  encodeCasReply,
  encodeResolveReply,
  encodeSerialAddReply,
  Namespace,
  Opcode,
  type OperationId,
  Resolution,
  type SerialRequest,
} from '@memdb/protocol';
import test from 'ava';
import type { FakeRequest } from '../support/fake-server.js';
import { FakeWorld } from '../support/fake-world.js';

const STAMP = { counter: 2000, node: 1 };

/** One copy of a serial operation, as a server got it. */
interface Copy {
  readonly request: FakeRequest;
  readonly node: number;
  readonly serial: SerialRequest;
}

/** A client, and servers that answer serial operations as a test says, copy by copy. */
class Serial {
  readonly fake: FakeWorld = new FakeWorld();
  readonly copies: Copy[] = [];

  constructor(answer: (copy: Copy, index: number) => void) {
    for (const server of this.fake.cluster.servers) {
      server.script = (request) => {
        const serial = serialOf(request);
        if (serial === undefined) return undefined;
        const copy = { request, node: server.number, serial };
        this.copies.push(copy);
        answer(copy, this.copies.length - 1);
        return 'handled';
      };
    }
  }

  get ids(): string[] {
    return this.copies.map(({ serial: { id } }) => nameOf(id));
  }
}

function serialOf({ opcode, level, body }: FakeRequest): SerialRequest | undefined {
  const view = new DataView(body.buffer);
  if (opcode === Opcode.counterAdd) {
    const { name, id, isRepeated } = decodeSerialAdd(body, view, 0, body.length);
    const nothing = { ttlMs: 0, expected: undefined, value: undefined };
    return { namespace: Namespace.counter, key: name, id, isRepeated, ...nothing };
  }
  const isAlways = opcode === Opcode.cas || opcode === Opcode.resolve;
  if (!isAlways && level !== Consistency.serial) return undefined;
  if (opcode === Opcode.topology || opcode === Opcode.ping) return undefined;
  const isCas = opcode === Opcode.cas;
  return decodeSerialRequest(body, view, 0, body.length, isCas, isCas || opcode === Opcode.set);
}

function nameOf(id: OperationId | undefined): string {
  return id === undefined ? '' : `${id.sequence}/${id.sessionLow}/${id.sessionHigh}`;
}

const applied = encodeCasReply({ stamp: STAMP, applied: true, actual: undefined });

test('cas and compareAndSet say whether they were applied, what the key held, and the stamp', async (t) => {
  const replies = [
    applied,
    encodeCasReply({ stamp: STAMP, applied: false, actual: Buffer.from('held') }),
    encodeCasReply({ stamp: STAMP, applied: false, actual: undefined }),
  ];
  const serial = new Serial(({ request }, index) => request.session.sendBody(request, replies[index]));
  const db = await serial.fake.connect();
  t.true(await serial.fake.settle(db.cas('lock', undefined, 'me', { ttlMs: 500 })));
  const failed = await serial.fake.settle(db.compareAndSet('lock', { expected: 'free', next: 'held' }));
  const actualBytes = new Uint8Array(Buffer.from('held'));
  t.deepEqual(failed, { applied: false, actual: 'held', actualBytes, stamp: STAMP });
  t.like(await serial.fake.settle(db.compareAndSet('lock', { expected: '', next: undefined })), { actual: undefined });
  const [first, second, third] = serial.copies.map((copy) => copy.serial);
  t.like(first, { ttlMs: 500, expected: undefined, isRepeated: false });
  t.is(Buffer.from(first.value ?? []).toString(), 'me');
  t.is(Buffer.from(second.expected ?? []).toString(), 'free');
  t.is(third.expected?.length, 0, 'an empty value is a value');
  t.is(third.value, undefined);
  t.is(new Set(serial.ids).size, 3, 'each operation has an id of its own');
});

test('get, set, delete and contains go at consistency serial, writes with an id', async (t) => {
  const serial = new Serial(({ request }) => {
    if (request.opcode === Opcode.get) request.session.sendValue(request, Buffer.from('text'));
    else request.session.sendStamp(request, true);
  });
  const db = await serial.fake.connect({ consistency: 'serial' });
  await serial.fake.settle(db.set('k', 'v'));
  await serial.fake.settle(db.delete('k'));
  t.is(await serial.fake.settle(db.get('k')), 'text');
  t.true(await serial.fake.settle(db.contains('k', { consistency: 'serial' })));
  t.deepEqual(
    serial.copies.map(({ request, serial: { id } }) => [request.opcode, id !== undefined]),
    [
      [Opcode.set, true],
      [Opcode.delete, true],
      [Opcode.get, false],
      [Opcode.contains, false],
    ],
  );
});

test('after a lost connection the same operation goes to another node, marked as repeated', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index === 0) request.session.connection.destroy();
    else request.session.sendBody(request, applied);
  });
  const db = await serial.fake.connect();
  t.true(await serial.fake.settle(db.cas('k', 'a', 'b')));
  const [first, second] = serial.copies;
  t.is(serial.copies.length, 2);
  t.is(serial.ids[0], serial.ids[1]);
  t.false(first.serial.isRepeated);
  t.true(second.serial.isRepeated);
  t.not(first.node, second.node);
});

test('a node that does not answer gives way to another within the time of the operation', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index > 0) request.session.sendStamp(request, true);
  });
  const db = await serial.fake.connect();
  const startMs = serial.fake.world.nowMs;
  await serial.fake.settle(db.set('k', 'v', { consistency: 'serial', timeoutMs: 2000 }));
  t.true(serial.fake.world.nowMs - startMs < 2000);
  t.is(serial.ids[0], serial.ids[1]);
  t.true(serial.copies[1].serial.isRepeated);
});

test('an error of unknown outcome carries the id, by which resolve asks what became of it', async (t) => {
  const resolutions = [Resolution.applied, Resolution.notApplied, Resolution.unknown];
  let asked = 0;
  const serial = new Serial(({ request }) => {
    if (request.opcode !== Opcode.resolve) return;
    request.session.sendBody(request, encodeResolveReply({ resolution: resolutions[asked++], stamp: STAMP }));
  });
  const db = await serial.fake.connect();
  const error = await serial.fake.failure(db.cas('k', 'a', 'b', { timeoutMs: 300 }));
  t.is(error.outcome, 'unknown');
  const id = serial.ids[0];
  t.true(serial.ids.every((name) => name === id));
  for (const expected of ['applied', 'not-applied', 'unknown'] as const) {
    t.is(await serial.fake.settle(db.resolve(error.operationId ?? '')), expected);
  }
  const question = serial.copies.at(-1);
  t.is(nameOf(question?.serial.id), id);
  t.like(question?.serial, { namespace: Namespace.key, key: Uint8Array.from(Buffer.from('k')) });
});

test('what had no effect the first time is not-applied; after a copy that may have had one, nothing is', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index === 1) request.session.connection.destroy();
    else request.session.sendError(request, 'not-supported');
  });
  const db = await serial.fake.connect();
  t.is((await serial.fake.failure(db.cas('k', 'a', 'b'))).outcome, 'not-applied');
  const error = await serial.fake.failure(db.cas('k', 'a', 'b'));
  t.is(error.outcome, 'unknown');
  t.truthy(error.operationId);
});

test('an id that the key has forgotten gives way to a newer one, as long as nobody may have heard of it', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index === 0) request.session.sendError(request, 'operation-forgotten', { outcome: 'not-applied' });
    else request.session.sendBody(request, applied);
  });
  const db = await serial.fake.connect();
  t.true(await serial.fake.settle(db.cas('k', 'a', 'b')));
  t.not(serial.ids[0], serial.ids[1]);
  t.false(serial.copies[1].serial.isRepeated);
});

test('a serial add is sent again under its id, and resolves with the value; its error can be resolved', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (request.opcode === Opcode.resolve) {
      request.session.sendBody(request, encodeResolveReply({ resolution: Resolution.applied, stamp: STAMP }));
    } else if (index === 0) request.session.connection.destroy();
    else if (index === 1) request.session.sendBody(request, encodeSerialAddReply({ stamp: STAMP, value: -7n }));
  });
  const db = await serial.fake.connect();
  t.is(await serial.fake.settle(db.counter('hits').add(3n, { consistency: 'serial' })), -7n);
  t.is(serial.ids[0], serial.ids[1]);
  t.true(serial.copies[1].serial.isRepeated);
  const error = await serial.fake.failure(db.counter('hits').subtract(1n, { consistency: 'serial', timeoutMs: 300 }));
  t.is(error.outcome, 'unknown');
  t.is(await serial.fake.settle(db.resolve(error.operationId ?? '')), 'applied');
  t.like(serial.copies.at(-1)?.serial, {
    namespace: Namespace.counter,
    key: Uint8Array.from(Buffer.from('hits')),
  });
});

test('an aborted operation is sent to nobody else', async (t) => {
  const serial = new Serial(() => undefined);
  const db = await serial.fake.connect();
  const controller = new AbortController();
  const failing = serial.fake.failure(db.cas('k', 'a', 'b', { signal: controller.signal }));
  await serial.fake.pass(50);
  controller.abort();
  const error = await failing;
  t.is(error.code, 'aborted');
  t.is(error.outcome, 'unknown', 'it was sent');
  t.regex(error.message, /ask `db\.resolve\(error\.operationId\)`/);
  t.truthy(error.operationId);
  await serial.fake.pass(5000);
  t.is(serial.copies.length, 1);
  const before = await serial.fake.failure(db.cas('k', 'a', 'b', { signal: controller.signal }));
  t.is(before.outcome, 'not-applied');
  t.is(serial.copies.length, 1);
});

test('what no node would take is refused before it is sent', async (t) => {
  const serial = new Serial(() => undefined);
  const db = await serial.fake.connect();
  t.is((await serial.fake.failure(db.cas('', 'a', 'b'))).code, 'key-empty');
  t.is((await serial.fake.failure(db.resolve('not an id'))).code, 'bad-request');
  t.is((await serial.fake.failure(db.counter('c').add(2n ** 64n, { consistency: 'serial' }))).code, 'counter-overflow');
  t.is(serial.copies.length, 0);
});

test('copies that are refused at once follow each other at a growing distance', async (t) => {
  // Without a majority a node refuses a repeated copy as it comes, and cannot say that the first had no effect.
  const serial = new Serial(({ request }, index) => {
    if (index === 0) request.session.connection.destroy();
    else request.session.sendError(request, 'unavailable', { outcome: 'unknown' });
  });
  const db = await serial.fake.connect();
  const error = await serial.fake.failure(db.cas('k', 'a', 'b', { timeoutMs: 2000 }));
  t.like(error, { code: 'unavailable', outcome: 'unknown' });
  t.true(serial.copies.length > 5 && serial.copies.length < 40, `${serial.copies.length} copies`);
  const controller = new AbortController();
  const failing = serial.fake.failure(db.cas('k', 'a', 'b', { timeoutMs: 5000, signal: controller.signal }));
  await serial.fake.pass(1500);
  const { length } = serial.copies;
  controller.abort();
  const startMs = serial.fake.world.nowMs;
  t.is((await failing).code, 'aborted');
  t.true(serial.fake.world.nowMs - startMs < 5, 'in the middle of a pause');
  t.is(serial.copies.length, length);
});

test('close waits for a serial operation whose copies go from node to node', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index < 3) request.session.connection.destroy();
    else request.session.sendBody(request, applied);
  });
  const db = await serial.fake.connect();
  const released = db.cas('lock', 'me', undefined);
  const closed = db.close();
  t.true(await serial.fake.settle(released));
  t.is((await serial.fake.failure(db.cas('lock', undefined, 'me'))).code, 'client-closed');
  await serial.fake.settle(closed);
  t.is(serial.copies.length, 4);
});

test('an error after a copy that may have had an effect does not say that there was none', async (t) => {
  const serial = new Serial(({ request }, index) => {
    if (index === 0) request.session.connection.destroy();
    else request.session.sendError(request, 'not-supported');
  });
  const db = await serial.fake.connect();
  const { message, outcome } = await serial.fake.failure(db.cas('k', 'a', 'b'));
  t.is(outcome, 'unknown');
  t.regex(message, /^An earlier attempt may have been applied.* The last attempt: Refused by node \d\.$/);
});
