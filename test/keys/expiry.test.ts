import test from 'ava';
import { Expiry, type ExpiryOptions } from '../../src/keys/expiry.js';
import type { Segment } from '../../src/storage/log/segment.js';
import { OF_KEYS } from '../harness/simulator/actors/tenancy.js';
import { StorageWorld } from '../harness/support/storage-world.js';

const KEYS = 20_000;

function ticksUntilCounted(entriesMax: number): number {
  const world = new StorageWorld(1, { durability: 'none', entriesMax });
  for (let key = 1; key <= KEYS; key++) world.set(`key-${key}`, 'v', key, 1, 1000);
  const { store } = world;
  const expiry = new Expiry({ store, turn: { wallMs: 2000 }, isPurgeBlocked: () => false } as ExpiryOptions);
  let ticks = 0;
  for (; store.expired.count !== KEYS && ticks < 1000; ticks++) expiry.tick();
  return ticks;
}

test('a node looks for expired values slowly, unless it is near a limit', (t) => {
  const [near, far] = [1.5 * KEYS, 3 * KEYS].map(ticksUntilCounted);
  t.true(near < 12 && far > 80 && far < 200, `${near} and ${far} ticks`);
});

test("a neighbour's many expired values do not hold up those of another application", (t) => {
  const world = new StorageWorld(1, { durability: 'none' });
  const { store } = world;
  const { applications } = store;
  applications.configure(['shop', 'flood'].map((name, at) => ({ ...OF_KEYS, name, first: 32 + at, count: 1 })));
  for (let key = 1; key <= KEYS; key++) world.set(`${key <= 100 ? 'shop' : 'flood'}:${key}`, 'v', key, 1, 1000);
  applications.isAnyHalfFull = true;
  const deleted = { shop: 0, flood: 0 };
  const remove = ({ view }: Segment, offset: number): string => {
    deleted[applications.ownerOfRecord(view, offset)?.application.name as keyof typeof deleted]++;
    return 'removed';
  };
  const parts = { store, sets: { replicationFactor: 3 }, turn: { wallMs: 2000 }, remover: { remove }, hashSeed: 0 };
  const expiry = new Expiry({
    ...parts,
    isPurgeBlocked: () => true,
    isAdmitted: () => true,
  } as unknown as ExpiryOptions);
  let ticks = 0;
  for (; store.expired.count === 0; ticks++) expiry.tick();
  t.is(deleted.shop, 100);
  t.true(deleted.flood > 400 * (ticks - 1) && deleted.flood + deleted.shop <= 512 * ticks, `${deleted.flood}`);
});
