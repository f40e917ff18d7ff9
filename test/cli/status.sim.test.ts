import test from 'ava';
import { running } from './simulated-cli.js';

test('if only its own look-ups fail, status calls no cluster unavailable, and suggests no promotion', async (t) => {
  const { world, cluster, memdb, unknownNames } = running({ nodes: 3 }, false);
  for (const name of ['n2', 'n3']) {
    unknownNames.add(name);
    world.network.dials('operator', name).cut();
  }
  const { code, text } = await memdb('status', '--check');
  t.is(code, 1);
  t.regex(text, /^health +unknown: /);
  t.regex(text, /node 2 \(n2:10000\), node 3 \(n3:10000\) cannot be asked: other nodes reach them, but .* resolve/);
  t.notRegex(text, /unavailable|promote|no quorum/);
  t.like(JSON.parse((await memdb('status', '--json')).text), { health: 'unknown', advice: [], unresolved: [2, 3] });

  // The name of a pod that is gone does not resolve either.
  cluster.shutDown('n2');
  t.regex((await memdb('status')).text, /^health +degraded: .* all have a quorum/);
  cluster.shutDown('n3');
  t.regex((await memdb('status')).text, /^health +unavailable.*memdb promote/s);
});

test('after a lost volume, status names memdb replace, unless the majority is gone too', async (t) => {
  const { world, cluster, memdb, lostKeys } = running({ nodes: 3 });
  const loseVolume = (name: string): void => {
    cluster.shutDown(name);
    cluster.wipe(name);
    cluster.start([name]);
    world.run(world.nowMs + 10_000);
  };
  loseVolume('n3');
  const { advice } = JSON.parse((await memdb('status', '--json')).text);
  t.is(advice.length, 1);
  t.regex(advice[0], /^At the address of node 3 \(memdb-2\..* runs a node without its data.*: memdb replace 3$/);
  t.is((await memdb('replace', '3', '--yes')).code, 0);
  cluster.awaitReady();
  t.deepEqual(JSON.parse((await memdb('status', '--json')).text).advice, []);
  t.deepEqual(lostKeys(), []);

  for (const name of ['n2', 'n3']) loseVolume(name);
  const { text } = await memdb('status');
  t.regex(text, /runs a node without its data.*memdb promote/s);
  t.notRegex(text, /memdb replace|scaled down/);
});
