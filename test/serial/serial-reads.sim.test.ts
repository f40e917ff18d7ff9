import { FRAME_HEADER_BYTES, Namespace } from '@memdb/protocol';
import test from 'ava';
import { pass, withClient } from '../client/support/client-stage.js';
import { LEVEL } from '../harness/simulator/actors/bare-client.js';
import { keyWithReplicas } from '../harness/simulator/checks/hashed-key.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { metricSum } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';

const SERIAL = { consistency: 'serial' } as const;

test('reads of a collection or a serial string ask no acceptor for its state, also while a replica is dead', async (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster, world } = stage;
  const session = new SimSession(cluster);
  const [hash, text] = ['hash', 'text'].map((name) => keyWithReplicas(cluster, ([first]) => first === 'n1', name).key);
  const phases = (): number | undefined => cluster.ports('n1').telemetry.metric('serial_rounds_total');
  for (const value of ['old', 'new']) {
    await stage.call('n1', ['HSET', hash, 'field', value]);
    session.setSerial('n1', text, value);
  }
  for (const dead of [undefined, 'n2']) {
    if (dead !== undefined) cluster.crash(dead);
    world.run(world.nowMs + 100);
    const before = phases();
    t.regex(`${await stage.call('n1', ['HGET', hash, 'field'])}`, /new/);
    t.is(session.get('n1', text, LEVEL.serial).value, 'new');
    t.is(phases(), before);
  }
});

test('the keys that one turn reads are confirmed in one request, and each for itself', (t) =>
  withClient({}, async (db, cluster) => {
    const keys = Array.from(
      { length: 20 },
      (_, at) => keyWithReplicas(cluster, ([first]) => first === 'n1', `k${at}:`).key,
    );
    const readAll = () => Promise.all(keys.map((key) => db.get(key, SERIAL)));
    for (const value of ['first', 'old']) await Promise.all(keys.map((key) => db.set(key, value, SERIAL)));
    await pass(cluster, 100);
    const answers: number[][] = [];
    const { batchReads } = cluster.node('n1').replication ?? t.fail();
    const onReply = batchReads.onReply.bind(batchReads);
    batchReads.onReply = (link, bytes, view, start, end) => {
      // As from a replica that has accepted another ballot for the first key.
      bytes[start + FRAME_HEADER_BYTES] = 0;
      answers.push([...bytes.subarray(start + FRAME_HEADER_BYTES, end)]);
      onReply(link, bytes, view, start, end);
    };
    const before = metricSum(cluster, 'serial_rounds_total');
    t.deepEqual(await readAll(), Array(20).fill('old'));
    t.deepEqual(answers, [[0, ...Array(19).fill(1)], [0]], 'its driver tries once more');
    t.is(metricSum(cluster, 'serial_rounds_total') - before, 1, 'only that key asks the acceptors for their states');
  }));

test('a confirmation does not count for an undecided record that has replaced the confirmed one', (t) => {
  const stage = new RedisStage({ nodes: 3 });
  const { cluster, world } = stage;
  const session = new SimSession(cluster);
  const hashed = keyWithReplicas(cluster, ([first]) => first === 'n1');
  const { key, hash, bytes, view } = hashed;
  for (const value of ['first', 'decided']) session.setSerial('n1', key, value);
  world.run(world.nowMs + 100);
  const { replication, store } = cluster.node('n1');
  const { batchReads: reads, serial } = replication ?? t.fail();
  const state = store?.serial.read(Namespace.key, hash, view, 0, bytes.length) ?? t.fail();
  const rival = { counter: state.promised.counter + 10, node: 2, generation: 1 };
  // The driver reads only after the confirmation.
  serial.coordinator.held.take = () => false;
  const confirm = reads.confirm.bind(reads);
  reads.confirm = (...request) => {
    confirm(...request);
    reads.confirm = confirm;
    const proposal = { ...state, accepted: rival, promised: rival, value: Buffer.from('undecided') };
    serial.acceptor.accept(Namespace.key, hash, bytes, proposal, () => {});
  };
  const before = metricSum(cluster, 'serial_rounds_total');
  const { value } = session.get('n1', key, LEVEL.serial);
  t.true(cluster.names.filter((name) => stage.valueAt(name, hashed) === value).length >= 2, value);
  t.true(metricSum(cluster, 'serial_rounds_total') > before);
});

test('a condition does not fail because the proposer has missed the write of the key', (t) =>
  withClient({}, async (db, cluster) => {
    const { key, hash, view, bytes } = keyWithReplicas(cluster, ([first]) => first === 'n1');
    cluster.world.cut('n2', 'n1');
    t.is(new SimSession(cluster, 'writer').set('n2', key, 'old').error, undefined);
    t.false(cluster.node('n1').store?.lookup(hash, view, 0, bytes.length));
    // The proposer's own answer is late, so the two replicas that agree on the value form the majority.
    const { acceptor } = cluster.node('n1').replication?.serial ?? t.fail();
    let reads = 0;
    acceptor.read = () => {
      reads++;
      cluster.world.heal();
    };
    t.true((await db.compareAndSet(key, { expected: 'old', next: 'new' })).applied);
    t.is(reads, 1);
  }));
