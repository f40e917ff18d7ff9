import test from 'ava';
import { SERIAL_RETRY_WINDOW_MS } from '../../src/serial/id-retention.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';

const NODES = ['n1', 'n2', 'n3'];

test('when clients at all nodes begin to write a new collection at once, one proposer soon has it to itself', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world, cluster } = stage;
  const connections: string[] = [];
  for (let at = 0; at < 12; at++) {
    connections.push(stage.connect(NODES[at % 3]));
    await stage.call(connections[at], ['PING']);
  }
  const answered = () => NODES.map((node) => cluster.ports(node).telemetry.metric('serial_operations_total'));
  const replies = connections.map((): (string | undefined)[] => [':1\r\n']);
  let member = 0;
  const write = async (key: string, ms: number) => {
    const endMs = world.nowMs + ms;
    await stage.until(() => {
      for (const [at, connection] of connections.entries()) {
        if (replies[at].length === 0) continue;
        if (replies[at][0] !== ':1\r\n') t.fail(replies[at][0]);
        replies[at] = stage.send(connection, [['SADD', key, `${member++}`.padEnd(100)]]);
      }
      return world.nowMs >= endMs;
    });
  };
  const proposers: number[] = [];
  for (let key = 0; key < 20; key++) {
    await stage.until(() => replies.every(({ length }) => length !== 0));
    await write(`set:${key}`, 100);
    const before = answered();
    await write(`set:${key}`, 30);
    proposers.push(answered().filter((count, at) => count !== before[at]).length);
  }
  t.deepEqual(proposers, new Array(20).fill(1));
});

test('a node learns that its opening was lost, although the key has got busy meanwhile', async (t) => {
  const stage = new RedisStage({ nodes: 3, hasUsualFuel: true });
  const { world } = stage;
  const increments = (count: number) => Array.from({ length: count }, () => ['INCR', 'count']);
  for (const node of NODES) await stage.call(node, ['INCR', node]);
  await world.play(world.nowMs + SERIAL_RETRY_WINDOW_MS + 1000);
  const links = ['n2', 'n3'].map((node) => world.network.link('n1', node));
  for (const link of links) link.cut();
  const lost = stage.send('n1', increments(1));
  await world.play(world.nowMs + 5);
  await stage.call('n2', ...increments(1));
  await stage.call('n3', ...increments(200));
  // A round with few operations keeps few ids.
  await stage.call('n2', ...increments(1));
  for (const link of links) world.network.healLink(link);
  await stage.until(() => lost.length === 1);
  t.deepEqual(lost, [':203\r\n']);
});
