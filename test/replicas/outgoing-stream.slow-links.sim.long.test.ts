import { createClient } from '@memdb/client';
import { clientOperationId, keyHash, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { viewOf } from '../harness/support/storage-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const MIB = 1024 * 1024;
const BYTES_PER_MS = 200;

function running(windowBytes = 65_536): { readonly world: SimWorld; readonly cluster: SimCluster } {
  const world = new SimWorld(1);
  world.network.behaviour.windowBytes = windowBytes;
  const cluster = new SimCluster(world, { nodes: 3, valueBytesMax: 2 * MIB, segmentBytes: 4 * MIB });
  cluster.start();
  cluster.awaitReady();
  return { world, cluster };
}

/**
 * Pings queue behind the value and are answered late. If that reset the connection, the value would be sent again for
 * ever, and no later write would reach that replica.
 */
test('a value that takes ten seconds over a slow link arrives at every replica', (t) => {
  const { world, cluster } = running();
  const session = new SimSession(cluster);
  const clients = cluster.names.map((name) => session.to(name));
  world.run(world.nowMs + 2000);
  for (const name of ['n2', 'n3']) world.network.link('n1', name).clog(BYTES_PER_MS);
  const replies: BareReply[] = [];
  clients[0].set('key', 'v'.repeat(2 * MIB), LEVEL.all, (reply) => replies.push(reply), 30_000);
  world.run(world.nowMs + 30_000);
  t.deepEqual(
    replies.map(({ error }) => error),
    [undefined],
  );
  // No member was considered gone meanwhile.
  const lines = cluster.names.flatMap((name) => cluster.ports(name).telemetry.lines);
  t.deepEqual(
    lines.filter(({ event }) => event === 'member-silent' || event === 'member-suspect'),
    [],
  );
});

test('a client can spend ten seconds uploading a value over a slow link, yet still detects a dead node', async (t) => {
  const { world, cluster } = running();
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const db = createClient({ ports: world.createPorts('client'), seeds, key: TEST_KEYS.client, repeatWrites: false });
  const settle = <T>(promise: Promise<T>): Promise<T> => world.settle(promise, world.nowMs + 60_000);
  await settle(db.ready());
  for (const name of cluster.names) world.network.link('client', name).clog(BYTES_PER_MS);
  await t.notThrowsAsync(settle(db.set('key', 'v'.repeat(2 * MIB), { timeoutMs: 30_000 })));
  const cutMs = world.nowMs;
  for (const name of cluster.names) world.cut('client', name);
  const error = await settle(t.throwsAsync(db.set('key', 'v'.repeat(2 * MIB), { timeoutMs: 30_000 })));
  t.like(error, { code: 'connection-lost', outcome: 'unknown' });
  t.true(world.nowMs - cutMs < 9000);
});

test('a request timeout above the maximum is capped at the maximum, and not reset to the default', (t) => {
  const { world, cluster } = running();
  const client = new SimSession(cluster).to('n1');
  world.run(world.nowMs + 1000);
  // Longer than `limits.request_timeout`, which is two seconds here.
  for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: 5000, syncMsMax: 5000 });
  const replies: BareReply[] = [];
  for (const timeoutMs of [10_000, 10 * 60_000]) {
    client.set(`key-${timeoutMs}`, 'v', LEVEL.quorum, (reply) => replies.push(reply), timeoutMs);
  }
  world.run(world.nowMs + 20_000);
  t.deepEqual(
    replies.map(({ error }) => error),
    [undefined, undefined],
  );
});

test('a Paxos write whose value needs longer than the round timeout to cross slow links arrives, and is sent once', (t) => {
  const { world, cluster } = running();
  const client = new SimSession(cluster).to('n1');
  world.run(world.nowMs + 2000);
  for (const name of cluster.names) {
    for (const other of cluster.names) if (other !== name) world.network.link(name, other).clog(BYTES_PER_MS);
  }
  const replies: BareReply[] = [];
  const id = clientOperationId(++client.counter, 1, 2);
  const request = { namespace: Namespace.key, key: Buffer.from('key'), ttlMs: 0, id, isRepeated: false };
  const value = new Uint8Array(MIB);
  client.serial(Opcode.cas, { ...request, expected: undefined, value }, (reply) => replies.push(reply), 30_000);
  world.run(world.nowMs + 30_000);
  t.deepEqual(
    replies.map(({ cas }) => cas?.applied),
    [true],
  );
  const rounds = cluster.names.map((name) => cluster.ports(name).telemetry.metric('serial_rounds_total') ?? 0);
  t.true(Math.max(...rounds) <= 3, `${rounds}`);
});

test('serial writes succeed when a disk sync takes longer than the round timeout', (t) => {
  const { world, cluster } = running();
  const client = new SimSession(cluster).to('n1');
  for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: 1000, syncMsMax: 1000 });
  const replies: BareReply[] = [];
  for (const expected of [undefined, Buffer.from('1')]) {
    const id = clientOperationId(++client.counter, 1, 2);
    const request = { namespace: Namespace.key, key: Buffer.from('key'), ttlMs: 0, id, isRepeated: false };
    const value = Buffer.from('1');
    client.serial(Opcode.cas, { ...request, expected, value }, (reply) => replies.push(reply), 30_000);
    world.run(world.nowMs + 10_000);
  }
  t.deepEqual(
    replies.map(({ cas }) => cas?.applied),
    [true, true],
  );
});

/** A serial key with three replicas: its proposer, one behind a slow link, and one that promises a rival ballot. */
class Contest {
  readonly world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #driver: string;
  readonly #slow: string;
  readonly #rival: string;
  readonly #session: SimSession;
  readonly #key = Buffer.from('key');

  constructor({ world, cluster }: ReturnType<typeof running>) {
    this.world = world;
    this.#cluster = cluster;
    const isPreferred = (name: string): boolean => {
      const { replication } = cluster.node(name);
      return replication?.sets.preferenceListOfHash(this.#hash)[0] === replication?.serial.coordinator.options.self;
    };
    this.#driver = cluster.names.find(isPreferred) as string;
    [this.#slow, this.#rival] = cluster.names.filter((name) => name !== this.#driver);
    this.#session = new SimSession(cluster);
  }

  get #hash(): number {
    const { replication } = this.#cluster.node('n1');
    return keyHash(this.#key, viewOf(this.#key), 0, this.#key.length, replication?.hashSeed ?? 0);
  }

  set(onReply: (reply: BareReply) => void, timeoutMs: number, ttlMs = 0): void {
    const client = this.#session.to(this.#driver);
    const id = clientOperationId(++client.counter, 1, 2);
    const request = { namespace: Namespace.key, key: this.#key, ttlMs, id, isRepeated: false, expected: undefined };
    client.serial(Opcode.set, { ...request, value: this.#key }, onReply, timeoutMs);
  }

  get isDriven(): boolean {
    const { replication } = this.#cluster.node(this.#driver);
    return replication?.serial.coordinator.inFlight.isBucketEmpty(this.#hash) === false;
  }

  /** Puts the proposer into an epoch in which only the other nodes own keys. */
  takeAway(): void {
    const { replication } = this.#cluster.node(this.#driver);
    const { topology } = this.#cluster;
    if (replication === undefined || topology === undefined) throw new Error('the cluster is not founded');
    const { self } = replication.serial.coordinator.options;
    const replicas = topology.owners.filter((member) => member !== self);
    replication.sets.update({ ...topology, epoch: topology.epoch + 1, replicas: 2, owners: replicas });
    replication.serial.coordinator.onEpoch();
  }

  /** Clogs the links to both other nodes with a long value. */
  clogAll(): void {
    for (const name of [this.#slow, this.#rival]) this.world.network.link(this.#driver, name).clog(BYTES_PER_MS);
    const { error } = this.#session.set(this.#driver, 'long', 'v'.repeat(MIB), LEVEL.one);
    if (error !== undefined) throw error;
  }

  /** Clogs the link to one node with a long value, and makes the other promise a ballot that no other node knows. */
  begin(): void {
    this.world.network.link(this.#driver, this.#slow).clog(BYTES_PER_MS);
    const { error } = this.#session.set(this.#driver, 'long', 'v'.repeat(MIB));
    if (error !== undefined) throw error;
    const { lamport, replication } = this.#cluster.node(this.#rival);
    const ballot = { counter: 1000 + (lamport?.current ?? 0), node: 9, generation: 1 };
    lamport?.observe(ballot.counter);
    replication?.serial.acceptor.prepare(Namespace.key, this.#hash, this.#key, ballot, () => undefined);
  }
}

test('a Paxos round that lost to a higher ballot is retried without waiting for its request to cross a slow link', (t) => {
  const contest = new Contest(running());
  const { world } = contest;
  contest.begin();
  const sinceMs = world.nowMs;
  const replies: BareReply[] = [];
  contest.set((reply) => replies.push(reply), 10_000);
  world.runUntil(() => replies.length > 0, sinceMs + 10_000);
  t.is(replies[0]?.error, undefined);
  t.true(world.nowMs - sinceMs < 1000, `${world.nowMs - sinceMs} ms`);
});

test('the Paxos round timeout of a busy key returns to normal once disks are fast again', (t) => {
  const scene = running();
  const contest = new Contest(scene);
  const { world, cluster } = scene;
  const syncIn = (ms: number): void => {
    for (const name of cluster.names) Object.assign(world.disk(name).behaviour, { syncMsMin: ms, syncMsMax: ms });
  };
  const replies: BareReply[] = [];
  let everyMs = 100;
  /** Writes so often that one write is always waiting for the next round. */
  const write = (): void => {
    contest.set((reply) => replies.push(reply), 60_000);
    world.at(world.nowMs + everyMs, write);
  };
  syncIn(3000);
  write();
  world.run(world.nowMs + 30_000);
  everyMs = 10;
  world.run(world.nowMs + 200);
  syncIn(20);
  world.run(world.nowMs + 10_000);
  contest.begin();
  const sinceMs = world.nowMs;
  let isOver = false;
  contest.set(() => {
    isOver = true;
  }, 60_000);
  world.runUntil(() => isOver, sinceMs + 30_000);
  t.true(replies.every(({ error }) => error === undefined));
  t.true(world.nowMs - sinceMs < 1000, `${world.nowMs - sinceMs} ms`);
});

test('a Paxos round that deletes an expired value ends, and does not hang, when its slow links break', (t) => {
  // A clogged link delivers a window at a time. Between larger ones the proposer would be silent, and another would delete the value.
  const scene = running(8192);
  const contest = new Contest(scene);
  const { world, cluster } = scene;
  const pending = (): number =>
    cluster.names.reduce((sum, name) => sum + (cluster.node(name).replication?.serial.coordinator.pending ?? 0), 0);
  // A round deletes an expired value only while watches follow its key.
  for (const name of cluster.names) {
    Object.defineProperties(cluster.node(name).store?.partitionVersions, {
      expiredKeptMs: { value: 60_000 },
      watchedKeys: { value: { matches: () => true } },
    });
  }
  let isOver = false;
  contest.set(
    () => {
      isOver = true;
    },
    2000,
    500,
  );
  t.true(world.runUntil(() => isOver, world.nowMs + 2000));
  contest.clogAll();
  t.true(world.runUntil(() => pending() > 0, world.nowMs + 2000));
  // The round's deadline passes meanwhile.
  world.run(world.nowMs + 3000);
  t.is(pending(), 1);
  for (const name of cluster.names) for (const other of cluster.names) if (name < other) world.cut(name, other);
  world.run(world.nowMs + 10_000);
  t.is(pending(), 0);
});

test('a Paxos round whose operations have timed out is discarded when its key moves to other replicas', (t) => {
  const contest = new Contest(running());
  const { world } = contest;
  contest.clogAll();
  const replies: BareReply[] = [];
  contest.set((reply) => replies.push(reply), 1000);
  t.true(world.runUntil(() => replies.length > 0, world.nowMs + 2000));
  t.is(replies[0]?.error?.code, 'timeout');
  t.true(contest.isDriven, 'the question is on its way');
  contest.takeAway();
  t.false(contest.isDriven);
});
