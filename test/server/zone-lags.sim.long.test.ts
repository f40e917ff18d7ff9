import test from 'ava';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

test('a database that a replica still fetches counts as lag, and is named after its sources are gone', async (t) => {
  const stage = new ZonesStage(2, { nodes: 3, awaits: true });
  const { cluster, world } = stage;
  const db = (await stage.client('a')).database(16);
  cluster.crash('n3');
  for (let at = 0; at < 40; at++) await stage.settle(db.set(`key${at}`, `${at}`.repeat(30_000)));
  // The pages of a dead proposer are in no stream.
  cluster.crash('n1');
  world.network.link('n2', 'n3').clog(200);
  cluster.start(['n3']);
  const report = () => cluster.node('n3').replication?.lags.report();
  await stage.pass(6000);
  t.true((report()?.zones.find(({ zone }) => zone === 'c')?.seconds ?? 0) > 1);
  cluster.crash('n2');
  await stage.pass(8000);
  t.deepEqual(report()?.databases, [16]);
});
