import test from 'ava';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { FaultPlan } from '../harness/simulator/faults/fault-plan.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** A fixed network latency, so that a reply's arrival time shows when it was sent. */
const LATENCY_MS = 0.25;
const STEADY = { latencyMsMin: LATENCY_MS, latencyMsMax: LATENCY_MS, jitterMs: 0, splitChance: 0, retainChance: 0 };
/** Requests that are always in flight. */
const PIPELINED = 8;
const ENDS_WITHIN_MS = 1000;

// test/system/fault/disk.long.test.ts shows that real processes exit. Only a simulated clock can show how soon.

for (const nodes of [1, 3]) {
  test(`a node whose sync fails exits within a second and acknowledges nothing more, in a cluster of ${nodes}`, (t) => {
    for (let seed = 1; seed <= 8; seed++) {
      const world = new SimWorld(seed);
      Object.assign(world.network.behaviour, STEADY);
      let endedMs = 0;
      const cluster = new SimCluster(world, {
        nodes,
        replicationFactor: nodes,
        isExpectedEnd: FaultPlan.isExpectedEnd,
        onEnd: () => {
          endedMs = world.nowMs;
        },
      });
      cluster.start();
      cluster.awaitReady();
      const client = new SimSession(cluster).to('n1');
      const acknowledgedMs: number[] = [];
      const write = (index: number): void => {
        client.set(`key-${index}`, 'value', LEVEL.one, ({ error }) => {
          if (error === undefined) acknowledgedMs.push(world.nowMs);
          write(index + PIPELINED);
        });
      };
      for (let index = 0; index < PIPELINED; index++) write(index);
      world.run(world.nowMs + 50 + world.random.below(50));

      world.disk('n1').behaviour.failSyncs = 1;
      t.true(world.runUntil(() => world.faults.count('sync-failed') === 1, world.nowMs + 1000));
      const failedMs = world.nowMs;
      const before = acknowledgedMs.length;
      t.true(before > 0);
      world.run(failedMs + 2 * ENDS_WITHIN_MS);
      t.false(world.isRunning('n1'), `seed ${seed}`);
      t.true(endedMs >= failedMs && endedMs - failedMs <= ENDS_WITHIN_MS, `seed ${seed}: ${endedMs - failedMs} ms`);
      const lastMs = acknowledgedMs.at(-1) ?? 0;
      t.true(
        lastMs - LATENCY_MS <= failedMs,
        `seed ${seed}: acknowledged ${lastMs - failedMs} ms after the failed sync`,
      );
      t.deepEqual([...cluster.fatal], []);
    }
  });
}
