import { keyOf, partsOf, prefixOf } from '@memdb/client';
import test from 'ava';
import { pass, withClient } from './support/client-stage.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

test('a late claim suppresses no later one, and no schedule runs twice at once or keeps missing its runs', (t) =>
  withClient({}, async (db, { world }) => {
    /** How many of two machines run the job at each of these hours. */
    async function runsAt(name: string, hours: number[]): Promise<string> {
      const startMs = world.clock('client').wallMs();
      let runs = '';
      for (const hour of hours) {
        let count = 0;
        for (const laterMs of [0, 2000]) {
          world.jumpWallClock('client', startMs + hour * HOUR_MS + laterMs - world.clock('client').wallMs());
          count += Number(await db.claimPeriod(name, DAY_MS));
        }
        runs += count;
      }
      return runs;
    }
    t.is(await runsAt('late', [0, 24 + 7, 48, 72 + 17, 96, 119, 143]), '1111111');
    t.is(await runsAt('late twice', [0, 24 + 16, 48 + 16, 72, 95]), '11111');
    t.is(await runsAt('resumed on a border', [0, 42 - 1 / 3600, 48.1, 72]), '1111');
    t.is(await runsAt('too early', [0, 17, 19, 41, 43]), '10101');
    const wavering = Array.from({ length: 9 }, (_, day) => 42 + 24 * day + (day % 3 === 0 ? 0.1 : -0.1));
    t.regex(await runsAt('on a border', [0, ...wavering]), /^1.{3}1{6}$/);
  }));

test('a claim expires by itself, and goes with the range of its name', (t) =>
  withClient({}, async (db, cluster) => {
    for (const name of cluster.names) Object.assign(cluster.node(name).store?.changedLocks ?? {}, { add: () => {} });
    for (const name of ['brief', keyOf('user', 7, 'digest', 1), keyOf('user', 7, 'period')])
      await db.claimPeriod(name, name === 'brief' ? 1000 : DAY_MS);
    const rows = await Array.fromAsync(db.range({ prefix: prefixOf('user', 7) }));
    t.deepEqual(
      rows.map(({ key }) => partsOf(key)),
      [
        ['user', 7, 'digest', 1],
        ['user', 7, 'period'],
      ],
    );
    t.deepEqual(partsOf(keyOf('user', 'period')), ['user', 'period']);
    await db.deleteRange({ prefix: prefixOf('user', 7) });
    t.deepEqual(await Array.fromAsync(db.keys()), ['brief:period']);
    await pass(cluster, 2100);
    t.deepEqual(await Array.fromAsync(db.keys()), []);
    const election = await db.election('vote:period').campaign('17');
    t.is((await db.getVersion('vote:period')).expiresAt, undefined);
    await t.throwsAsync(db.delete('vote:period'), { code: 'wrong-type' });
    await election.release();
  }));

test('in cluster format 9 a claim has no expiry, and can be deleted', (t) =>
  withClient(
    {
      formats: new Map([
        ['n1', 9],
        ['n2', 9],
        ['n3', 9],
      ]),
    },
    async (db) => {
      t.true(await db.claimPeriod('job', DAY_MS));
      t.is((await db.getVersion('job:period')).expiresAt, undefined);
      await db.delete('job:period');
      t.true(await db.claimPeriod('job', DAY_MS));
    },
  ));

test('a claim is never evicted', (t) =>
  withClient({ nodes: 1, eviction: 'allkeys-lru', entriesMax: 50 }, async (db) => {
    await db.claimPeriod('job', DAY_MS);
    await db.cas('other', undefined, 'v', { ttlMs: DAY_MS });
    for (let at = 0; at < 600; at++) await db.set(`key${at}`, 'v');
    t.deepEqual([await db.contains('other'), await db.claimPeriod('job', DAY_MS)], [false, false]);
  }));
