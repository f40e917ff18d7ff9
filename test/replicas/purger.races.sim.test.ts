import test from 'ava';
import { clientAt, pass, withClient } from '../client/support/client-stage.js';
import { addPlainly } from '../counters/plain-add.js';
import { SerialStage } from '../harness/simulator/world/serial-stage.js';
import { storeOf } from '../harness/simulator/world/sim-anti-entropy.js';

test('a deletion that all replicas hold is not purged while its proposer awaits their votes', (t) => {
  const stage = new SerialStage(1);
  const [proposer] = stage.replicas;
  stage.swap(proposer, undefined, 'one');
  const streams = stage.replication(proposer).streams.filter((stream) => stream !== undefined);
  const votes: (() => void)[] = [];
  for (const stream of streams)
    stream.onAcknowledged = (view, start, end) => {
      const copy = structuredClone(view);
      votes.push(() => stream.onAcknowledged(copy, start, end));
    };
  const deletion = stage.cas(proposer, 'one', undefined);
  stage.purgeFor(200);
  t.is(deletion.reply, undefined);
  for (const stream of streams) Reflect.deleteProperty(stream, 'onAcknowledged');
  for (const vote of votes) vote();
  t.like(stage.replyTo(deletion), { cas: { applied: true } });
  t.true(stage.purgeFor(1000));
});

test('an add at a replica that has missed the purge of its deleted counter brings no old add back', (t) =>
  withClient({ partitions: 1 }, async (db, cluster) => {
    const { world } = cluster;
    const order = cluster.node('n1').replication?.sets.choreOrder(0) ?? t.fail();
    const [purger, adder, third] = Array.from(order, (member) => cluster.nameOf(member) as string);
    const counter = (await clientAt(cluster, adder)).counter('c');
    await addPlainly(counter, 100n, 'all');
    await counter.delete();
    const deleted = cluster.node(adder).lamport?.current ?? t.fail();
    const isPurgedAt = (name: string) => storeOf(cluster, name).partitionVersions.watermarkOf(0).counter > deleted;
    world.network.link(purger, adder).detour(20);
    while (!isPurgedAt(third)) await pass(cluster, 1);
    for (const other of [purger, third]) world.cut(adder, other);
    await counter.add(1n, { consistency: 'one' });
    t.false(isPurgedAt(adder));
    await pass(cluster, 20);
    const { lastLsn } = storeOf(cluster, third);
    world.heal(adder, third);
    // Anti-entropy would soon bring the removal too.
    while (storeOf(cluster, third).lastLsn === lastLsn) await pass(cluster, 0.1);
    cluster.crash(adder);
    t.is(await db.counter('c').get(), 1n);
  }));
