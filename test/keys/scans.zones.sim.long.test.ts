import { clusterUsage } from '@memdb/client/tools';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const entries = (count: number, prefix = 'config:'): [string, string][] =>
  Array.from({ length: count }, (_, at) => [`${prefix}${at}`, 'v']);

for (const [nodes, keys] of [
  [3, 10],
  [3, 1000],
  [12, 10],
]) {
  test(`each listing of ${keys} keys on ${nodes} nodes takes at most ten round trips`, async (t) => {
    const stage = new ZonesStage(70, { nodes, partitions: 256, redis: true, awaits: true });
    // This client takes a distant zone for its own, so each of its requests is a round trip.
    const options = { key: TEST_KEYS.admin, role: 'admin', zone: 'b' } as const;
    const operator = libraryClient(stage.cluster, stage.world.createPorts('operator@a', true), options);
    const db = await stage.client('a');
    const redis = await stage.redis('n1');
    await stage.settle(operator.ready());
    await stage.settle(Promise.all([db.setMany(entries(keys)), db.counter('hits').add(1n)]));
    await stage.pass(200);
    const countIn = (reply: string): number => reply.split('config:').length - 1;
    const listings: Record<string, () => Promise<unknown>> = {
      keys: async () => t.is((await Array.fromAsync(db.keys())).length, keys),
      counters: async () => t.deepEqual(await Array.fromAsync(db.counters()), ['hits']),
      usage: async () => t.is((await clusterUsage(operator)).keys, keys),
      watch: async () => {
        let puts = 0;
        for await (const { kind } of db.watch({ prefix: 'config:' })) {
          if (kind === 'synced') break;
          if (kind === 'put') puts++;
        }
        t.is(puts, keys);
      },
      KEYS: async () => t.is(countIn(await redis('KEYS', '*')), keys),
      SCAN: async () => t.is(countIn(await redis('SCAN', '0', 'COUNT', '2000')), keys),
      DBSIZE: async () => t.is(await redis('DBSIZE'), `:${keys}\r\n`),
      FLUSHDB: () => redis('FLUSHDB'),
      deleted: async () => t.deepEqual(await Array.fromAsync(db.keys()), []),
    };
    for (const [name, list] of Object.entries(listings)) {
      const roundTrips = await stage.settle(stage.roundTripsOf(list));
      t.log(name, roundTrips);
      t.true(roundTrips <= 10, `${name} took ${roundTrips}`);
    }
  });
}

test('a wave of partitions whose pages end early skips and repeats no key', async (t) => {
  const stage = new ZonesStage(2, { nodes: 4, partitions: 16 });
  const db = await stage.client('a');
  const written = entries(300, 'k'.repeat(900));
  await stage.settle(db.setMany(written));
  t.deepEqual((await stage.settle(Array.fromAsync(db.keys()))).sort(), written.map(([key]) => key).sort());
});
