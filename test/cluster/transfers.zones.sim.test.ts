import test from 'ava';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

const ROUND_TRIP_MS = 150;

test('small partitions share the round trips of a join and of a purge', async (t) => {
  const stage = new ZonesStage(ROUND_TRIP_MS, { nodes: 4, initialMembers: 3, partitions: 256 }, 1, ['n1', 'n2', 'n3']);
  const { world, cluster } = stage;
  const roundTripsUntil = (isDone: () => boolean): number => {
    const beganMs = world.nowMs;
    t.true(world.runUntil(isDone, beganMs + 120_000));
    return Math.round((world.nowMs - beganMs) / ROUND_TRIP_MS);
  };
  const db = await stage.client('a');
  const keys = Array.from({ length: 500 }, (_, at) => `k${at}`);
  await stage.settle(db.setMany(keys.map((key) => [key, 'v'])));
  cluster.start(['n4']);
  roundTripsUntil(() => stage.total('transfer_partitions_missing') > 0);
  const copy = roundTripsUntil(() => stage.total('transfer_partitions_missing') === 0);
  roundTripsUntil(() => stage.total('transfer_partitions_leaving') > 0);
  const handover = roundTripsUntil(() => stage.total('transfer_partitions_leaving') === 0);
  await stage.settle(Promise.all(keys.map((key) => db.delete(key))));
  const purge = roundTripsUntil(() => stage.total('tombstones') === 0);
  t.log({ copy, handover, purge });
  t.true(copy <= 20 && handover <= 10 && purge < 64, JSON.stringify({ copy, handover, purge }));
});
