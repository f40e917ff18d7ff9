import test from 'ava';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';

test('a command runs once if the successor of its proposer has adopted it', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { world, cluster } = stage;
  for (const name of cluster.names) await stage.call(name, ['SELECT', '16']);
  await stage.call('n1', ['SET', 'count', '0']);
  await world.play(world.nowMs + 100);
  const { store } = cluster.node('n2');
  const lastLsn = store?.lastLsn;
  const replies = stage.send('n1', [['INCR', 'count']]);
  await stage.until(() => store?.lastLsn !== lastLsn);
  world.pause('n1');
  for (const other of ['n2', 'n3']) world.reset('n1', other);
  t.deepEqual(await stage.call('n2', ['INCRBY', 'count', '10']), [':11\r\n']);
  world.resume('n1');
  await stage.until(() => replies.length === 1);
  t.deepEqual([...replies, ...(await stage.call('n2', ['GET', 'count']))], [':1\r\n', '$2\r\n11\r\n']);
});

test('a successor bids again if a late promise to the former holder refuses its first proposal', (t) => {
  const stage = new SerialStage(1);
  const [successor, holder, third] = stage.replicas;
  const numberOf = (name: string) => stage.cluster.node(name).number;
  stage.swap(holder, undefined, '0');
  stage.swap(holder, '0', '1');
  stage.wait(10_000);
  let latePromises = 0;
  for (const name of [holder, third]) {
    const { acceptor } = stage.replication(name).serial;
    acceptor.prepare = (namespace, hash, key, ballot, answer) => {
      Reflect.deleteProperty(acceptor, 'prepare');
      acceptor.prepare(namespace, hash, key, ballot, answer);
      const late = { ...ballot, counter: ballot.counter + 100, node: numberOf(holder) };
      acceptor.prepare(namespace, hash, key, late, () => latePromises++);
    };
  }
  stage.swap(successor, '1', '2');
  t.is(latePromises, 2);
  t.is(stage.stateAt(third).accepted.node, numberOf(successor));
});
