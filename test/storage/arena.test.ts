import test from 'ava';
import * as fc from 'fast-check';
import { Arena, roundUpToMemoryPages } from '../../src/storage/log/arena.js';

const ARENA_BYTES = 64 * 4096;

interface Step {
  /** Bytes to take; 0 frees one of the pieces in use. */
  readonly bytes: number;
  readonly which: number;
}

const steps: fc.Arbitrary<Step[]> = fc.array(
  fc.record({ bytes: fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 12 * 4096 })), which: fc.nat() }),
  { maxLength: 200 },
);

test('allocations from an arena never overlap, and the arena is empty again once all are freed', async (t) => {
  await fc.assert(
    fc.property(steps, (plan) => {
      const arena = new Arena(ARENA_BYTES);
      /** The oracle: which piece each page belongs to, and whether it was ever in use. */
      const pages: (Uint8Array | undefined)[] = new Array(ARENA_BYTES / 4096).fill(undefined);
      const used: boolean[] = new Array(pages.length).fill(false);
      const inUse: Uint8Array[] = [];
      const pagesOf = (piece: Uint8Array): number[] =>
        Array.from({ length: roundUpToMemoryPages(piece.length) / 4096 }, (_, at) => piece.byteOffset / 4096 + at);
      const give = (which: number): void => {
        const [piece] = inUse.splice(which % inUse.length, 1);
        if (piece === undefined) return;
        arena.release(piece);
        for (const page of pagesOf(piece)) pages[page] = undefined;
      };
      for (const { bytes, which } of plan) {
        if (bytes === 0) {
          give(which);
        } else {
          const taken = arena.take(bytes);
          const needed = roundUpToMemoryPages(bytes) / 4096;
          const fits = pages.some(
            (_, at) => at + needed <= pages.length && pages.slice(at, at + needed).every((p) => !p),
          );
          t.is(taken !== undefined, fits);
          if (taken === undefined) continue;
          const { memory, recycled } = taken;
          t.is(memory.length, bytes);
          for (const page of pagesOf(memory)) {
            t.is(pages[page], undefined);
            pages[page] = memory;
            if (!recycled) t.is(used[page], false);
            used[page] = true;
          }
          if (!recycled) t.true(memory.every((byte) => byte === 0));
          memory.fill(0xee);
          inUse.push(memory);
        }
        t.is(arena.isFree, inUse.length === 0);
        t.true(arena.spareBytes <= used.filter((wasUsed, page) => wasUsed && !pages[page]).length * 4096);
      }
      while (inUse.length > 0) give(0);
      t.true(arena.isFree);
      t.is(arena.spareBytes, used.filter(Boolean).length * 4096);
    }),
    { numRuns: 100 },
  );
});

test('an arena refuses a double free', (t) => {
  const arena = new Arena(ARENA_BYTES);
  const piece = arena.take(5000)?.memory ?? new Uint8Array(0);
  arena.release(piece);
  t.throws(() => arena.release(piece), { message: /twice/ });
});
