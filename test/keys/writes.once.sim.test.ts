import test from 'ava';
import type { Request } from '../../src/requests/request.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Each node is a replica of the key, which has the value `old`. */
function stage(nodes: number) {
  const world = new SimWorld(1);
  const cluster = new SimCluster(world, { nodes, replicationFactor: nodes });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  for (const name of cluster.names) session.to(name);
  world.run(world.nowMs + 2000);
  session.set('n1', 'key', 'old', LEVEL.all);
  const wait = (ms = 20): void => world.run(world.nowMs + ms);
  /** Returns a list that gets the reply. */
  const begin = (node: string, value: string): BareReply[] => {
    const replies: BareReply[] = [];
    session.to(node).set('key', value, LEVEL.quorum, (reply) => replies.push(reply), 5000);
    wait();
    return replies;
  };
  /** Keeps the records of `n1` from a replica, while other frames pass. Returns what lets them go. */
  const holdStream = (to: string): (() => void) => {
    const stream = cluster.node('n1').replication?.streams[cluster.node(to).number] as { flush: () => void };
    const flush = stream.flush.bind(stream);
    stream.flush = () => {};
    return () => {
      stream.flush = flush;
      flush();
      wait(200);
    };
  };
  /** A later client, which has seen everything. */
  const overwrite = (node: string): unknown => {
    session.to(node).counter += 10_000;
    return session.set(node, 'key', 'y').error;
  };
  const finalValue = (): string | undefined => {
    world.heal();
    wait(1000);
    return session.quorumGet('n2', 'key', nodes).value;
  };
  return { world, cluster, session, wait, begin, holdStream, overwrite, finalValue };
}

/** Gives each write at a node these terms. */
function withTerms(cluster: SimCluster, node: string, terms: Partial<Request['terms']>): void {
  const writes = cluster.node(node).replication?.writes as { write: (request: Request, ...rest: never[]) => void };
  const write = writes.write.bind(writes);
  writes.write = (request, ...rest) => {
    Object.assign(request.terms, terms);
    write(request, ...rest);
  };
}

/** Makes each write at a node the repeat of an attempt that was sent at this Lamport counter. */
function repeatAt(cluster: SimCluster, node: string, since: number): void {
  withTerms(cluster, node, { since, bound: 2 ** 30 });
}

const outcomesOf = (replies: readonly BareReply[]): string[] => replies.map(({ error }) => error?.outcome ?? 'done');

test('a write that a replica got by read repair, and has overwritten since, gets no second stamp', (t) => {
  const { world, session, begin, holdStream, overwrite, finalValue } = stage(3);
  const release = holdStream('n3');
  world.cut('n2', 'n1', { oneWay: true });
  const x = begin('n1', 'x');
  t.is(session.get('n2', 'key').value, 'x');
  t.is(overwrite('n3'), undefined);
  release();
  t.deepEqual([outcomesOf(x), finalValue()], [['done'], 'y']);
});

for (const [door, level] of [
  ['quorum', LEVEL.quorum],
  ['serial', LEVEL.serial],
] as const)
  test(`a ${door} read does not return a write that its coordinator may still stamp again`, (t) => {
    const { world, session, wait, begin, holdStream, overwrite, finalValue } = stage(3);
    const [, release] = [holdStream('n2'), holdStream('n3')];
    const x = begin('n1', 'x');
    world.cut('n2', 'n3');
    world.cut('n1', 'n3');
    const reads: BareReply[] = [];
    // It repairs n2, so that n1 and n2 agree.
    session.to('n2').get('key', LEVEL.quorum, (reply) => reads.push(reply), 30);
    wait(level === LEVEL.serial ? 200 : 0);
    session.to('n2').get('key', level, (reply) => reads.push(reply), 200);
    wait(300);
    const wasSeen = reads.some(({ value }) => value === 'x');
    world.heal('n2', 'n3');
    world.heal('n3', 'n2');
    session.to('n3').counter += 10_000;
    t.deepEqual([wasSeen, overwrite('n3')], [false, undefined]);
    world.heal();
    release();
    t.deepEqual(outcomesOf(x), ['done']);
    t.true(['x', 'y'].includes(`${finalValue()}`));
  });

test('a write that one replica of three refuses is done at once, while the third is away', (t) => {
  const { world, session, wait, begin } = stage(3);
  for (const other of ['n1', 'n2']) world.cut('n3', other);
  world.cut('n2', 'n1', { oneWay: true });
  session.to('n2').counter += 10_000;
  session.set('n2', 'key', 'y', LEVEL.one);
  const x = begin('n1', 'x');
  world.heal('n2', 'n1');
  wait(300);
  t.deepEqual(outcomesOf(x), ['done']);
});

for (const isSerial of [false, true])
  test(`a write that three replicas of five have shown is not applied again when the others ${isSerial ? 'have promised' : 'refuse it'}`, (t) => {
    const { world, cluster, session, wait, begin, holdStream, overwrite, finalValue } = stage(5);
    const release = holdStream('n5');
    for (const other of ['n2', 'n3', 'n4']) world.cut(other, 'n5');
    for (const other of ['n3', 'n4']) world.cut(other, 'n1', { oneWay: true });
    const x = begin('n1', 'x');
    t.is(session.get('n3', 'key').value, 'x');
    t.is(overwrite('n3'), undefined);
    if (isSerial) t.is(session.setSerial('n3', 'key', 'y').error, undefined);
    for (const other of cluster.names.slice(1, 4)) {
      world.heal(other, 'n5');
      world.heal('n5', other);
    }
    wait(300);
    release();
    t.deepEqual([finalValue(), outcomesOf(x)], ['y', ['done']]);
  });

for (const isOverwritten of [true, false])
  test(`the repeat of a write that was seen${isOverwritten ? ' and overwritten' : ''} changes nothing`, (t) => {
    const { cluster, session, overwrite, finalValue } = stage(3);
    const since = session.to('n1').counter;
    session.set('n1', 'key', 'x');
    if (isOverwritten) t.is(overwrite('n3'), undefined);
    const { counter } = session.get('n3', 'key');
    repeatAt(cluster, 'n2', since);
    t.deepEqual(
      [session.set('n2', 'key', 'x').error?.code, finalValue()],
      isOverwritten ? ['operation-forgotten', 'y'] : [undefined, 'x'],
    );
    t.is(session.get('n3', 'key').counter, counter);
  });

test('a late attempt does not undo a write that is stamped above its bound', (t) => {
  const { cluster, session, overwrite, finalValue } = stage(3);
  const bound = session.to('n1').counter + 1000;
  t.is(overwrite('n1'), undefined);
  withTerms(cluster, 'n1', { bound });
  t.deepEqual([session.set('n1', 'key', 'late').error?.outcome, finalValue()], ['not-applied', 'y']);
});

test('the repeat of a deletion shuts out an earlier write, also if it finds the key deleted', (t) => {
  const { world, cluster, session, begin, finalValue } = stage(3);
  const since = session.to('n1').counter;
  session.delete('n3', 'key', LEVEL.all);
  for (const other of ['n2', 'n3']) world.cut('n1', other);
  begin('n1', 'x');
  repeatAt(cluster, 'n2', since);
  // The first attempt is lost with its connection.
  cluster.crash('n1', { powerLoss: false });
  t.is(session.delete('n2', 'key').error, undefined);
  world.heal();
  cluster.start(['n1']);
  cluster.awaitReady();
  t.is(finalValue(), undefined);
});

test('a repeat does not remove the expiry that another client has given its value', (t) => {
  const { cluster, session } = stage(3);
  const since = session.to('n1').counter;
  session.set('n1', 'key', 'x');
  session.set('n3', 'key', 'x', LEVEL.quorum, 60_000);
  repeatAt(cluster, 'n2', since);
  t.is(session.set('n2', 'key', 'x').error?.code, 'operation-forgotten');
});

test('a repeat takes the expiry of an older value for no change', (t) => {
  const { cluster, session, wait } = stage(3);
  repeatAt(cluster, 'n1', session.to('n1').counter);
  session.set('n1', 'key', 'short-lived', LEVEL.quorum, 100);
  repeatAt(cluster, 'n2', session.to('n1').counter);
  wait(200);
  t.is(session.set('n2', 'key', 'x').error, undefined);
});

test('a write gets its second stamp although another connection has written the key at one since', (t) => {
  const { world, cluster, session, wait, begin } = stage(3);
  const other = new SimSession(cluster, 'other');
  other.to('n1');
  for (const node of ['n2', 'n3']) world.cut(node, 'n1', { oneWay: true });
  session.to('n2').counter += 10_000;
  session.set('n2', 'key', 'y');
  const x = begin('n1', 'x');
  other.set('n1', 'key', 'weak', LEVEL.one);
  world.heal();
  wait(500);
  t.deepEqual(outcomesOf(x), ['done']);
});

test('the reads of a key that is written all the time are answered, and leave it plain', (t) => {
  const { world, cluster, session, wait } = stage(3);
  let isWriting = true;
  let writes = 0;
  const write = (): void => {
    if (isWriting) session.to('n1').set('key', `${writes++}`, LEVEL.quorum, write);
  };
  for (let caller = 0; caller < 16; caller++) world.at(world.nowMs + caller / 10, write);
  const reader = new SimSession(cluster, 'reader');
  wait();
  for (const node of cluster.names) {
    reader.to(node);
    const begunMs = world.nowMs;
    for (let read = 0; read < 10; read++) t.is(reader.get(node, 'key').error, undefined);
    t.true(world.nowMs - begunMs < 500, `${world.nowMs - begunMs} ms at ${node}`);
  }
  isWriting = false;
  t.is(cluster.node('n1').replication?.serial.coordinator.pending, 0);
});

/** The other replicas have the value `y`, of which `n1` hears nothing until the links are healed. */
function stageBehind() {
  const staged = stage(3);
  for (const node of ['n2', 'n3']) staged.world.cut(node, 'n1', { oneWay: true });
  staged.overwrite('n2');
  return staged;
}

test('a refused write gets no second stamp above a later write of its connection that is under way', (t) => {
  const { world, session, wait, begin, holdStream, finalValue } = stageBehind();
  const earlier = begin('n1', 'earlier');
  const releases = ['n2', 'n3'].map(holdStream);
  session.to('n1').counter += 20_000;
  const later = begin('n1', 'later');
  world.heal();
  wait(300);
  for (const release of releases) release();
  t.deepEqual([outcomesOf([...earlier, ...later]), finalValue()], [['done', 'done'], 'later']);
});

test('a write keeps its expiry when it gets a second stamp', (t) => {
  const { session, wait, finalValue } = stageBehind();
  session.to('n1').set('key', 'x', LEVEL.quorum, () => {}, 5000, 2000);
  wait();
  t.is(finalValue(), 'x');
  wait(1000);
  t.is(session.get('n3', 'key').value, undefined);
});

test('a refused write gets no second stamp above its bound', (t) => {
  const { cluster, session, begin, finalValue } = stageBehind();
  withTerms(cluster, 'n1', { bound: session.to('n1').counter + 1000 });
  const late = begin('n1', 'late');
  t.is(finalValue(), 'y');
  t.truthy(late[0].error);
});
