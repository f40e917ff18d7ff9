import test from 'ava';
import { StalePages } from '../../../src/serial/collections/stale-pages.js';

test('a slow review of pages that frees nothing is followed by a pause', (t) => {
  const underReview = new Set<number>();
  const unanswered: (() => void)[] = [];
  const ask = (...terms: unknown[]) => unanswered.push(terms.at(-1) as () => void) > 0;
  const stalePages = new StalePages({
    self: 1,
    sets: { ofHash: () => ({ members: [1, 2] }) },
    links: [undefined, undefined, { requests: { ask } }],
    store: {
      bounds: { memoryBytesMax: 1000 },
      liveBytes: 1000,
      census: { largeCollections: new Map() },
      pages: {
        underReview,
        hasPins: true,
        awaitingRoots: () => [{ hash: 7, bytes: 500 }],
        unpinLeftOvers: () => {},
        pinsFrom: () => ({ names: [] }),
      },
    },
    telemetry: { counter: () => ({ value: 0 }) },
    pulls: { awaitingRoom: new Set(), lackingRoom: new Map() },
    isProposing: () => false,
  } as never);
  const beginsMs: number[] = [];
  for (let nowMs = 0; nowMs < 1500; nowMs += 20) {
    if (nowMs === (beginsMs.at(-1) as number) + 400) unanswered.pop()?.();
    const wasReviewing = underReview.has(7);
    stalePages.tick(nowMs);
    if (!wasReviewing && underReview.has(7)) beginsMs.push(nowMs);
  }
  t.deepEqual(beginsMs, [0, 580, 1160]);
});
