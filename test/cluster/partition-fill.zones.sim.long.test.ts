import test from 'ava';
import { ZonesStage } from '../harness/simulator/world/zones-stage.js';

for (const database of [0, 16])
  test.serial(`a joining node copies database ${database} from its own zone`, async (t) => {
    const stage = new ZonesStage(40, { nodes: 4, initialMembers: 3, awaits: true }, 1, ['n1', 'n2', 'n3']);
    const { cluster } = stage;
    const db = (await stage.client('b')).database(database);
    for (let at = 0; at < 40; at++) await stage.settle(db.set(`key${at}`, `${at}`.repeat(30_000)));
    await stage.pass(500);
    cluster.start(['n4']);
    cluster.node('n1').reconfigurer?.submit({ kind: 'leave', node: 1 }, false);
    while (!cluster.departed.has('n1')) await stage.pass(200);
    const { telemetry } = cluster.ports('n4');
    const far = ['b', 'c'].reduce(
      (sum, from) => sum + (telemetry.metric('cross_zone_bytes_total', { from, to: 'a' }) ?? 0),
      0,
    );
    t.true(far < (telemetry.metric('transfer_bytes_total') ?? 0) / 4, `${far} bytes came from other zones`);
  });
