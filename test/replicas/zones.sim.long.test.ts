import type { Client } from '@memdb/client';
import test from 'ava';
import { simulateDistantWrites } from '../harness/simulator/scenarios/distant-writes.js';
import { ZONE_NAMES } from '../harness/simulator/world/sim-zones.js';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

const KEYS = Array.from({ length: 6 }, (_, index) => `key-${index}`);

/** For each kind of call, the different numbers of round trips that it took over all keys. */
async function costsOf(stage: ZonesStage, calls: Record<string, (key: string) => Promise<unknown>>): Promise<object> {
  const costs: Record<string, number[]> = {};
  for (const [name, call] of Object.entries(calls)) {
    const trips = await stage.settle(Promise.all(KEYS.map((key) => stage.roundTripsOf(() => call(key)))));
    costs[name] = [...new Set(trips)];
    await stage.pass(100);
  }
  return costs;
}

for (const roundTripMs of [40, 80]) {
  test(`between zones ${roundTripMs} ms apart, a client of the library waits for at most one round trip`, async (t) => {
    const stage = new ZonesStage(roundTripMs, { nodes: 6 });
    for (const [place, options] of [
      ['a', { zone: 'a' }],
      ['b', {}],
    ] as const) {
      const db = await stage.client(place, options);
      const costs = await costsOf(stage, {
        'set at one': (key) => db.set(place + key, 'x', { consistency: 'one' }),
        'get at one': (key) => db.get(place + key, { consistency: 'one' }),
        'add at one': (key) => db.counter(place + key).add(1n, { consistency: 'one' }),
        'set at quorum': (key) => db.set(place + key, 'y'),
        'get at quorum': (key) => db.get(place + key),
        'serial write of a fresh key': (key) => db.cas(`serial ${place}${key}`, undefined, '1'),
        'serial write of its own key': (key) => db.cas(`serial ${place}${key}`, '1', '2'),
        'get of a serial key': (key) => db.get(`serial ${place}${key}`),
      });
      t.deepEqual(costs, {
        'set at one': [0],
        'get at one': [0],
        'add at one': [0],
        'set at quorum': [1],
        'get at quorum': [1],
        'serial write of a fresh key': [1],
        'serial write of its own key': [1],
        'get of a serial key': [1],
      });
    }
    t.is(stage.total('reads_hedged_total'), 0);
  });
}

test('between zones 40 ms apart, a Redis client waits for at most one round trip', async (t) => {
  const stage = new ZonesStage(40, { nodes: 6, redis: true });
  for (const node of ['n1', 'n5']) {
    const [redis, readOnly] = [await stage.redis(node), await stage.redis(node)];
    await stage.settle(readOnly('READONLY'));
    const costs = await costsOf(stage, {
      SET: (key) => redis('SET', node + key, 'x'),
      GET: (key) => redis('GET', node + key),
      'GET after READONLY': (key) => readOnly('GET', node + key),
      'serial write of a fresh key': (key) => redis('INCR', `serial ${node}${key}`),
      'serial write of its own key': (key) => redis('INCR', `serial ${node}${key}`),
    });
    t.deepEqual(costs, {
      SET: [1],
      GET: [1],
      'GET after READONLY': [0],
      'serial write of a fresh key': [1],
      'serial write of its own key': [1],
    });
  }
});

test('a write between busy zones takes one round trip, however many are in flight', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  const db = await stage.client('a');
  const writes = Array.from({ length: 60 }, async (_, index) => {
    await stage.pause(index);
    return stage.roundTripsOf(() => db.set(`key-${index}`, 'x'));
  });
  t.deepEqual([...new Set(await stage.settle(Promise.all(writes)))], [1]);
});

test('a quorum read asks the nearest other zone, follows a change of distances, and is hedged if that zone stalls', async (t) => {
  const stage = new ZonesStage(20, { nodes: 3 });
  const db = await stage.client('a');
  const get = { get: (key: string) => db.get(key) };
  stage.zones.roundTripsMs = [20, 100, 100];
  await stage.pass(12_000);
  t.deepEqual(await costsOf(stage, get), { get: [1] });
  stage.zones.roundTripsMs = [100, 100, 20];
  await stage.pass(12_000);
  t.deepEqual(await costsOf(stage, get), { get: [1] });
  t.is(stage.total('reads_hedged_total'), 0);
  t.is(
    Math.floor(1000 * (stage.cluster.ports('n1').telemetry.metric('zone_round_trip_seconds', { to: 'c' }) ?? 0)),
    20,
  );

  stage.world.pause('n3');
  const trips = await stage.settle(stage.roundTripsOf(() => db.get('key')));
  t.true(trips <= 9.5, `${trips} round trips: up to 4 until the hedge, and 5 to the far zone`);
  t.is(stage.total('reads_hedged_total'), 1);
});

test('quorum reads are spread over zones that are equally far', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  stage.world.network.behaviour.jitterMs = 2;
  await stage.pass(5000);
  const db = await stage.client('a');
  const sent = (): number[] => ['b', 'c'].map((to) => stage.total('cross_zone_bytes_total', { from: 'a', to }));
  const before = sent();
  await stage.settle(db.getMany(Array.from({ length: 200 }, (_, index) => `${index}`.padEnd(1000))));
  const reads = sent().map((bytes, at) => (bytes - before[at]) / 1000);
  t.true(Math.min(...reads) > 50, `${reads}`);
});

test('the bytes that cross zones are counted once, by direction, and those within a zone are not', async (t) => {
  const stage = new ZonesStage(40, { nodes: 6 });
  const db = await stage.client('a');
  const pairs = ZONE_NAMES.flatMap((from) => ZONE_NAMES.map((to) => ({ from, to })));
  const read = (): number[] => pairs.map((labels) => stage.total('cross_zone_bytes_total', labels));
  const before = read();
  await stage.settle(db.set('key', 'x'.repeat(100_000), { consistency: 'all' }));
  const values = read().map((bytes, at) => Math.round((bytes - before[at]) / 100_000));
  t.deepEqual(values, [0, 1, 1, 0, 0, 0, 0, 0, 0]);
  t.true(stage.total('cross_zone_bytes_total', { from: 'b', to: 'a' }) > before[3], 'the acknowledgement');
});

test('a zone that is cut off serves consistency one, refuses the rest, and delivers its writes afterwards', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  const [inside, outside] = [await stage.client('a'), await stage.client('b')];
  await stage.settle(outside.set('key', 'before', { consistency: 'all' }));
  for (const here of ['n1', 'app1@a']) for (const there of ['n2', 'n3']) stage.world.cut(here, there);
  await stage.pass(2000);

  await stage.settle(outside.set('key', 'during'));
  t.is(await stage.settle(inside.get('key', { consistency: 'one' })), 'before');
  await stage.settle(inside.set('inside', 'written', { consistency: 'one' }));
  await stage.pass(5000);
  for (const call of [() => inside.get('key'), () => inside.set('key', 'x'), () => inside.cas('lock', undefined, 'x')])
    t.like(await t.throwsAsync(stage.settle<unknown>(call())), { code: 'unavailable', outcome: 'not-applied' });

  stage.world.heal();
  await stage.pass(5000);
  t.is(await stage.settle(outside.get('inside', { consistency: 'one' })), 'written');
  t.is(await stage.settle(inside.get('key', { consistency: 'one' })), 'during');
});

test('writes of all zones to one plain key complete within a few round trips', async (t) => {
  const stage = new ZonesStage(40, { nodes: 3 });
  // Clients that repeat their writes would make so hot a key serial.
  const plain = { repeatWrites: false };
  // There are enough of them that no write waits for an earlier one of its client.
  const clients: Client[] = [];
  for (let at = 0; at < 48; at++) clients.push(await stage.client('abc'[at % 3], plain));
  const writes = Array.from({ length: 300 }, async (_, index) => {
    await stage.pause(3 * index);
    return stage.roundTripsOf(() => clients[index % clients.length].set('hot', `${index}`));
  });
  const trips = await stage.settle(Promise.all(writes));
  t.true(Math.max(...trips) <= 3.5, `${trips}`);
});

test('writes that miss an acknowledged version of another zone are answered only once a majority has replaced it', async (t) => {
  t.deepEqual((await simulateDistantWrites({ seed: 1 })).broken, []);
});
