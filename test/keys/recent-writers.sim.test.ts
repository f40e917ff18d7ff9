import test from 'ava';
import { RecentWriters } from '../../src/keys/recent-writers.js';
import { clientOn, withClient } from '../client/support/client-stage.js';

test("a client's pipelined writes to one key are no conflicts, but another client's write is one", (t) =>
  withClient({}, async (db, cluster) => {
    const other = await clientOn(cluster, 'other');
    const conflicts = (): number =>
      cluster.names.reduce((sum, node) => sum + (cluster.ports(node).telemetry.metric('conflicts_total') ?? 0), 0);
    const values = Array.from({ length: 20 }, (_, at) => `${at}`);
    for (const consistency of ['one', 'quorum'] as const)
      await Promise.all([...values.map((value) => db.set('k', value, { consistency })), db.delete('k')]);
    await db.setMany(values.map((value) => ['k', value]));
    t.is(conflicts(), 0);
    await other.set('k', 'unaware');
    t.is(conflicts(), 1);
  }));

test('recent writers are told apart while they take turns, and the oldest are forgotten', (t) => {
  const writers = new RecentWriters();
  const sessions = [{}, {}, {}];
  for (let counter = 0; counter < 90_000; counter++) writers.note(sessions[Math.floor(counter / 2) % 3], counter);
  const writerOf = (counter: number): number => sessions.findIndex((session) => writers.hasWritten(session, counter));
  t.deepEqual([7, 60_000, 60_001, 60_002, 89_999].map(writerOf), [-1, 0, 0, 1, 2]);
});
