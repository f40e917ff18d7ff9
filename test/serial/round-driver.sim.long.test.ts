import { type Client, createClient, type MemDbError } from '@memdb/client';
import {
  clientOperationId,
  keyHash,
  Namespace,
  Opcode,
  type OperationId,
  Resolution,
  type SerialRequest,
  type SerialState,
} from '@memdb/protocol';
import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { operationOf } from '../harness/support/serial-rounds.js';
import { viewOf } from '../harness/support/storage-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

class Serial {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  #sequence = 0;

  constructor(seed: number, options: Partial<SimClusterOptions> = {}) {
    this.world = new SimWorld(seed);
    this.cluster = new SimCluster(this.world, { nodes: 3, ...options });
    this.cluster.start();
    this.cluster.awaitReady();
    this.session = new SimSession(this.cluster);
  }

  id(): OperationId {
    const { counter } = this.session.to('n1');
    this.#sequence = Math.max(this.#sequence, counter) + 1;
    return clientOperationId(this.#sequence, 1, 2);
  }

  cas(expected: string | undefined, next: string | undefined): SerialRequest {
    const bytes = (text: string | undefined): Uint8Array | undefined =>
      text === undefined ? undefined : Buffer.from(text);
    return {
      namespace: Namespace.key,
      key: KEY,
      ttlMs: 0,
      id: this.id(),
      isRepeated: false,
      expected: bytes(expected),
      value: bytes(next),
    };
  }

  /** Sends one request and waits for its answer. */
  ask(node: string, opcode: number, request: SerialRequest): BareReply {
    const client = this.session.to(node);
    client.counter = Math.max(client.counter, request.id?.sequence ?? 0);
    let answer: BareReply | undefined;
    client.serial(opcode, request, (reply) => {
      answer = reply;
    });
    this.world.runUntil(() => answer !== undefined, this.world.nowMs + 10_000);
    if (answer === undefined) throw new Error('no answer');
    return answer;
  }

  rounds(): number {
    return this.cluster.names.reduce(
      (sum, name) => sum + (this.cluster.ports(name).telemetry.metric('serial_rounds_total') ?? 0),
      0,
    );
  }

  get hash(): number {
    const seed = this.cluster.node('n1').replication?.hashSeed ?? 0;
    return keyHash(KEY, viewOf(KEY), 0, KEY.length, seed);
  }
}

const KEY = new Uint8Array(Buffer.from('k'));

test('compare-and-set applies once, reports whether it matched, and sees earlier quorum writes', (t) => {
  const serial = new Serial(1);
  serial.session.set('n1', 'k', 'plain');
  t.like(serial.ask('n2', Opcode.cas, serial.cas(undefined, 'x')).cas, { applied: false });
  t.true(serial.ask('n3', Opcode.cas, serial.cas('plain', 'mine')).cas?.applied);
  for (const node of serial.cluster.names) {
    t.is(serial.session.get(node, 'k', LEVEL.serial).value, 'mine');
    t.is(serial.session.get(node, 'k').value, 'mine', 'a quorum read of a serial key goes on as a serial one');
    t.is(serial.session.quorumGet(node, 'k').value, 'mine');
  }
});

test('a compare-and-set whose two values together exceed the limit is refused with that reason', (t) => {
  const serial = new Serial(15, { valueBytesMax: 100_000 });
  const [one, other] = ['1', '2'].map((digit) => digit.repeat(60_000));
  t.true(serial.ask('n1', Opcode.cas, serial.cas(undefined, one)).cas?.applied);
  const { error } = serial.ask('n1', Opcode.cas, serial.cas(one, other));
  t.like(error, { code: 'value-too-large', outcome: 'not-applied' });
  t.regex(
    error?.message ?? '',
    /the request has 120\d{3} bytes, and .* both values of a cas together, may have 100000/,
  );
  t.true(serial.ask('n1', Opcode.cas, serial.cas(one, undefined)).cas?.applied);
});

test('quorumGet of a serial key lists the replicas that hold the decided state', (t) => {
  const serial = new Serial(7);
  serial.ask('n1', Opcode.cas, serial.cas(undefined, 'x'));
  for (const node of serial.cluster.names) {
    const responses = serial.session.quorumGet(node, 'k').quorum?.responses ?? [];
    t.true(responses.length >= 2);
    for (const response of responses) t.is(response.kind, 'same');
  }
});

test('a batch request at consistency serial runs a separate Paxos operation for each key', async (t) => {
  const { world, cluster, session } = new Serial(8);
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('batches'), seeds, key: TEST_KEYS.client, timeoutMs: 3000 });
  const settle = <Result>(promise: Promise<Result>): Promise<Result> => world.settle(promise, world.nowMs + 60_000);
  await settle(db.ready());
  const keys = Array.from({ length: 20 }, (_, index) => `k-${index}`);
  const entries = keys.map((key): [string, string] => [key, `value of ${key}`]);
  const set = await settle(db.setMany(entries, { consistency: 'serial' }));
  t.deepEqual(
    set.map(({ error }) => error),
    keys.map(() => undefined),
  );
  const read = await settle(db.getMany([...keys, 'never'], { consistency: 'serial' }));
  t.deepEqual(
    read.map(({ value, error }) => value ?? error),
    [...entries.map(([, value]) => value), undefined],
  );
  // They are serial keys from then on, at every node.
  t.is(await settle(db.cas('k-0', 'value of k-0', 'next')), true);
  for (const node of cluster.names) t.is(session.get(node, 'k-0').value, 'next');
  const serials = cluster.names.map((name) => cluster.node(name).store?.serial.keys);
  t.true(
    serials.every((count) => count === keys.length),
    `${serials}`,
  );
  await settle(db.close());
});

test('a retry at any node is deduplicated, and an operation cancelled by resolve never takes effect', (t) => {
  const serial = new Serial(2);
  const once = serial.cas(undefined, 'a');
  t.true(serial.ask('n1', Opcode.cas, once).cas?.applied);
  t.true(serial.ask('n2', Opcode.cas, serial.cas('a', 'b')).cas?.applied);
  for (const node of serial.cluster.names)
    t.true(serial.ask(node, Opcode.cas, { ...once, isRepeated: true }).cas?.applied);
  t.is(serial.session.get('n1', 'k').value, 'b');

  const late = serial.cas('b', 'c');
  const resolveRequest = { ...late, expected: undefined, value: undefined };
  t.is(serial.ask('n3', Opcode.resolve, resolveRequest).resolved?.resolution, Resolution.notApplied);
  t.like(serial.ask('n1', Opcode.cas, late).error, { outcome: 'not-applied' });
  t.is(serial.session.get('n2', 'k').value, 'b');
  t.is(
    serial.ask('n2', Opcode.resolve, { ...once, expected: undefined, value: undefined }).resolved?.resolution,
    Resolution.applied,
  );
});

test("a client can query the outcome of another client's operation that no node has received", async (t) => {
  const { world, cluster, session } = new Serial(12);
  session.set('n1', 'k', 'before');
  const connect = (name: string): Client =>
    createClient({
      ports: world.createPorts(name, true),
      seeds: cluster.names.map((host) => ({ host, port: SIM_PORT })),
      key: TEST_KEYS.client,
    });
  const maker = connect('maker');
  await world.settle(maker.ready(), world.nowMs + 5000);
  for (const node of cluster.names) world.cut('maker', node);
  const setting = maker.set('k', 'late', { consistency: 'serial', timeoutMs: 1000 }).then(
    () => undefined,
    (error: MemDbError) => error,
  );
  const error = await world.settle(setting, world.nowMs + 5000);
  t.is(error?.outcome, 'unknown');
  const other = connect('other');
  t.is(await world.settle(other.resolve(error?.operationId ?? ''), world.nowMs + 5000), 'not-applied');
  world.heal();
  await world.play(world.nowMs + 2000);
  t.is(session.get('n1', 'k').value, 'before', 'late copies have no effect');
});

test('a serial write waits for more timestamps to be reserved after the Lamport clock jumps far ahead', (t) => {
  const serial = new Serial(15);
  serial.session.to('n1').counter += 2 ** 25;
  t.true(serial.ask('n1', Opcode.cas, serial.cas(undefined, 'a')).cas?.applied);
});

test('a delayed first attempt of a compare-and-set has no effect once its retry has failed', (t) => {
  const serial = new Serial(7);
  serial.ask('n1', Opcode.cas, serial.cas(undefined, 'a'));
  const late = serial.cas('b', 'mine');
  t.like(serial.ask('n2', Opcode.cas, { ...late, isRepeated: true }).cas, { applied: false });
  t.true(serial.ask('n3', Opcode.cas, serial.cas('a', 'b')).cas?.applied);
  t.like(serial.ask('n1', Opcode.cas, late).cas, { applied: false }, 'the key keeps the result of the retry');
  t.is(serial.session.get('n1', 'k').value, 'b');
});

test('a retry whose id was dropped from the deduplication list reports "unknown", and is not applied again', (t) => {
  const serial = new Serial(3, { serialOperationsMax: 63 });
  const old = serial.cas(undefined, 'old');
  t.true(serial.ask('n1', Opcode.cas, old).cas?.applied);
  for (let count = 0; count < 70; count++) serial.ask('n2', Opcode.set, { ...serial.cas(undefined, `v${count}`) });
  t.like(serial.ask('n1', Opcode.cas, { ...old, isRepeated: true }).error, {
    code: 'operation-forgotten',
    outcome: 'unknown',
  });
  t.is(serial.session.get('n3', 'k').value, 'v69');
});

test('a write that arrives after the deduplication list overflowed is applied, unless it may be a duplicate', (t) => {
  const serial = new Serial(14, { serialOperationsMax: 63 });
  const write63 = (): void => {
    for (let count = 0; count < 63; count++) serial.ask('n2', Opcode.set, serial.cas(undefined, 'v'));
  };
  const far = serial.cas('v', 'far');
  write63();
  t.true(serial.ask('n1', Opcode.cas, far).cas?.applied);

  const [again, asked] = [serial.cas('far', 'again'), serial.cas('v', 'asked')];
  t.true(serial.ask('n1', Opcode.cas, { ...again, isRepeated: true }).cas?.applied);
  const resolveRequest = { ...asked, expected: undefined, value: undefined };
  t.is(serial.ask('n2', Opcode.resolve, resolveRequest).resolved?.resolution, Resolution.notApplied);
  write63();
  for (const late of [again, asked]) {
    t.like(serial.ask('n3', Opcode.cas, late).error, { code: 'operation-forgotten', outcome: 'not-applied' });
  }
  t.is(serial.session.get('n3', 'k').value, 'v');
});

test('a write that arrives after the deduplication list overflowed is applied even if its round is preempted', (t) => {
  const serial = new Serial(16, { serialOperationsMax: 63 });
  const { world, cluster, session, hash } = serial;
  // One of the nodes is the key's proposer.
  for (const node of cluster.names) {
    const far = serial.cas(undefined, 'far');
    for (let count = 0; count < 63; count++) serial.ask('n2', Opcode.set, serial.cas(undefined, 'v'));
    const [one, other] = cluster.names.filter((name) => name !== node);
    for (const name of [one, other]) world.cut(node, name);
    const replies: BareReply[] = [];
    const client = session.to(node);
    client.counter = Math.max(client.counter, far.id?.sequence ?? 0);
    client.serial(Opcode.set, far, (reply) => replies.push(reply));
    world.run(world.nowMs + 50);
    const round = Object.assign(operationOf('settle'), { hash, deadlineMs: world.nowMs + 1000 });
    cluster.node(one).replication?.serial.coordinator.add(round);
    world.run(world.nowMs + 50);
    world.heal();
    world.runUntil(() => replies.length > 0, world.nowMs + 5000);
    t.is(replies[0]?.error, undefined);
  }
});

test('a key keeps its latest operation ids while it has a value, and for 30 seconds after its deletion', (t) => {
  for (const { isDeleted, waitMs, expected } of [
    { isDeleted: false, waitMs: 90_000, expected: Resolution.applied },
    { isDeleted: true, waitMs: 29_000, expected: Resolution.applied },
    { isDeleted: true, waitMs: 90_000, expected: Resolution.unknown },
  ]) {
    const serial = new Serial(11);
    // Purges run periodically, so delete at a random moment between two of them.
    serial.world.run(serial.world.nowMs + serial.world.random.below(60_000));
    const first = serial.cas(undefined, 'a');
    t.true(serial.ask('n1', Opcode.cas, first).cas?.applied);
    if (isDeleted) t.true(serial.ask('n2', Opcode.cas, serial.cas('a', undefined)).cas?.applied);
    serial.world.run(serial.world.nowMs + waitMs);
    const resolveRequest = { ...first, expected: undefined, value: undefined };
    t.is(serial.ask('n3', Opcode.resolve, resolveRequest).resolved?.resolution, expected, `${isDeleted} ${waitMs}`);
  }
});

test('a key rewritten during a large purge of tombstones keeps the ids of its new operations', (t) => {
  const serial = new Serial(13);
  const { world, cluster } = serial;
  const names = Array.from({ length: 300 }, (_, index) => Buffer.from(`lock-${index}`));
  const hold = (key: Uint8Array): SerialRequest => ({ ...serial.cas(undefined, 'held'), key });
  const release = (key: Uint8Array): SerialRequest => ({ ...serial.cas('held', undefined), key });
  const remembers = (key: Uint8Array): boolean => {
    const hash = keyHash(key, viewOf(key), 0, key.length, cluster.node('n1').replication?.hashSeed ?? 0);
    return (
      cluster.node('n1').store?.serial.read(Namespace.key, hash, viewOf(key), 0, key.length).operations.length !== 0
    );
  };
  for (const key of names) {
    serial.ask('n1', Opcode.cas, hold(key));
    serial.ask('n1', Opcode.cas, release(key));
  }
  while (names.every(remembers)) world.run(world.nowMs + 20);
  const late = names.filter(remembers).slice(-40);
  t.is(late.length, 40);
  const releases = late.map((key) => {
    serial.ask('n1', Opcode.cas, hold(key));
    const request = release(key);
    serial.ask('n1', Opcode.cas, request);
    return request;
  });
  world.run(world.nowMs + 10_000);
  for (const request of releases) {
    const resolveRequest = { ...request, expected: undefined, value: undefined };
    t.is(serial.ask('n2', Opcode.resolve, resolveRequest).resolved?.resolution, Resolution.applied);
  }
});

test('a Paxos promise at a single replica makes ordinary reads and writes of that key go through Paxos', (t) => {
  for (const node of ['n1', 'n2', 'n3']) {
    const serial = new Serial(4);
    const ballot = { counter: 50, node: 9, generation: 1 };
    serial.cluster
      .node(node)
      .replication?.serial.acceptor.prepare(Namespace.key, serial.hash, KEY, ballot, () => undefined);
    serial.world.run(serial.world.nowMs + 100);
    t.is(serial.session.set('n1', 'k', 'written', LEVEL.all).error, undefined);
    t.is(serial.session.get('n2', 'k', LEVEL.all).value, 'written');
    for (const name of serial.cluster.names) t.is(serial.session.get(name, 'k').value, 'written');
    const states = serial.cluster.names.map((name) => serial.cluster.node(name).store?.serial.keys);
    t.true(states.filter((keys) => keys === 1).length >= 2, `${states}`);
  }
});

/** The states that the nodes hold of the key. */
function statesOf(serial: Serial): (SerialState | undefined)[] {
  return serial.cluster.names.map((name) => {
    return serial.cluster.node(name).store?.serial.read(Namespace.key, serial.hash, viewOf(KEY), 0, KEY.length);
  });
}

/** A proposer prepares a ballot above all earlier ones, reaches only one node, and crashes. */
function prepareAt({ cluster, world, hash }: Serial, node: string): void {
  const clocks = cluster.names.map((name) => cluster.node(name).lamport);
  const counter = 1 + Math.max(...clocks.map((clock) => clock?.current ?? 0));
  for (const clock of clocks) clock?.observe(counter);
  const ballot = { counter, node: 9, generation: 1 };
  cluster.node(node).replication?.serial.acceptor.prepare(Namespace.key, hash, KEY, ballot, () => undefined);
  world.run(world.nowMs + 100);
}

test('a replica that refused the chosen state because of a higher promise catches up in the background', (t) => {
  for (const node of ['n1', 'n2', 'n3']) {
    const serial = new Serial(9);
    const { world, cluster } = serial;
    const [one, other] = cluster.names.filter((name) => name !== node);
    serial.ask(one, Opcode.cas, serial.cas(undefined, 'old'));
    for (const name of [one, other]) world.cut(node, name);
    // Wait until the partition is detected: operations then go to the next replica in the preference list.
    world.run(world.nowMs + 10_000);
    const last = serial.cas('old', 'new');
    t.is(serial.ask(other, Opcode.cas, last).error, undefined);
    prepareAt(serial, node);
    const before = serial.rounds();
    world.heal();
    world.run(world.nowMs + 15_000);
    const [first, ...rest] = statesOf(serial);
    t.is(Buffer.from(first?.value ?? []).toString(), 'new');
    for (const state of rest) t.deepEqual(state?.accepted, first?.accepted, `all but ${node} had accepted`);
    t.true(serial.rounds() - before <= 4, `${serial.rounds() - before} questions`);
    const resolveRequest = { ...last, expected: undefined, value: undefined };
    t.is(serial.ask(node, Opcode.resolve, resolveRequest).resolved?.resolution, Resolution.applied);
  }
});

test('a replica that refused a newer non-Paxos write because of a promise catches up in the background', (t) => {
  for (const node of ['n1', 'n2', 'n3']) {
    const serial = new Serial(10);
    const { world, cluster, session } = serial;
    const [one, other] = cluster.names.filter((name) => name !== node);
    for (const name of [one, other]) world.cut(node, name);
    t.is(session.set(one, 'k', 'plain').error, undefined);
    prepareAt(serial, node);
    world.heal();
    world.run(world.nowMs + 15_000);
    for (const state of statesOf(serial)) t.is(Buffer.from(state?.value ?? []).toString(), 'plain');
  }
});

test('in steady state a serial write takes one round trip to the acceptors, and queued writes share a round', (t) => {
  const serial = new Serial(5);
  serial.ask('n1', Opcode.cas, serial.cas(undefined, '0'));
  const before = serial.rounds();
  for (let count = 0; count < 10; count++) serial.ask('n1', Opcode.cas, serial.cas(`${count}`, `${count + 1}`));
  t.is(serial.rounds() - before, 10);
  let answered = 0;
  const client = serial.session.to('n2');
  for (let count = 0; count < 100; count++) {
    const request = { ...serial.cas(undefined, `w${count}`) };
    client.counter = Math.max(client.counter, request.id?.sequence ?? 0);
    client.serial(Opcode.set, request, ({ error }) => {
      t.is(error, undefined);
      answered++;
    });
  }
  serial.world.runUntil(() => answered === 100, serial.world.nowMs + 10_000);
  t.is(answered, 100);
  t.true(serial.rounds() - before < 10 + 10, `${serial.rounds() - before}`);
  t.is(serial.session.get('n3', 'k').value, 'w99', 'in the order of the connection');
});

test('an expired value of a serial key is absent, and its deletion is purged once the key is idle', (t) => {
  const serial = new Serial(6);
  serial.ask('n1', Opcode.cas, { ...serial.cas(undefined, 'short'), ttlMs: 500 });
  t.is(serial.session.get('n2', 'k').value, 'short');
  serial.world.run(serial.world.nowMs + 1000);
  for (const name of serial.cluster.names) t.true(serial.session.get(name, 'k').absent);
  t.true(serial.ask('n3', Opcode.cas, serial.cas(undefined, 'again')).cas?.applied);
  serial.ask('n3', Opcode.cas, serial.cas('again', undefined));
  serial.world.run(serial.world.nowMs + 120_000);
  for (const name of serial.cluster.names) {
    const { store } = serial.cluster.node(name);
    t.is(store?.serial.keys, 0);
  }
  t.true(serial.session.get('n1', 'k').absent);
});
