import test from 'ava';
import { withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

const LONG = 'x'.repeat(900_000);
/** Their values exceed the 64 MiB of one reply. */
const LONG_KEYS = Array<string>(76).fill('long');

for (const store of [16, SPACE])
  test.serial(`a getMany of ${titleOf(store)} that is too long for one reply has all keys, and no later write`, (t) =>
    withClient(
      { valueBytesMax: 1024 * 1024 },
      async (db) => {
        const keys = storeOf(db, store);
        await Promise.all([keys.set('long', LONG), keys.set('short', 'v')]);
        const [results, between] = await Promise.all([
          keys.getMany([...LONG_KEYS, 'short']),
          keys.get('short'),
          keys.set('short', 'later'),
        ]);
        t.deepEqual(
          results.map(({ value }) => value === LONG || value),
          [...LONG_KEYS.map(() => true), 'v'],
        );
        t.deepEqual([between, await keys.get('short')], ['v', 'later']);
      },
      { timeoutMs: 60_000 },
    ),
  );
