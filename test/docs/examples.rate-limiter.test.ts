import type { Client } from '@memdb/client';
import test from 'ava';
import { RateLimiter } from '../../examples/rate-limiter.js';

/** A fake client with one key in memory, and only the methods that the recipe calls. */
function oneKey(): Client {
  let held: string | undefined;
  const db = {
    get: async () => held,
    compareAndSet: async (_key: string, { expected, next }: { expected?: string; next?: string }) => {
      const applied = held === expected;
      if (applied) held = next;
      return { applied, actual: applied ? undefined : held };
    },
  };
  return db as unknown as Client;
}

test('the example rate limiter grants its full burst of permits, one by one or at once, at any rate', async (t) => {
  for (const perSecond of [1, 6, 7, 11, 13, 150, 999]) {
    for (const burst of [1, 2, 3, 10]) {
      const one = new RateLimiter(oneKey(), 'limit', { perSecond, burst });
      for (let permit = 1; permit <= burst; permit++)
        t.true(await one.allow(), `${permit} of ${burst}, ${perSecond}/s`);
      t.true(await new RateLimiter(oneKey(), 'limit', { perSecond, burst }).allow(burst), `${burst}, ${perSecond}/s`);
      t.false(await new RateLimiter(oneKey(), 'limit', { perSecond, burst }).allow(burst + 1));
    }
  }
});
