import test from 'ava';
import { FORMAT_HIGHEST, FORMAT_OLDEST } from '../../src/model/cluster-format.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

test('no forwarded write fails or is overtaken when its replica changes on the way', (t) => {
  for (const seed of [1, 2, 3]) {
    const world = new SimWorld(seed);
    const cluster = new SimCluster(world, { nodes: 4, initialMembers: 3, replicationFactor: 1 });
    cluster.start(['n1', 'n2', 'n3']);
    cluster.awaitReady();
    const session = new SimSession(cluster);
    const keys = Array.from({ length: 16 }, (_, index) => `key-${index}`);
    const errors = new Set<string | undefined>();
    let round = 0;
    cluster.start(['n4']);
    for (let roundsLeft = 20; roundsLeft > 0; world.run(world.nowMs + 2)) {
      round++;
      for (const key of keys)
        session.to('n2').set(key, `${round}`, LEVEL.quorum, ({ error }) => errors.add(error?.code));
      if (cluster.node('n4').notReadyReason() === undefined) roundsLeft--;
    }
    world.run(world.nowMs + 3000);
    t.deepEqual([...errors], [undefined]);
    t.deepEqual(new Set(keys.map((key) => session.get('n1', key).value)), new Set([`${round}`]));
  }
});

test('commands wait at a proposer that has yet to learn of an upgrade', async (t) => {
  const formats = new Map([['n2', FORMAT_OLDEST]]);
  const stage = new RedisStage({ nodes: 3, formats });
  const { cluster, world } = stage;
  await stage.call('n3', ['INCR', 'count']);
  const { epochs } = cluster.node('n3');
  const withheld: Uint8Array[] = [];
  Object.assign(epochs ?? {}, {
    learnDecidedEpoch: (encoded: Uint8Array) => withheld.push(Uint8Array.from(encoded)),
  });
  cluster.crash('n2', { powerLoss: false });
  formats.clear();
  cluster.start(['n2']);
  t.true(world.runUntil(() => cluster.node('n1').replication?.sets.format === FORMAT_HIGHEST, world.nowMs + 30_000));
  const replies = stage.send('n1', [
    ['SETBIT', 'count', '6', '1'],
    ['HGETDEL', 'count', 'FIELDS', '1', 'f'],
  ]);
  await world.play(world.nowMs + 100);
  Reflect.deleteProperty(epochs ?? {}, 'learnDecidedEpoch');
  for (const encoded of withheld) epochs?.learnDecidedEpoch(encoded);
  await stage.until(() => replies.length === 2);
  t.regex(replies.join(''), /^:0\r\n-WRONGTYPE/);
});
