import test from 'ava';
import { ConnectionNumbers, clusterWideId } from '../../../src/redis/admin/client-ids.js';

test('a run that takes millions of connections leaves the next run higher numbers', (t) => {
  const metas = new Map<string, Uint8Array>();
  const store = {
    meta: (name: string) => metas.get(name),
    putMeta: (name: string, value: Uint8Array) => metas.set(name, value).size,
    admission: () => 'ok' as const,
  };
  let last = 0;
  for (const [run, connections] of [1, 2 ** 20 + 1, 5, 3_500_000, 1].entries()) {
    const numbers = new ConnectionNumbers(store, run + 1);
    t.true(numbers.next() > last);
    for (let count = 0; count < connections; count++) last = numbers.next();
  }
});

test('the highest client id is a safe integer', (t) => {
  t.is(clusterWideId(65_535, 2 ** 37 - 1), Number.MAX_SAFE_INTEGER);
  t.true(Number.isSafeInteger(clusterWideId(65_535, 2 ** 37)));
});
