import test from 'ava';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

type Increment = (key: string) => Promise<number>;

/** A client in each zone. With six nodes, the node of a Redis client has a copy of only half the keys. */
async function incrementersOf(stage: ZonesStage, door: 'library' | 'Redis'): Promise<Increment[]> {
  const incrementers: Increment[] = [];
  for (const node of ['n1', 'n2', 'n3']) {
    if (door === 'Redis') {
      const redis = await stage.redis(node);
      incrementers.push(async (key) => Number((await redis('INCR', key)).slice(1)));
    } else {
      const db = await stage.client(stage.zones.zoneOf(node));
      incrementers.push(async (key) => Number((await db.change(key, { then: { add: 1 } })).sum));
    }
  }
  return incrementers;
}

/** The round trips of `count` calls, one after the other. */
async function inTurn(stage: ZonesStage, count: number, call: () => Promise<unknown>): Promise<number[]> {
  const trips: number[] = [];
  while (trips.length < count) trips.push(await stage.roundTripsOf(call));
  return trips;
}

const KEYS = ['one', 'two', 'three', 'four'];

for (const door of ['library', 'Redis'] as const) {
  const options = { nodes: 6, redis: door === 'Redis' };

  test(`an idle serial key moves to the zone that writes it, with its first write (${door})`, async (t) => {
    const stage = new ZonesStage(40, options);
    const [a, b, c] = await incrementersOf(stage, door);
    await stage.settle(Promise.all(KEYS.map(a)));
    for (const increment of [b, c, a]) {
      await stage.pass(1200);
      const trips = await stage.settle(Promise.all(KEYS.map((key) => inTurn(stage, 3, () => increment(key)))));
      for (const ofKey of trips) t.deepEqual(ofKey, [2, 1, 1]);
    }
  });

  test(`a busy serial key moves to the only zone that writes it (${door})`, async (t) => {
    const stage = new ZonesStage(40, options);
    const [a, b] = await incrementersOf(stage, door);
    await stage.settle(Promise.all(KEYS.map(a)));
    const trips = await stage.settle(Promise.all(KEYS.map((key) => inTurn(stage, 20, () => b(key)))));
    for (const ofKey of trips) t.deepEqual([ofKey[0], ...ofKey.slice(15)], [2, 1, 1, 1, 1, 1], `${ofKey}`);
    t.deepEqual(await stage.settle(Promise.all(KEYS.map(a))), [22, 22, 22, 22]);
  });

  test(`zones that keep writing one serial key agree on one proposer (${door})`, async (t) => {
    const stage = new ZonesStage(40, options);
    const incrementers = await incrementersOf(stage, door);
    for (const key of KEYS.slice(0, 2)) {
      const sums: number[] = [];
      // All zones begin at once, and go on whether or not their earlier calls are answered.
      const calls = Array.from({ length: 300 }, async (_, index) => {
        await stage.pause(30 * Math.floor(index / 3));
        return stage.roundTripsOf(async () => sums.push(await incrementers[index % 3](key)));
      });
      const trips = await stage.settle(Promise.all(calls));
      t.is(new Set(sums).size, 300);
      t.is(Math.max(...sums), 300);
      t.true(Math.max(...trips) <= 12, `${trips}`);
      // One round trip to the proposer, up to one behind the round in flight, and one for its own round.
      t.true(Math.max(...trips.slice(75)) <= 3, `${trips}`);
    }
  });
}

test('a new serial key does not wait for a zone that is more than twice as far as the nearest', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  stage.zones.roundTripsMs = [40, 200, 200];
  await stage.pass(12_000);
  const db = await stage.client('a');
  t.is(await stage.settle(stage.roundTripsOf(() => db.cas('key', undefined, 'x'))), 2);
});

test('a node waits for a proposer that is so far away that its answer takes more than half a second', async (t) => {
  const stage = new ZonesStage(400, { nodes: 3, redis: true });
  const [a, b] = await incrementersOf(stage, 'Redis');
  await stage.settle(a('key'));
  t.deepEqual(await stage.settle(inTurn(stage, 6, () => b('key'))), [2, 2, 2, 2, 2, 2]);
  t.is(stage.cluster.ports('n2').telemetry.metric('serial_rounds_total'), 0);
});
