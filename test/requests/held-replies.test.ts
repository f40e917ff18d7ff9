import test from 'ava';
import * as fc from 'fast-check';
import { NO_DEADLINE } from '../../src/requests/deadlines.js';
import { HeldReplies } from '../../src/requests/held-replies.js';
import { ReplySink, testReplies } from '../harness/support/reply-sink.js';

test('replies that wait for a log sync are sent intact and in order, as soon as their records are durable', async (t) => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ step: fc.nat(3), bytes: fc.uint8Array({ maxLength: 300 }), durable: fc.nat(4) }), {
        minLength: 1,
        maxLength: 3000,
        size: 'max',
      }),
      (steps) => {
        const replies = testReplies();
        const held = new HeldReplies(replies);
        const sink = new ReplySink();
        const expected: { correlation: number; lsn: number; body: Uint8Array }[] = [];
        let lsn = 0;
        let durable = 0;
        for (const [correlation, step] of steps.entries()) {
          lsn += step.step;
          sink.inflight++;
          const at = held.holdReply(lsn, NO_DEADLINE, sink, 1, 0, correlation, step.bytes.length);
          held.out.bytes.set(step.bytes, at);
          expected.push({ correlation, lsn, body: step.bytes });
          durable = Math.min(lsn, durable + step.durable);
          held.onDurable(durable);
          replies.flush();
          const due = expected.filter((entry) => entry.lsn <= durable).length;
          if (sink.received.length !== due) return false;
        }
        held.onDurable(lsn);
        replies.flush();
        t.is(sink.inflight, 0);
        return sink.received.every((reply, index) => {
          const want = expected[index];
          return reply.correlation === want.correlation && Buffer.compare(reply.body, want.body) === 0;
        });
      },
    ),
    { numRuns: 30 },
  );
  t.pass();
});

test('a reply that waits for a log sync past its deadline becomes one timeout error, and others are unaffected', (t) => {
  const replies = testReplies();
  const held = new HeldReplies(replies);
  const sink = new ReplySink();
  sink.inflight = 3;
  const deadlines = [Number.POSITIVE_INFINITY, 100, 200];
  for (const [correlation, deadlineMs] of deadlines.entries()) {
    const at = held.holdReply(5, { deadlineMs, isPatient: false }, sink, 1, 0, correlation, 1);
    held.out.bytes[at] = 7;
  }
  held.expire(99, ({ deadlineMs }) => deadlineMs <= 99);
  replies.flush();
  t.is(sink.received.length, 0);
  held.expire(150, ({ deadlineMs }) => deadlineMs <= 150);
  held.expire(160, ({ deadlineMs }) => deadlineMs <= 160);
  replies.flush();
  t.deepEqual(
    sink.received.map(({ correlation }) => correlation),
    [1],
  );
  t.regex(Buffer.from(sink.received[0].body).toString(), /did not become durable/);
  held.onDurable(5);
  held.expire(1000, ({ deadlineMs }) => deadlineMs <= 1000);
  replies.flush();
  t.deepEqual(
    sink.received.map(({ correlation }) => correlation),
    [1, 0, 2],
  );
  t.deepEqual([...sink.received[2].body], [7]);
  t.is(sink.inflight, 0);
});

test('the buffer of held replies frees the space of sent ones, even if it holds few replies and is never empty', (t) => {
  const replies = testReplies();
  const held = new HeldReplies(replies);
  const sink = new ReplySink();
  const bytes = 4 * 1024 * 1024;
  // One reply is always held: the disk never quite catches up.
  for (let lsn = 1; lsn <= 64; lsn++) {
    t.false(held.full, `${lsn - 1} have left`);
    sink.inflight++;
    const at = held.holdReply(lsn, NO_DEADLINE, sink, 1, 0, lsn, bytes);
    held.out.bytes[at] = lsn;
    held.onDurable(lsn - 1);
    replies.flush();
  }
  t.deepEqual(
    sink.received.map(({ body }) => body[0]),
    Array.from({ length: 63 }, (_, index) => index + 1),
  );
});
