import test from 'ava';
import { SpaceStage } from '../collections/spaces/space-stage.js';

test('a node looks through its spaces with expiring keys only when one is due', async (t) => {
  const stage = new SpaceStage({ nodes: 1 });
  for (const [space, ms] of Object.entries({ late: 9000, later: 90_000 })) await stage.write(space, `set k v px ${ms}`);
  const { expiringCollections } = stage.store().census;
  const nowMs = stage.cluster.ports('n1').clock.wallMs();
  // A pass that had begun early would go on with the second space.
  t.deepEqual([...expiringCollections.due(nowMs, 1)], []);
  t.deepEqual([...expiringCollections.due(nowMs + 100_000, 1)], ['late']);
  t.deepEqual([...expiringCollections.due(nowMs, 9)], []);
  t.deepEqual([...expiringCollections.due(nowMs + 10_000, 9)], ['late']);
});
