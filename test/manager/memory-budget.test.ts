import { EventEmitter } from 'node:events';
import { MemoryBudget } from '@memdb/clustermanager/parts/data/memory-budget.js';
import { BUDGET_BYTES_MAX, BUDGET_HELD_MS_MAX, LONG_BYTES_MIN } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';

/** A fake response that records whether it was destroyed. */
class Response extends EventEmitter {
  isCut = false;

  destroy(): void {
    this.isCut = true;
    this.emit('close');
  }
}

test('a full memory budget evicts only a request that has held memory for too long', (t) => {
  let nowMs = 0;
  const room = new MemoryBudget(() => nowMs);
  const [first, second, third] = [new Response(), new Response(), new Response()];
  room.take(first, BUDGET_BYTES_MAX / 2);
  nowMs = 1;
  room.take(second, BUDGET_BYTES_MAX / 2);
  t.throws(() => room.take(third, LONG_BYTES_MIN), { message: /try again/ });
  room.take(third, LONG_BYTES_MIN - 1);
  // The oldest holder is evicted, and only when its memory is needed.
  nowMs = BUDGET_HELD_MS_MAX;
  t.false(first.isCut);
  room.take(third, BUDGET_BYTES_MAX / 2);
  t.deepEqual([first.isCut, second.isCut], [true, false]);
  t.throws(() => room.take(new Response(), BUDGET_BYTES_MAX / 2));
  second.emit('close');
  room.take(new Response(), BUDGET_BYTES_MAX / 2);
  t.false(third.isCut);
});

test('a request that exceeds the memory budget does not evict itself', (t) => {
  let nowMs = 0;
  const room = new MemoryBudget(() => nowMs);
  const response = new Response();
  room.take(response, BUDGET_BYTES_MAX);
  nowMs = 2 * BUDGET_HELD_MS_MAX;
  t.throws(() => room.take(response, LONG_BYTES_MIN));
  t.false(response.isCut);
});
