import {
  clientOperationId,
  counterHash,
  countOperations,
  isRegisterState,
  Namespace,
  Opcode,
  Resolution,
  type SerialAdd,
  viewOf,
} from '@memdb/protocol';
import test from 'ava';
import { PURGE_TIMING } from '../../src/model/limits.js';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const NAME = Buffer.from('hits');
const NODES = ['n1', 'n2', 'n3'];
const MAX = 2n ** 63n - 1n;

class Registers {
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

  /** An add with a fresh operation id. */
  make(amount: bigint): SerialAdd {
    this.#sequence = Math.max(this.#sequence, this.session.to('n1').counter) + 1;
    return { name: NAME, amount, id: clientOperationId(this.#sequence, 1, 2), isRepeated: false };
  }

  /** Sends adds at once, and waits for all answers. */
  all(node: string, adds: readonly SerialAdd[]): BareReply[] {
    const client = this.session.to(node);
    client.counter = Math.max(client.counter, this.#sequence);
    const replies: BareReply[] = [];
    for (const [index, add] of adds.entries()) {
      client.serialAdd(add, (reply) => {
        replies[index] = reply;
      });
    }
    const isDone = (): boolean => Object.keys(replies).length === adds.length;
    if (!this.world.runUntil(isDone, this.world.nowMs + 10_000)) throw new Error('no answer');
    return replies;
  }

  add(node: string, add: SerialAdd): BareReply {
    return this.all(node, [add])[0] as BareReply;
  }

  plain(node: string, amount: bigint): BareReply {
    return this.#reply(node, (done) => this.session.to(node).counterAdd('hits', LEVEL.quorum, amount, done));
  }

  get(node: string, level: number = LEVEL.quorum): BareReply {
    return this.#reply(node, (done) => this.session.to(node).counterGet('hits', level, done));
  }

  resolve(node: string, { id }: SerialAdd): number | undefined {
    const client = this.session.to(node);
    client.counter = Math.max(client.counter, this.#sequence);
    const resolveRequest = { key: NAME, ttlMs: 0, id, isRepeated: false, expected: undefined, value: undefined };
    return this.#reply(node, (done) =>
      client.serial(Opcode.resolve, { namespace: Namespace.counter, ...resolveRequest }, done),
    ).resolved?.resolution;
  }

  get hash(): number {
    return counterHash(NAME, viewOf(NAME), 0, NAME.length, this.cluster.node('n1').replication?.hashSeed ?? 0);
  }

  rounds(): number {
    return this.cluster.names.reduce(
      (sum, name) => sum + (this.cluster.ports(name).telemetry.metric('serial_rounds_total') ?? 0),
      0,
    );
  }

  #reply(node: string, ask: (done: (reply: BareReply) => void) => void): BareReply {
    let reply: BareReply | undefined;
    this.session.to(node);
    ask((answer) => {
      reply = answer;
    });
    if (!this.world.runUntil(() => reply !== undefined, this.world.nowMs + 10_000)) throw new Error('no answer');
    return reply as unknown as BareReply;
  }
}

test('a linearizable counter add returns the new value at any node, and every later read includes it', (t) => {
  const registers = new Registers(1);
  let value = 0n;
  for (const [index, node] of [...NODES, ...NODES].entries()) {
    const amount = index % 2 === 0 ? 7n : -2n;
    value += amount;
    t.is(registers.add(node, registers.make(amount)).number, value);
    for (const reader of NODES) t.is(registers.get(reader).number, value);
  }
});

test('a counter sums its Paxos and non-Paxos adds, and is independent of a key with the same name', (t) => {
  const registers = new Registers(2);
  registers.session.set('n1', 'hits', 'a key');
  registers.plain('n2', 100n);
  t.is(registers.add('n3', registers.make(5n)).number, 105n);
  registers.plain('n1', -1n);
  for (const node of NODES) {
    for (const level of [LEVEL.quorum, LEVEL.all, LEVEL.serial]) t.is(registers.get(node, level).number, 104n);
    t.is(registers.session.get(node, 'hits').value, 'a key');
  }
  const key = registers.session.quorumGet('n1', 'hits');
  t.is(key.value, 'a key');
  t.true(registers.session.set('n2', 'hits', 'still a plain one').error === undefined);
  for (const name of NODES) t.is(registers.cluster.node(name).store?.serial.keys, 0);
});

test('a retried serial add counts once at any node, and returns its original result', (t) => {
  const registers = new Registers(3);
  const once = registers.make(10n);
  t.is(registers.add('n1', once).number, 10n);
  t.is(registers.add('n2', registers.make(1n)).number, 11n);
  for (const node of NODES) t.is(registers.add(node, { ...once, isRepeated: true }).number, 10n);
  t.is(registers.get('n1').number, 11n);
  t.is(registers.resolve('n2', once), Resolution.applied);
  const late = registers.make(1000n);
  t.is(registers.resolve('n3', late), Resolution.notApplied);
  t.like(registers.add('n1', late).error, { code: 'aborted', outcome: 'not-applied' });
  t.is(registers.get('n2').number, 11n);
});

test('a retried add that overflows, or was cancelled, fails as not applied at every node', (t) => {
  const nodes = [...NODES, 'n4'];
  const registers = new Registers(3, { nodes: nodes.length });
  registers.add('n1', registers.make(MAX));
  const cancelled = registers.make(-1n);
  t.is(registers.resolve('n1', cancelled), Resolution.notApplied);
  // Three of the four nodes are replicas; the other one forwards.
  for (const node of nodes) {
    const { error } = registers.add(node, { ...registers.make(1n), isRepeated: true });
    t.like(error, { code: 'counter-overflow', outcome: 'not-applied' }, node);
    const late = registers.add(node, { ...cancelled, isRepeated: true });
    t.like(late.error, { code: 'aborted', outcome: 'not-applied' }, node);
  }
});

test('an overflowing add is refused, and its delayed duplicate has no effect even once the sum would fit', (t) => {
  const registers = new Registers(4);
  t.is(registers.add('n1', registers.make(MAX)).number, MAX);
  const late = registers.make(1n);
  t.like(registers.add('n2', { ...late, isRepeated: true }).error, {
    code: 'counter-overflow',
    outcome: 'not-applied',
  });
  t.is(registers.add('n3', registers.make(-5n)).number, MAX - 5n);
  t.like(registers.add('n1', late).error, { code: 'counter-overflow', outcome: 'not-applied' });
  t.is(registers.get('n1').number, MAX - 5n);
  registers.plain('n2', 5n);
  t.like(registers.plain('n2', 1n).error, { code: 'counter-overflow' }, 'the register counts for plain adds');
  t.like(
    registers.add('n1', registers.make(3n)).error,
    { code: 'counter-overflow' },
    'and the entries for serial adds',
  );
  t.is(registers.get('n3').number, MAX);
});

test('queued serial adds to a counter are batched into one Paxos round', (t) => {
  const registers = new Registers(5);
  registers.add('n1', registers.make(1n));
  const before = registers.rounds();
  const adds = Array.from({ length: 50 }, () => registers.make(1n));
  const replies = registers.all('n1', adds);
  const values = replies.map(({ number }) => number).sort((a, b) => Number((a ?? 0n) - (b ?? 0n)));
  t.deepEqual(
    values,
    adds.map((_, index) => BigInt(index + 2)),
  );
  t.true(registers.rounds() - before <= 4, `${registers.rounds() - before} rounds`);
});

test('serial adds survive a kill of every node, and the counter continues from them', (t) => {
  const registers = new Registers(6);
  const once = registers.make(3n);
  registers.add('n1', once);
  registers.plain('n1', 2n);
  for (const name of NODES) registers.cluster.crash(name);
  registers.cluster.start(NODES);
  registers.cluster.awaitReady();
  t.is(registers.get('n2').number, 5n);
  t.is(registers.add('n3', { ...once, isRepeated: true }).number, 3n);
  t.is(registers.add('n2', registers.make(4n)).number, 9n);
  const store = registers.cluster.node('n1').store;
  const state = store?.serial.read(Namespace.counter, registers.hash, viewOf(NAME), 0, NAME.length);
  t.not(state?.accepted.counter, 0);
  t.is(store?.lookup(registers.hash, viewOf(NAME), 0, NAME.length), false, 'no key has its place');
});

test('a serial add on a single node is answered at once', (t) => {
  const registers = new Registers(7, { nodes: 1 });
  t.is(registers.add('n1', registers.make(3n)).number, 3n);
  registers.plain('n1', 2n);
  for (const level of [LEVEL.one, LEVEL.quorum, LEVEL.serial]) t.is(registers.get('n1', level).number, 5n);
});

test('serial adds to a counter also work on nodes that run without a disk', (t) => {
  const registers = new Registers(8, { durability: 'none' });
  t.is(registers.add('n1', registers.make(3n)).number, 3n);
  t.is(registers.add('n2', registers.make(4n)).number, 7n);
  for (const node of NODES) t.is(registers.get(node).number, 7n);
});

test('a counter stays readable on all nodes after one Paxos round both adds to it and drops old ids', (t) => {
  const registers = new Registers(21, { purgePace: { ...PURGE_TIMING, ageMs: 3_600_000 } });
  const { cluster, world, hash } = registers;
  // The register has no value yet, only the ids of these cancelled adds.
  for (let count = 0; count < 11; count++) t.is(registers.resolve('n1', registers.make(5n)), Resolution.notApplied);
  world.run(world.nowMs + 70_000);
  const { id, amount } = registers.make(7n);
  t.is(registers.add('n2', { name: NAME, amount, id, isRepeated: false }).number, 7n);
  world.run(world.nowMs + 1000);
  for (const name of NODES) {
    const after = cluster.node(name).store?.serial.read(Namespace.counter, hash, viewOf(NAME), 0, NAME.length);
    t.true(after !== undefined && isRegisterState(after), name);
    t.is(after && countOperations(after.operations), 8, name);
  }
  t.is(registers.add('n3', { name: NAME, amount, id, isRepeated: true }).number, 7n);
  for (const node of NODES) t.is(registers.get(node).number, 7n);
});
