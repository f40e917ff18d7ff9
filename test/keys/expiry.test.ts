import test from 'ava';
import { Expiry, type ExpiryOptions } from '../../src/keys/expiry.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const KEYS = 20_000;

function ticksUntilCounted(entriesMax: number): number {
  const world = new StorageWorld(1, { durability: 'none', entriesMax });
  for (let key = 1; key <= KEYS; key++) world.set(`key-${key}`, 'v', key, 1, 1000);
  const { store } = world;
  const expiry = new Expiry({ store, turn: { wallMs: 2000 } } as ExpiryOptions);
  let ticks = 0;
  for (; store.expired.count !== KEYS && ticks < 1000; ticks++) expiry.tick();
  return ticks;
}

test('a node looks for expired values slowly, unless it is near a limit', (t) => {
  const [near, far] = [1.5 * KEYS, 3 * KEYS].map(ticksUntilCounted);
  t.true(near < 12 && far > 80 && far < 200, `${near} and ${far} ticks`);
});
