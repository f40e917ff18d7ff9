import test from 'ava';
import { BufferPool } from '../../src/storage/log/buffer-pool.js';

const MIB = 1024 * 1024;

test('the buffer pool reuses the memory of a released segment', (t) => {
  const pool = new BufferPool();
  const first = pool.take(MIB);
  t.false(first.recycled);
  pool.release(first.memory);
  t.is(pool.bytes, MIB);
  const second = pool.take(MIB);
  t.true(second.recycled);
  t.is(second.memory.buffer, first.memory.buffer);
  t.is(pool.bytes, 0);
});

test('a larger segment reuses the memory of released small ones', (t) => {
  const pool = new BufferPool();
  const small = Array.from({ length: 8 }, () => pool.take(4 * MIB).memory);
  for (const memory of small.slice(2, 4)) pool.release(memory);
  const { memory, recycled } = pool.take(8 * MIB);
  t.is(memory.buffer, small[0]?.buffer, 'two small segments make room for a large one');
  t.true(recycled);
});

test("the pool's spare memory is bounded, and is released under memory pressure", (t) => {
  const pool = new BufferPool();
  const pieces = Array.from({ length: 40 }, () => pool.take(4 * MIB).memory);
  for (const memory of pieces) pool.release(memory);
  t.is(pool.bytes, 16 * MIB);
  pool.underPressure = true;
  t.is(pool.bytes, 0);
});

test('a small segment keeps no shared buffer in use, unless memory is short', (t) => {
  const pool = new BufferPool();
  const { buffer } = pool.take(4 * MIB).memory;
  t.not(pool.take(2 * MIB).memory.buffer, buffer);
  pool.underPressure = true;
  t.is(pool.take(2 * MIB).memory.buffer, buffer);
});

test('a segment of the largest size gets its own buffer instead of sharing one', (t) => {
  const pool = new BufferPool();
  const { memory } = pool.take(64 * MIB);
  t.is(memory.buffer.byteLength, 64 * MIB);
  pool.release(memory);
  t.is(pool.bytes, 64 * MIB);
});

test('the buffer pool ignores memory that it did not allocate', (t) => {
  const pool = new BufferPool();
  pool.release(new Uint8Array(MIB));
  t.is(pool.bytes, 0);
});

test('the pool keeps more memory while segments are taken in quick succession, and releases it afterwards', (t) => {
  const pool = new BufferPool();
  const pieces = Array.from({ length: 100 }, () => pool.take(MIB).memory);
  pool.sweep(1000);
  for (const memory of pieces) pool.release(memory);
  t.is(pool.bytes, 64 * MIB);
  pool.sweep(1250);
  t.is(pool.bytes, 4 * MIB);
  pool.sweep(21_000);
  t.is(pool.bytes, 0);
});
