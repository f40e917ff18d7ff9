import test from 'ava';
import * as fc from 'fast-check';
import { PendingWrites } from '../../src/replicas/pending-writes.js';
import { Request } from '../../src/requests/request.js';
import { Segment } from '../../src/storage/log/segment.js';
import { ReplySink } from '../harness/support/reply-sink.js';

test('the ring of pending writes agrees with a plain list, across growth and wrap-around', async (t) => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -4, max: 6 }), { maxLength: 800, size: 'max' }), (moves) => {
      const queue = new PendingWrites();
      const list: number[] = [];
      const segment = new Segment(1, 1, new Uint8Array(64), 1);
      const sink = new ReplySink();
      const request = new Request();
      let lsn = 0;
      for (const move of moves) {
        for (let count = 0; count < move * 20; count++) {
          lsn += 1 + (count % 3);
          Object.assign(request, { target: sink, opcode: 0x11, correlation: lsn % 1000, deadlineMs: lsn * 3 });
          queue.push(request, lsn, lsn * 2, { segment, offset: lsn, bytes: 64 });
          list.push(lsn);
        }
        for (let count = 0; count < -move * 20 && list.length > 0; count++) {
          if (queue.lsn(queue.headSlot) !== list[0]) return false;
          queue.pop();
          list.shift();
        }
        if (queue.size !== list.length) return false;
        for (const wanted of list.slice(0, 3)) {
          const slot = queue.slotOfLsn(wanted);
          if (slot === -1 || queue.counter(slot) !== wanted * 2 || queue.deadlineMs(slot) !== wanted * 3) return false;
        }
        if (queue.slotOfLsn(lsn + 1) !== -1) return false;
      }
      return true;
    }),
    { numRuns: 50 },
  );
  t.pass();
});
