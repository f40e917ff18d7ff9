import test from 'ava';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const MEMBERS = ['n1', 'n2', 'n3', 'n4', 'n5'];

// One survivor forwards the request twice a second, so one of these promotions crosses it on its way.
for (let afterMs = 2500; afterMs < 3000; afterMs += 50)
  test(`survivors do not admit a node that asked to join and was lost ${afterMs} ms before their promotion`, (t) => {
    const world = new SimWorld(1);
    const cluster = new SimCluster(world, { nodes: 6, initialMembers: 5, seeds: ['n2', 'n1', 'n3', 'n4', 'n5'] });
    cluster.start(MEMBERS);
    cluster.awaitReady(MEMBERS);
    world.run(world.nowMs + 1500);
    const numberOf = (name: string) => cluster.node(name).number;
    const [driver, asked, ...lost] = [...MEMBERS].sort((one, other) => numberOf(one) - numberOf(other));
    const lostNumbers = lost.map(numberOf);
    for (const name of MEMBERS) if (name !== asked) world.cut('n6', name);
    for (const link of [world.network.link(driver, asked), world.network.link(asked, driver)]) link.detour(35);
    for (const name of lost) cluster.crash(name);
    cluster.start(['n6']);
    t.true(world.runUntil(() => cluster.node(asked).reconfigurer?.waiting.length === 1, world.nowMs + 20_000));
    cluster.crash('n6');
    world.run(world.nowMs + afterMs);
    const node = cluster.node(driver);
    const request = { epoch: node.topology?.epoch ?? 0, lost: lostNumbers, acceptsEmpty: true };
    t.is(node.reconfigurer?.promote(request), undefined);
    world.run(world.nowMs + 6000);
    t.deepEqual(
      node.topology?.nodes.map(({ host }) => host),
      [driver, asked],
    );
  });
