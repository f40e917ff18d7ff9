import { databaseKeyPrefix } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { rootKeyOf } from '../../../src/model/root-keys.js';
import { acceptedCounterOf } from '../../../src/serial/collections/large-roots.js';
import type { ReplicationComponents } from '../../../src/server/replication-components.js';
import type { Store } from '../../../src/storage/store.js';
import { libraryClient } from '../../harness/simulator/actors/connections.js';
import { RedisStage } from '../../harness/simulator/world/redis-stage.js';

async function readForSeconds(t: ExecutionContext, stage: RedisStage, nodes: string[], seconds: number) {
  for (let left = 4 * seconds; left > 0; left--) {
    for (const node of nodes) t.deepEqual(await stage.call(node, ['GET', 'key']), ['$1\r\nv\r\n']);
    await stage.world.play(stage.world.nowMs + 250);
  }
}

function proposerSeenBy({ cluster }: RedisStage, node: string) {
  const store = cluster.node(node).store as Store;
  const hasAccepted = acceptedCounterOf(store, databaseKeyPrefix(16)) !== 0;
  return hasAccepted ? cluster.nameOf(store.found.head.acceptedNode) : undefined;
}

test('a database that is only read stays readable when its holder dies and another disk is known to hang', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  await stage.call('n1', ['SELECT', '16'], ['SET', 'key', 'v']);
  await stage.call('n2', ['SELECT', '16']);
  await readForSeconds(t, stage, ['n2'], 2);
  Object.assign(world.disk('n3').behaviour, { syncMsMin: 600_000, syncMsMax: 600_000 });
  await stage.call('n1', ['SELECT', '0'], ['SET', 'shows the hung disk', 'v']);
  await readForSeconds(t, stage, ['n2'], 4);
  cluster.crash('n1');
  await readForSeconds(t, stage, ['n2'], 5);
});

test('two replicas that cannot reach each other stop bidding for a database that is only read', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const readers = ['n1', 'n2'];
  const ballot = () => acceptedCounterOf(cluster.node('n3').store as Store, databaseKeyPrefix(16));
  await stage.call('n1', ['SELECT', '16'], ['SET', 'key', 'v']);
  await stage.call('n2', ['SELECT', '16']);
  await readForSeconds(t, stage, readers, 5);
  // Each has a majority with n3, which can relay nothing.
  world.cut('n1', 'n2');
  for (const name of readers) world.network.dials('n3', name).cut();
  await readForSeconds(t, stage, readers, 20);
  const before = ballot();
  await readForSeconds(t, stage, readers, 5);
  t.is(ballot(), before);
});

test('a first replica that keeps freezing soon stops taking a busy database back', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  const { sets, hashSeed } = cluster.node('n1').replication as ReplicationComponents;
  const { hash } = rootKeyOf(16, hashSeed);
  const [first, second] = [...sets.preferenceListOfHash(hash)].map((member) => cluster.nameOf(member) as string);
  const database = libraryClient(cluster, world.createPorts('library', true), {}).database(16);
  const proposerAfterSeconds = async (seconds: number) => {
    for (let left = 4 * seconds; left > 0; left--) {
      database.set('key', 'v').catch(() => {});
      await stage.call(second, ['SELECT', '16'], ['SET', 'key', 'v']);
      await world.play(world.nowMs + 250);
    }
    return proposerSeenBy(stage, second);
  };
  const proposers = [await proposerAfterSeconds(8)];
  for (let left = 3; left > 0; left--) {
    world.pause(first);
    await proposerAfterSeconds(2);
    world.resume(first);
    proposers.push(await proposerAfterSeconds(12));
  }
  t.deepEqual(proposers, [first, first, first, second]);
});

for (const [when, writeAfterMs] of Object.entries({ during: 5, after: 2500 }))
  test(`an heir that wakes from a freeze takes no database that was written ${when} its hand-over`, async (t) => {
    const stage = new RedisStage({ nodes: 3 });
    const { world, cluster } = stage;
    const { serial, hashSeed } = cluster.node('n1').replication as ReplicationComponents;
    await stage.call('n1', ['SELECT', '16'], ['SET', 'count', '0']);
    await world.play(world.nowMs + 1000);
    world.pause('n2');
    serial.spreader.handOvers.begin(rootKeyOf(16, hashSeed), cluster.node('n2').number);
    await world.play(world.nowMs + writeAfterMs);
    t.deepEqual(await stage.call('n1', ['INCR', 'count']), [':1\r\n']);
    await world.play(world.nowMs + 2500);
    const proposer = proposerSeenBy(stage, 'n3');
    world.resume('n2');
    await world.play(world.nowMs + 2000);
    t.is(proposerSeenBy(stage, 'n3'), proposer);
    t.deepEqual(await stage.call('n1', ['GET', 'count']), ['$1\r\n1\r\n']);
  });
