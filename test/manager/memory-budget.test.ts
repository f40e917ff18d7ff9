import { EventEmitter } from 'node:events';
import { MemoryBudget } from '@memdb/clustermanager/parts/data/memory-budget.js';
import {
  BUDGET_BYTES_MAX,
  RESERVATION_BYTES_MIN,
  RESERVATION_EVICTABLE_AFTER_MS,
} from '@memdb/clustermanager/parts/limits.js';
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
  const budget = new MemoryBudget(() => nowMs);
  const [first, second, third] = [new Response(), new Response(), new Response()];
  budget.reserveIfLarge(first, BUDGET_BYTES_MAX / 2);
  nowMs = 1;
  budget.reserveIfLarge(second, BUDGET_BYTES_MAX / 2);
  t.throws(() => budget.reserveIfLarge(third, RESERVATION_BYTES_MIN), { message: /try again/ });
  budget.reserveIfLarge(third, RESERVATION_BYTES_MIN - 1);
  // The oldest holder is evicted, and only when its memory is needed.
  nowMs = RESERVATION_EVICTABLE_AFTER_MS;
  t.false(first.isCut);
  budget.reserveIfLarge(third, BUDGET_BYTES_MAX / 2);
  t.deepEqual([first.isCut, second.isCut], [true, false]);
  t.throws(() => budget.reserveIfLarge(new Response(), BUDGET_BYTES_MAX / 2));
  second.emit('close');
  budget.reserveIfLarge(new Response(), BUDGET_BYTES_MAX / 2);
  t.false(third.isCut);
});

test('a request that exceeds the memory budget does not evict itself', (t) => {
  let nowMs = 0;
  const budget = new MemoryBudget(() => nowMs);
  const response = new Response();
  budget.reserveIfLarge(response, BUDGET_BYTES_MAX);
  nowMs = 2 * RESERVATION_EVICTABLE_AFTER_MS;
  t.throws(() => budget.reserveIfLarge(response, RESERVATION_BYTES_MIN));
  t.false(response.isCut);
});
