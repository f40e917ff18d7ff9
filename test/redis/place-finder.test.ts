import test from 'ava';
import { Entry } from '../../src/collections/entry.js';
import { OneKey } from '../../src/collections/one-key.js';
import { NO_PAGES, PageReader } from '../../src/collections/page-reader.js';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import type { Command } from '../../src/redis/commands/core/command.js';
import { KeySpace } from '../../src/redis/commands/core/key-space.js';
import { findCommand } from '../../src/redis/commands/table.js';
import { SimRandom } from '../harness/simulator/world/sim-random.js';
import { localCommands } from './support/local-commands.js';

/** Returns a function that runs a command on one key, and gives its reply and its fuel. */
function newKey(): (name: string, words: string) => [reply: unknown[], fuel: number] {
  const pages = new PageReader(NO_PAGES);
  const facts = { database: 0, format: FORMAT_HIGHEST, nowMs: 1, valueBytesMax: 1000, isReadOnly: false };
  const space = new KeySpace(new OneKey(pages, Entry.absent()), facts, localCommands(), true);
  return (name, words) => {
    pages.work.spent = 0;
    return [space.call(findCommand(name) as Command, ['k', ...words.split(' ')]) as unknown[], pages.work.spent];
  };
}

test('a search with COUNT gives the first places of the whole sorted search, also at the edges of the map', (t) => {
  const [random, run] = [new SimRandom(Number(process.env.TEST_SEED ?? 1)), newKey()];
  const near = (edge: number): number =>
    random.pick([-1, 1]) * (edge - random.below(20) * random.pick([0, 1e-5, 0.01, 4]));
  const spot = (): string => `${near(180)} ${near(85.05112878)}`;
  for (let place = 0; place < 1500; place++) run('geoadd', `${spot()} p${place}`);
  for (let round = 0; round < 200; round++) {
    const [size, count] = [3 ** random.below(11), 1 + random.below(40)];
    const shapes = [
      `FROMLONLAT ${spot()} BYRADIUS ${size} km`,
      `FROMLONLAT ${spot()} BYBOX ${size} ${3 ** random.below(11)} mi`,
      `BYPOLYGON 3 ${spot()} ${spot()} ${spot()}`,
    ];
    const search = `${random.pick(shapes)} ${random.pick(['ASC', 'DESC'])}`;
    t.deepEqual(run('geosearch', `${search} COUNT ${count}`)[0], run('geosearch', search)[0].slice(0, count), search);
  }
});

test('a search for the ten nearest of many places looks at few', (t) => {
  const run = newKey();
  for (let place = 0; place < 10_000; place++)
    run('geoadd', `${10 + (place % 100) / 1000} ${50 + place / 100_000} p${place}`);
  const search = 'FROMLONLAT 10.05 50.05 BYRADIUS 20 km ASC';
  const [few, all] = [run('geosearch', `${search} COUNT 10`)[1], run('geosearch', search)[1]];
  t.true(few < all / 20, `${few} of ${all}`);
});
