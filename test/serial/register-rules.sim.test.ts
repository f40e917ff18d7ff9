import type { Client } from '@memdb/client';
import test from 'ava';
import { DELETION_MS_MAX } from '../../src/model/counter-register.js';
import { clientAt, failureOf, pass, withClient } from '../client/support/client-stage.js';
import { addPlainly } from '../counters/plain-add.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';

/** A counter with 100 in an entry, and 5 in its register. */
async function mixed(db: Client, name: string) {
  await addPlainly(db.counter(name), 100n, 'all');
  await db.counter(name).add(5n, { consistency: 'all' });
}

const clientsAtEach = (cluster: SimCluster) => Promise.all(cluster.names.map((name) => clientAt(cluster, name)));

test('a counter with plain and other adds is deleted at one moment, whichever links are slow', (t) =>
  withClient({}, async (db, cluster) => {
    const clients = await clientsAtEach(cluster);
    const links = cluster.names.flatMap((from) => cluster.names.flatMap((to) => (from === to ? [] : [[from, to]])));
    for (let round = 0; round < 108; round++) {
      const name = `c${round}`;
      await mixed(db, name);
      const [from, to] = links[round % links.length];
      cluster.world.network.link(from, to).detour(round % 4 === 0 ? 3 : 25);
      const deletion = clients[Math.floor(round / 6) % 3].counter(name).delete();
      const adds = round >= 54;
      const reads: Promise<void>[] = [];
      const values = adds ? [105n, 1105n, 1000n, 0n] : [105n, 0n];
      let isGone = false;
      let added: Promise<unknown> | undefined;
      for (let tick = 0; tick < 60; tick++) {
        if (adds && tick === round % 9) added = db.counter(name).add(1000n);
        const allowed = isGone ? [0n, 1000n] : values;
        for (const client of clients)
          reads.push(
            client
              .counter(name)
              .get()
              .then((value) => {
                isGone ||= value === 0n || value === 1000n;
                t.true(allowed.includes(value), `${value} in round ${round}`);
              }),
          );
        await pass(cluster, tick < 30 ? 0.4 : 3);
      }
      await Promise.all([deletion, ...reads]);
      t.is(await db.counter(name).get(), (await added) === 1000n ? 1000n : 0n);
      t.true([undefined, 1105n, 1000n].includes((await added) as bigint));
      cluster.world.network.healLink(cluster.world.network.link(from, to));
    }
  }));

test('a deletion whose coordinator dies takes effect whole or not at all, and spares later plain adds', async (t) => {
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 40; afterMs += 2)
    await withClient({}, async (_db, cluster) => {
      const [deleter, other] = await clientsAtEach(cluster);
      await mixed(other, 'c');
      await mixed(other, 'idle');
      const deletions = ['c', 'idle'].map((name) =>
        deleter
          .counter(name)
          .delete({ timeoutMs: 500 })
          .then(
            () => 'ok',
            () => 'failed',
          ),
      );
      await pass(cluster, afterMs);
      cluster.crash('n1');
      const [outcome] = await Promise.all(deletions);
      const left = await other.counter('c').get();
      outcomes.add(`${outcome} ${left}`);
      await other.counter('c').add(7n, { consistency: 'one' });
      await pass(cluster, 20_000);
      await other.counter('c').get();
      const isIdleGone = (await other.counter('idle').get()) === 0n;
      await pass(cluster, 100);
      t.is(await other.counter('c').get(), left + 7n);
      t.is(await other.counter('c').add(1n), left + 8n);
      t.is((await Array.fromAsync(other.counters())).includes('idle'), !isIdleGone);
    });
  t.deepEqual([...outcomes].sort(), ['failed 0', 'failed 105', 'ok 0']);
});

test('a coordinator that wakes after another node has ended its deletion spares the adds since', async (t) => {
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 12; afterMs++)
    await withClient({}, async (_db, cluster) => {
      const [deleter, other] = await clientsAtEach(cluster);
      await mixed(other, 'c');
      const deletion = deleter.counter('c').delete({ timeoutMs: 60_000 });
      await pass(cluster, afterMs);
      cluster.world.pause('n1');
      await pass(cluster, 4000);
      await other.counter('c').get();
      await pass(cluster, 500);
      await addPlainly(other.counter('c'), 7n, 'quorum');
      const before = await other.counter('c').get();
      cluster.world.resume('n1');
      await deletion;
      outcomes.add(`${before} ${await other.counter('c').get()}`);
    });
  t.deepEqual([...outcomes].sort(), ['112 0', '7 7']);
});

test('a node that ends a stalled deletion just after deletions of its own spares the later plain adds', async (t) => {
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 12; afterMs++)
    await withClient({}, async (_db, cluster) => {
      const [deleter, ...others] = await clientsAtEach(cluster);
      const counter = others[0].counter('c');
      await mixed(others[0], 'c');
      const deletion = failureOf(deleter.counter('c').delete({ timeoutMs: 500 }));
      await pass(cluster, afterMs);
      cluster.crash('n1');
      await deletion;
      const left = await counter.get();
      await addPlainly(counter, 7n);
      await pass(cluster, DELETION_MS_MAX);
      // A node reuses the objects of its reads, and these deletions leave a recent time in them.
      const own = others.flatMap((db, node) => [1, 2, 3].map((at) => db.counter(`own ${node} ${at}`)));
      await Promise.all(own.map((one) => addPlainly(one, 1n).then(() => one.delete())));
      await counter.add(1n);
      await pass(cluster, 500);
      outcomes.add(`${left} ${await counter.get()}`);
    });
  t.deepEqual([...outcomes].sort(), ['0 8', '105 113']);
});
