import test from 'ava';
import { ZonesStage } from '../../harness/simulator/world/zones-stage.js';

test('busy databases are not handed over long links, away from the zone that writes them', async (t) => {
  const stage = new ZonesStage(20, { nodes: 3, redis: true });
  const redis = await stage.redis('n1');
  for (let left = 25; left > 0; left--) {
    for (const database of ['16', '17', '18'])
      await stage.settle(Promise.all([redis('SELECT', database), redis('INCR', 'count')]));
    await stage.pass(400);
  }
  t.is(stage.total('database_hand_overs_total'), 0);
});
