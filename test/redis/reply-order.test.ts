import test from 'ava';
import { ReplyOrder } from '../../src/redis/endpoint/reply-order.js';

test('replies are sent in request order, whatever order they complete in', (t) => {
  for (const order of [
    [0, 1, 2, 3],
    [3, 2, 1, 0],
    [1, 3, 0, 2],
    [2, 0, 3, 1],
  ]) {
    const replies = new ReplyOrder();
    const numbers = order.map(() => replies.assignRequestNumber('get'));
    for (const at of order) {
      replies.bufferFor(numbers[at]).appendText(`${at};`);
      replies.markReplyWritten(numbers[at]);
    }
    t.is(Buffer.from(replies.out.bytes.subarray(0, replies.out.end)).toString(), '0;1;2;3;');
    t.is(replies.pending, 0);
    t.is(replies.outOfOrderBytes, 0);
  }
});

test('reply order survives the wrap-around of 32-bit request numbers', (t) => {
  const replies = new ReplyOrder(2 ** 32 - 2);
  const numbers = Uint32Array.from({ length: 4 }, () => replies.assignRequestNumber('get'));
  t.is(replies.pending, 4);
  for (const at of [3, 1, 0, 2]) {
    replies.bufferFor(numbers[at]).appendText(`${at};`);
    replies.markReplyWritten(numbers[at]);
  }
  t.is(Buffer.from(replies.out.bytes.subarray(0, replies.out.end)).toString(), '0;1;2;3;');
  t.is(replies.pending, 0);
  t.is(replies.begun, 2 ** 32 + 2);
});
