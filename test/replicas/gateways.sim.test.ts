import { copysetsOf, type WireNode, type WireTopology } from '@memdb/protocol';
import test from 'ava';
import { rankGateways } from '../../src/replicas/gateways.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';

/** The gateways of nodes 1, 2, …, which are on these servers. Each three nodes are a copyset, and the rest has no data. */
function gatewaysOf(servers: string): number[][] {
  const nodes = [...servers].map((server, at) => ({ number: at + 1, uuid: server.repeat(36) }) as WireNode);
  const owners = Uint16Array.from({ length: nodes.length - (nodes.length % 3) }, (_, at) => at + 1);
  return nodes.map(({ number }) =>
    [...rankGateways({ nodes, owners, replicas: 3 }, number)].flatMap(([member, rank]) => (rank === 0 ? member : [])),
  );
}

test('a gateway is on the same server, or else each member is that of equally many nodes', (t) => {
  t.deepEqual(gatewaysOf('abccab'), [[5], [6], [4], [3], [1], [2]]);
  for (const servers of ['abcdefghijkl', 'abcdefghijklm', 'abcdefghijklmn']) {
    const chosen = gatewaysOf(servers).flat();
    for (let member = 1; member <= 12; member++) t.is(chosen.filter((one) => one === member).length, 3);
  }
});

/** Two copysets, and keys of the one that `n1` is not in. */
function twoCopysets() {
  const stage = new RedisStage({ nodes: 6 });
  // Until all health reports have arrived, a node may seem cut off.
  stage.world.run(stage.world.nowMs + 500);
  const { cluster } = stage;
  const { number, replication } = cluster.node('n1');
  const keys = Array.from({ length: 60 }, (_, at) => `key-${at}`).filter(
    (key) => replication?.sets.ofHash(hashOf(cluster, key)).coordinates === false,
  );
  const others = copysetsOf(cluster.topology as WireTopology).find((members) => !members.includes(number)) ?? [];
  /** Returns the links over which the commands were forwarded. */
  const hopsOf = async (node: string, name: string, ...rest: string[]): Promise<string[]> => {
    const replies = stage.send(
      node,
      keys.map((key) => [name, key, ...rest]),
    );
    const hops = new Set<string>();
    await stage.until(() => {
      for (const from of cluster.names)
        for (const to of others)
          if (cluster.node(from).replication?.forwarder.requests.to(to).length)
            hops.add(`${from} ${cluster.nameOf(to)}`);
      return replies.length === keys.length;
    });
    return [...hops].sort();
  };
  return { stage, keys, hopsOf, others: others.map((member) => cluster.nameOf(member) ?? '').sort() };
}

test('plain commands go to one member of another copyset, and keep their order when that changes', async (t) => {
  const { stage, keys, hopsOf } = twoCopysets();
  const hops = await hopsOf('n1', 'SET', '0');
  t.is(hops.length, 1);
  t.deepEqual(await hopsOf('n1', 'GET'), hops);
  const [[key, other], [, gateway]] = [keys, hops[0].split(' ')];
  stage.world.cut('n1', gateway);
  const first = stage.send('n1', [['SET', key, '1']]);
  t.deepEqual(await stage.call(stage.connect('n1'), ['GET', other], ['SET', other, '1']), ['$1\r\n0\r\n', '+OK\r\n']);
  const second = stage.send('n1', [['SET', key, '2']]);
  await stage.world.play(stage.world.nowMs + 50);
  stage.world.heal();
  t.deepEqual([await stage.call('n1', ['GET', key]), first, second].flat(), ['$1\r\n2\r\n', '+OK\r\n', '+OK\r\n']);
  // Their repeats have made those two keys serial.
  keys.splice(0, 2);
  t.deepEqual(await hopsOf('n1', 'SET', '3'), hops);
});

test('writes of serial keys go straight to their proposers, which stay the same', async (t) => {
  const { stage, hopsOf, others } = twoCopysets();
  const { cluster } = stage;
  const straight = (from: string): string[] => others.map((to) => `${from} ${to}`);
  t.deepEqual(await hopsOf('n1', 'INCR'), straight('n1'));
  t.deepEqual(await hopsOf('n1', 'SET', '5'), straight('n1'));
  // This node finds out from the replies that the keys are serial.
  const [stranger] = cluster.names.filter((name) => name !== 'n1' && !others.includes(name));
  await hopsOf(stranger, 'SET', '6');
  t.deepEqual(await hopsOf(stranger, 'SET', '7'), straight(stranger));
  for (const name of others)
    t.falsy(cluster.ports(name).telemetry.metric('proposer_moves_total', { reason: 'first-replica' }));
});
