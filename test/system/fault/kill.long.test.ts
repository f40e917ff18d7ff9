import { MemDbError } from '@memdb/client';
import test from 'ava';
import { cyclesOf } from './fault-cycles.js';
import { Ledger } from './ledger.js';
import { Load } from './load.js';
import { agreement, readBack } from './read-back.js';
import { RealCluster } from './real-cluster.js';

test('every acknowledged write is found after kill -9 of one, two and all three nodes under load', async (t) => {
  const cycles = cyclesOf(9);
  const cluster = await RealCluster.start(t, { nodes: 3 });
  const client = await cluster.connect();
  const ledger = new Ledger();
  const killed = [0, 0, 0, 0];
  for (let cycle = 0; cycle < cycles; cycle++) {
    const begun = ledger.moment;
    const load = new Load(t, client, ledger);
    await load.more('acknowledged', 300 + 37 * (cycle % 7));
    const count = 1 + (cycle % 3);
    const victims = cluster.nodes.filter((_, index) => (index + cycle) % 3 < count);
    t.is(victims.length, count);
    await Promise.all(victims.map((node) => node.kill()));
    for (const { program } of victims) t.is((await program.ended).signal, 'SIGKILL');
    killed[count]++;
    // With one of three down a majority remains. With two down, writes fail at once as not applied.
    if (count === 1) await load.more('acknowledged', 20);
    if (count === 2) await load.more('not-applied', 20);
    await Promise.all(victims.map((node) => node.start()));
    await load.more('acknowledged', 100);
    await load.stop();
    t.deepEqual(load.broken, []);
    t.deepEqual(await readBack(client, ledger, begun), [], `cycle ${cycle}: ${ledger.summary()}`);
  }
  t.deepEqual(await readBack(client, ledger), []);
  t.is(await agreement(client, ledger.keysSince(0)), undefined);
  t.log(`${cycles} cycles (one node ${killed[1]}, two ${killed[2]}, three ${killed[3]}): ${ledger.summary()}`);
});

test('killing, stopping and restarting nodes does not change which nodes replicate each partition', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 4 });
  const client = await cluster.connect();
  const keys = Array.from({ length: 40 }, (_, number) => `key ${number}`);
  for (const key of keys) await client.set(key, 'v', { consistency: 'all' });
  /** The replicas of each key, whether they are up or not. */
  const owners = async (): Promise<string[]> => {
    const results = await Promise.all(keys.map((key) => client.quorumGet(key)));
    const all = await Promise.all(keys.map((key) => client.quorumGet(key, { replies: 'all' }).catch(() => undefined)));
    return results.map((result, index) => {
      const responses = [...result.responses, ...(all[index]?.responses ?? [])];
      return [...new Set(responses.map(({ node }) => node))].sort().join();
    });
  };
  const before = await owners();
  t.true(new Set(before).size > 1, 'not every key is everywhere');
  t.true(before.every((nodes) => nodes.split(',').length === 3));
  const [killed, stopped] = [cluster.node(0), cluster.node(1)];
  await killed.kill();
  for (const [index, nodes] of (await owners()).entries()) {
    t.true(
      nodes.split(',').every((node) => before[index]?.split(',').includes(node)),
      `${before[index]} became ${nodes}`,
    );
  }
  await killed.start();
  stopped.program.signal('SIGSTOP');
  // That node may coordinate this write, whose outcome is then unknown until the node resumes.
  await client.set('key 0', 'w').catch((error: unknown) => {
    if (!(error instanceof MemDbError) || error.outcome !== 'unknown') throw error;
  });
  stopped.program.signal('SIGCONT');
  t.is(await agreement(client, keys), undefined);
  t.deepEqual(await owners(), before);
});
