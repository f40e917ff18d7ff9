import { BodyWriter, decodeSerialRequest, Opcode, textBytes, viewOf } from '@memdb/protocol';
import test from 'ava';
import type { FakeRequest } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

/** A client whose nodes hand each `query` and `execute` to `onCommand`, with its number from 1. */
async function scripted(onCommand: (request: FakeRequest, count: number) => void) {
  const fake = new FakeWorld(3);
  const asked: FakeRequest[] = [];
  for (const server of fake.cluster.servers) {
    server.script = (request) => {
      if (request.opcode !== Opcode.query && request.opcode !== Opcode.execute) return undefined;
      onCommand(request, asked.push(request));
      return 'handled';
    };
  }
  return { fake, db: await fake.connect(), asked };
}

function answer(request: FakeRequest, applied: boolean, resp: string): void {
  const head = new BodyWriter().stamp({ counter: 9, node: 1 }).u8(Number(applied)).zeros(3);
  request.session.sendBody(request, head.u32(1).u32(resp.length).bytes(textBytes(resp)).finish());
}

test('a late first attempt of a pop that wrote nothing yields to its hedge, be its reply nil or an error', async (t) => {
  for (const late of ['$-1\r\n', '-WRONGTYPE no list\r\n']) {
    const { fake, db, asked } = await scripted((request, count) => {
      if (count === 1) return;
      answer(asked[0], false, late);
      fake.world.at(fake.world.nowMs + 50, () => answer(request, true, '$3\r\njob\r\n'));
    });
    t.is(await fake.settle(db.list('jobs').popFirst()), 'job');
    const [first, hedge] = asked.map(({ body }) =>
      decodeSerialRequest(body, viewOf(body), 0, body.length, false, true),
    );
    t.deepEqual([first.isRepeated, hedge.isRepeated, hedge.id], [false, true, first.id]);
  }
});

test('a pop whose hedge stays unanswered has an unknown outcome, although its first attempt found nothing', async (t) => {
  const { fake, db, asked } = await scripted((_request, count) => {
    if (count === 2) answer(asked[0], false, '$-1\r\n');
  });
  const error = await fake.failure(db.list('jobs').popFirst());
  t.like(error, { code: 'timeout', outcome: 'unknown' });
  t.truthy(error.operationId);
});

test('a reply of the wrong shape ends its connection, and another replica is asked', async (t) => {
  const { fake, db } = await scripted((request, count) => answer(request, false, count === 1 ? '+OK\r\n' : ':7\r\n'));
  t.is(await fake.settle(db.list('jobs').size()), 7);
});

test('the scan of a list asks for shorter ranges when a reply would be too long', async (t) => {
  const { fake, db, asked } = await scripted((request, count) =>
    answer(request, false, count < 3 ? '-ERR the reply would exceed 32 MiB\r\n' : '*1\r\n$1\r\na\r\n'),
  );
  t.deepEqual(await fake.settle(db.list('jobs').scan().next()), { done: false, value: 'a' });
  const lastIndexes = asked.map(({ body }) => /\d+$/.exec(Buffer.from(body).toString('latin1'))?.[0]);
  t.deepEqual(lastIndexes, ['511', '63', '7']);
});

test('the scan of a set fails if its cursor does not advance', async (t) => {
  const { fake, db } = await scripted((request) => answer(request, false, '*2\r\n$1\r\n5\r\n*0\r\n'));
  t.regex((await fake.failure(db.setOf('s').scan().next())).message, /does not advance/);
});
