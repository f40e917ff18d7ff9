import test from 'ava';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { OK, UNLOCK } from '../harness/simulator/checks/redis-model.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const NEW = '$3\r\nnew\r\n';
const NIL = '$-1\r\n';
const QUEUED = '+QUEUED\r\n';

/** Each begins with a read, and would write nothing in the key's first state. The last reply is that of a GET behind it. */
const CASES = [
  { name: 'DEL', commands: [['DEL', 'KEY']], replies: [':1\r\n', NIL] },
  { name: 'UNLINK of two keys', commands: [['UNLINK', 'KEY', 'other']], replies: [':1\r\n', NIL] },
  {
    name: 'a transaction that deletes',
    commands: [['MULTI'], ['DEL', 'KEY'], ['EXEC']],
    replies: [OK, QUEUED, '*1\r\n:1\r\n', NIL],
  },
  {
    name: 'a script that has never written',
    commands: [['EVAL', UNLOCK, '1', 'KEY', 'new']],
    replies: [':1\r\n', NIL],
  },
  { name: 'WATCH', commands: [['WATCH', 'KEY']], replies: [OK, NEW], before: [['SET', 'KEY', 'old']] },
  {
    name: 'a watched EXEC without a write',
    commands: [['MULTI'], ['EXEC']],
    replies: [OK, '*-1\r\n', NEW],
    before: [
      ['SET', 'KEY', 'old'],
      ['WATCH', 'KEY'],
    ],
  },
];

for (const { name, commands, replies, before = [] } of CASES)
  for (const [place, door] of Object.entries({ 'a replica': 'n1', 'a node that forwards': 'n4' }))
    test(`${name} does not overtake a delayed GET of its key at ${place}`, async (t) => {
      const stage = new RedisStage({ nodes: 4 });
      const { world, cluster } = stage;
      const { key } = keyWithReplicas(cluster, (owners) => owners.join() === 'n2,n3,n1');
      for (const node of [door, 'n2', 'n3']) await stage.call(node, ['PING']);
      const withKey = (words: string[]) => words.map((word) => (word === 'KEY' ? key : word));
      await stage.call(door, ...before.map(withKey));
      await world.play(world.nowMs + 2000);
      // While the door dials n2 again, it sends the GET to n3, which does not hear it. Later reads go to n2.
      world.reset(door, 'n2');
      await world.play(world.nowMs + 20);
      world.cut(door, 'n3');
      const first = stage.send(door, [['GET', key]]);
      await world.play(world.nowMs + 38);
      const later = stage.send(door, [...commands.map(withKey), ['GET', key]]);
      await world.play(world.nowMs + 10);
      await stage.call('n2', ['SET', key, 'new']);
      await stage.call('n3', ['GET', key]);
      world.heal();
      await stage.until(() => later.length === replies.length);
      t.deepEqual([...first, ...later], [NEW, ...replies]);
    });

test('a read of another key does not overtake a delayed WATCH', async (t) => {
  const stage = new RedisStage({ nodes: 5 });
  const { world, cluster } = stage;
  const version = keyWithReplicas(cluster, (owners) => !owners.includes('n1') && !owners.includes('n2')).key;
  const data = keyWithReplicas(cluster, ([first, second]) => first === 'n1' && second === 'n2').key;
  await stage.call('n1', ['MSET', version, 'old', data, 'old']);
  for (const name of ['n3', 'n4', 'n5']) world.cut('n1', name);
  const replies = stage.send('n1', [
    ['WATCH', version],
    ['GET', data],
  ]);
  await world.play(world.nowMs + 150);
  for (const key of [data, version]) await stage.call('n2', ['SET', key, 'new']);
  world.heal();
  await stage.until(() => replies.length === 2);
  t.deepEqual(replies, [OK, NEW]);
});

test('a watched EXEC does not overtake a delayed read of another key', async (t) => {
  const stage = new RedisStage({ nodes: 5 });
  const { world, cluster } = stage;
  const data = keyWithReplicas(cluster, (owners) => !owners.includes('n1') && !owners.includes('n2')).key;
  const version = keyWithReplicas(cluster, ([first, second]) => first === 'n1' && second === 'n2').key;
  await stage.call('n1', ['MSET', version, 'old', data, 'old']);
  for (const name of ['n3', 'n4', 'n5']) world.cut('n1', name);
  const replies = stage.send('n1', [['WATCH', version], ['GET', data], ['MULTI'], ['GET', version], ['EXEC']]);
  await world.play(world.nowMs + 150);
  for (const key of [version, data]) await stage.call('n2', ['SET', key, 'new']);
  world.heal();
  await stage.until(() => replies.length === 5);
  t.deepEqual(replies, [OK, NEW, OK, QUEUED, '*-1\r\n']);
});
