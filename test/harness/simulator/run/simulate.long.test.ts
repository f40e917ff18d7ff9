import test from 'ava';
import { simulate } from './simulate.js';

// One run of each; `kept-seeds.ts` has many.
for (const workload of [
  'default-outside',
  'default-inside',
  'redis-moves-outside',
  'follow',
  'bursts',
  'duels',
  'half-failures',
  'spreading',
  'hand-overs',
  'old-logs',
  'slow-pages',
  'atomic-reads-outside',
  'shared-connections-format9',
  'batons',
  'contest',
  'pipelines',
  'order',
  'late-copies',
  'lost-nodes',
  'smallest-settings',
  'storage-settings',
  'full-memory',
  'recipes',
  'kept-indexes',
  'transactions-inside',
  'checkouts-inside',
  'spaces-moves-inside',
  'space-recovery',
  'copies',
  'erasures',
  'locks-outside',
  'ordered-moves-inside',
]) {
  test(`a simulated cluster keeps all its guarantees under random load and faults: ${workload}`, async (t) => {
    const { broken } = await simulate({ seed: 1, workload });
    t.deepEqual(broken, [], `npm run sim -- --workload ${workload} --seed 1`);
  });
}

for (const [workload, seed] of [
  ['hand-overs', 2],
  ['old-logs', 2],
  ['slow-pages', 2],
  ['slow-pages', 3],
] as const)
  test(`a scenario keeps its guarantees inside an application: npm run sim -- --workload ${workload} --seed ${seed}`, async (t) => {
    const { broken, faults } = await simulate({ seed, workload });
    t.deepEqual(broken, []);
    t.is(faults.inside, 1);
  });

for (const workload of ['changes-recovery', 'tables-recovery', 'jobs-recovery'])
  for (const [at, incident] of ['outage', 'move', 'limit', 'tenant', 'restore', 'promotion'].entries())
    test(`spaces keep their guarantees through the incident ${incident}: npm run sim -- --workload ${workload} --seed ${at + 1}`, async (t) => {
      const { broken, faults } = await simulate({ seed: at + 1, workload });
      t.deepEqual([broken, faults[incident]], [[], 1]);
    });

test('a simulated cluster keeps all its guarantees while its nodes encrypt, and change keys across power cuts', async (t) => {
  let cuts = 0;
  // Not every seed cuts the power in the middle of a conversion.
  for (let seed = 1; seed <= 8 && cuts === 0; seed++) {
    const { broken, faults } = await simulate({ seed, workload: 'default-moves-inside', encryption: true });
    t.deepEqual(broken, [], `npm run sim -- --workload default-moves-inside --seed ${seed} --encryption on`);
    cuts += faults['conversion-cut'] ?? 0;
  }
  t.true(cuts > 0);
});
