import test from 'ava';
import { readinessProblem } from '../../src/node/readiness.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const FOUNDERS = ['n1', 'n2', 'n3'];

/** A cluster whose `lost` nodes have lost their disks. They keep their settings. */
function without(lost: readonly string[], options: SimClusterOptions) {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { bootstrapWaitMs: 3000, ...options });
  const pass = (ms: number): void => world.run(world.nowMs + ms);
  const isWhole = (): boolean =>
    cluster.topology?.nodes.length === options.nodes &&
    cluster.names.every((name) => !readinessProblem(cluster.node(name)));
  cluster.start();
  if (!world.runUntil(isWhole, 30_000)) throw new Error(cluster.log());
  const idOf = (name: string): string => `${cluster.node(name).topology?.clusterId ?? ''}`;
  const [id, numbers] = [idOf('n1'), lost.map((name) => cluster.node(name).number)];
  for (const name of lost) {
    cluster.crash(name);
    world.disk(name).wipe();
  }
  pass(3000);
  const promote = (name: string): void => {
    const { reconfigurer, topology } = cluster.node(name);
    const refusal = reconfigurer?.promote({ epoch: topology?.epoch ?? 0, lost: numbers, acceptsEmpty: true });
    if (refusal !== undefined) throw new Error(refusal);
    pass(3000);
  };
  const becomesOne = (): boolean =>
    world.runUntil(isWhole, world.nowMs + 30_000) && cluster.names.every((name) => idOf(name) === id);
  return { world, cluster, pass, promote, becomesOne };
}

for (const [knowing, seeds] of [
  ['name', undefined],
  ['do not name', FOUNDERS],
] as const)
  for (const isPromotedFirst of [true, false])
    test(`founders whose seeds ${knowing} the survivor join it, if emptied ${isPromotedFirst ? 'after' : 'before'} its promotion`, (t) => {
      const { cluster, pass, promote, becomesOne } = without(FOUNDERS, {
        nodes: 4,
        initialMembers: 3,
        ...(seeds && { seeds }),
      });
      if (isPromotedFirst) promote('n4');
      else {
        // Without a majority it is not admitted again, and tells no topology.
        cluster.crash('n4');
        cluster.start(['n4']);
      }
      cluster.start(FOUNDERS);
      if (!isPromotedFirst) {
        pass(6000);
        t.regex(`${cluster.node('n1').notReadyReason()}`, /waiting to join the cluster of the node at n4/);
        promote('n4');
      }
      t.true(becomesOne(), cluster.log());
    });

test('a sole founder that was removed in the ordinary way joins when it returns empty', (t) => {
  const { cluster, pass, becomesOne } = without(['n1'], { nodes: 3, initialMembers: 1, seeds: ['n1'] });
  cluster.node('n2').reconfigurer?.submit({ kind: 'remove', node: 1 }, false);
  pass(5000);
  t.is(cluster.topology?.nodes.length, 2);
  cluster.start(['n1']);
  t.true(becomesOne(), cluster.log());
});

test('a founder that has pledged while it was cut off joins after its leader, and not before', (t) => {
  const { world, cluster, pass, promote, becomesOne } = without(['n1', 'n2'], { nodes: 3 });
  promote('n3');
  for (const name of ['n1', 'n2']) world.cut(name, 'n3');
  cluster.start(['n1', 'n2']);
  pass(5000);
  world.heal('n2', 'n3');
  pass(5000);
  t.regex(
    `${cluster.node('n2').notReadyReason()}`,
    /has pledged to form a new cluster, and joins .* after n1:10000 has/,
  );
  world.heal();
  t.true(becomesOne(), cluster.log());
});

test('a pledge does not count once its founder has found a survivor that the others cannot reach', (t) => {
  const { world, cluster, pass } = without(FOUNDERS, { nodes: 4, initialMembers: 3 });
  for (const name of FOUNDERS) world.cut(name, 'n4');
  cluster.start(['n1', 'n2']);
  pass(5000);
  world.heal('n2', 'n4');
  pass(5000);
  cluster.start(['n3']);
  pass(6000);
  t.deepEqual(
    FOUNDERS.flatMap((name) => cluster.node(name).topology ?? []),
    [],
  );
});
