import test from 'ava';
import { SimRandom } from '../world/sim-random.js';
import { PROFILES } from './profiles.js';
import { askedBy } from './run-names.js';
import { MEMBERSHIPS, setupOf } from './topologies.js';

test('the name of a simulated run chooses its load, its topology and its formats', (t) => {
  const drawn = { load: undefined, topology: undefined, formats: undefined };
  t.deepEqual(askedBy(undefined), drawn);
  t.deepEqual(askedBy('process-moves'), { ...drawn, load: 'process-moves' });
  t.deepEqual(askedBy('zones'), { ...drawn, topology: { membership: 'fixed', hasZones: true } });
  t.deepEqual(askedBy('redis-format9'), { ...drawn, load: 'redis', formats: { first: 9, upgrades: false } });
  t.deepEqual(askedBy('redis-cuts-shrinking-zones-upgrade9'), {
    load: 'redis-cuts',
    topology: { membership: 'shrinking', hasZones: true },
    formats: { first: 9, upgrades: true },
  });
  t.deepEqual(askedBy('process-moves-inside'), { ...drawn, load: 'process-moves', isInside: true });
  for (const name of ['reddis', 'redis-format7', 'redis-zones-moves', 'redis-upgrade10', 'toString'])
    t.is(askedBy(name), undefined, name);
});

test('every simulated load meets every topology, unless it is about one kind of membership', (t) => {
  for (const [name, make] of Object.entries(PROFILES)) {
    const met = new Set<string>();
    for (let seed = 1; seed <= 500; seed++) {
      const random = new SimRandom(seed);
      const { membership, hasZones } = setupOf(make(random), undefined, random);
      met.add(`${membership} ${hasZones}`);
    }
    t.is(met.size, name.endsWith('moves') ? 2 : 2 * MEMBERSHIPS.length, name);
  }
});
