import { type Client, createClient } from '@memdb/client';
import { clientOperationId, encodeSerialAdd, Flag, Opcode, OutgoingBuffer, Role } from '@memdb/protocol';
import test from 'ava';
import { DEDUPLICATION_ID_RETENTION_MS } from '../../src/serial/id-retention.js';
import { BareClient, type BareReply } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { writeFrame } from '../harness/support/wire.js';

interface Running {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
}

const CLIENTS = 100;
const ADDS = 5;
const NAME = Buffer.from('hits');

/**
 * Increments one counter `ADDS` times. It poses as a forwarding node, so the receiver proposes by itself instead of
 * forwarding to the preferred replica.
 */
class Adder {
  readonly replies: BareReply[] = [];
  readonly client: BareClient;
  readonly #number: number;
  readonly #epoch: number;

  constructor(client: BareClient, number: number, epoch: number) {
    this.client = client;
    this.#number = number;
    this.#epoch = epoch;
  }

  next(): void {
    const correlation = this.replies.length + 1;
    this.client.counter++;
    const id = clientOperationId(this.client.counter, this.#number, 1);
    const out = new OutgoingBuffer();
    const body = encodeSerialAdd({ name: NAME, amount: 1n, id, isRepeated: false });
    writeFrame(out, Opcode.counterAdd, Flag.forwarded, correlation, 10_000, this.client.counter, this.#epoch, body);
    this.client.expectRaw(correlation, (reply) => {
      this.replies.push(reply);
      if (this.replies.length < ADDS) this.next();
    });
    this.client.sendRaw(out.bytes.slice(0, out.end));
  }
}

/** A client of the library, on a host of its own. */
async function connected({ world, cluster }: Running, name: string): Promise<Client> {
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const client = createClient({ ports: world.createPorts(name), seeds, key: TEST_KEYS.client, timeoutMs: 2000 });
  await world.settle(client.ready(), world.nowMs + 20_000);
  return client;
}

/** A ready cluster of three nodes. */
function running(seed: number): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  return { world, cluster };
}

test('a hundred clients add to one counter without delay, and no add has an unknown outcome', async (t) => {
  const { world, cluster } = running(1);
  const seeds = cluster.names.map((host) => ({ host, port: SIM_PORT }));
  const clients = Array.from({ length: CLIENTS }, (_, index) => {
    const ports = world.createPorts(`client ${index}`);
    return createClient({ ports, seeds, key: TEST_KEYS.client, timeoutMs: 2000 });
  });
  await world.settle(Promise.all(clients.map((client) => client.ready())), world.nowMs + 20_000);
  const sinceMs = world.nowMs;
  const values: bigint[] = [];
  const count = async (client: (typeof clients)[number]): Promise<void> => {
    for (let add = 0; add < ADDS; add++) values.push(await client.counter('hits').add(1n, { consistency: 'serial' }));
  };
  await world.settle(Promise.all(clients.map(count)), world.nowMs + 20_000);
  const takenMs = world.nowMs - sinceMs;
  t.deepEqual(
    values.map(Number).sort((one, other) => one - other),
    values.map((_, index) => index + 1),
  );
  t.is(values.length, CLIENTS * ADDS);
  t.log(`${Math.round(takenMs)} ms`);
  t.true(takenMs < 1000, `${takenMs} ms`);
  await world.settle(Promise.all(clients.map((client) => client.close())), world.nowMs + 20_000);
});

test('a hundred clients adding to one counter are all answered while all nodes compete as proposers', (t) => {
  for (const seed of [1, 2]) {
    const { world, cluster } = running(seed);
    const ports = world.createPorts('clients');
    const adders = Array.from({ length: CLIENTS }, (_, index) => {
      const host = cluster.names[index % cluster.names.length] as string;
      const client = new BareClient(ports, { host, port: SIM_PORT }, TEST_KEYS.node, Role.node);
      return new Adder(client, index, cluster.topology?.epoch ?? 0);
    });
    t.true(world.runUntil(() => adders.every(({ client }) => client.ready), world.nowMs + 5000));
    const sinceMs = world.nowMs;
    for (const adder of adders) adder.next();
    const isDone = (): boolean => adders.every(({ replies }) => replies.length === ADDS);
    t.true(world.runUntil(isDone, sinceMs + 20_000), 'every add is answered');
    const takenMs = world.nowMs - sinceMs;
    const replies = adders.flatMap((adder) => adder.replies);
    const counted = replies.flatMap(({ number }) => (number === undefined ? [] : [number]));
    t.is(new Set(counted).size, counted.length, 'no two are told the same');
    // An add proposed before the nodes noticed the contention may be forgotten by the time it is retried.
    t.true(replies.every(({ error }) => error === undefined || error.code === 'operation-forgotten'));
    t.true(counted.length >= 0.9 * replies.length, `${counted.length} are known to count`);
    t.true(counted.every((value) => value <= replies.length));
    const proposers = cluster.names.filter(
      (name) => (cluster.ports(name).telemetry.metric('serial_operations_total') ?? 0) >= CLIENTS,
    );
    t.is(proposers.length, 1, 'the losers hand their operations to the winner');
    t.log(`${counted.length} of ${replies.length} adds are known to count, after ${Math.round(takenMs)} ms`);
    t.true(takenMs < 2000, `${takenMs} ms`);
  }
});

test('when the proposer of a busy counter crashes, each add is applied once, with a known outcome', async (t) => {
  for (const seed of [1, 2]) {
    const scene = running(seed);
    const { world, cluster } = scene;
    // More clients than a key usually remembers operations.
    const clients = await Promise.all(Array.from({ length: 150 }, (_, index) => connected(scene, `client ${index}`)));
    const values: bigint[] = [];
    let isOver = false;
    const adding = clients.map(async (client) => {
      while (!isOver) values.push(await client.counter('hits').add(1n, { consistency: 'serial' }));
    });
    const { timers } = world.createPorts('watch');
    const pause = (ms: number): Promise<void> =>
      world.settle(new Promise((done) => timers.start(ms, done)), world.nowMs + 2 * ms);
    await pause(500);
    const driven = (name: string): number => cluster.ports(name).telemetry.metric('serial_operations_total') ?? 0;
    const [driver] = [...cluster.names].sort((one, other) => driven(other) - driven(one));
    const before = values.length;
    t.true(before > 1000, `${before} adds`);
    cluster.crash(driver, { powerLoss: false });
    await pause(2000);
    isOver = true;
    await world.settle(Promise.all(adding), world.nowMs + 5000);
    t.true(values.length > before + 1000, `${values.length - before} adds after it`);
    t.is(new Set(values).size, values.length, 'no two are told the same');
    t.is(
      await world.settle(clients[0].counter('hits').get({ consistency: 'serial' }), world.nowMs + 5000),
      BigInt(values.length),
    );
  }
});

test('when the proposer of a long-held lock crashes, every contender still learns that it is held', async (t) => {
  const scene = running(5);
  const { world, cluster } = scene;
  const clients = await Promise.all(Array.from({ length: 60 }, (_, index) => connected(scene, `client ${index}`)));
  await world.settle(clients[0].compareAndSet('lock', { next: 'held' }), world.nowMs + 5000);
  const { timers } = world.createPorts('watch');
  const pause = (ms: number): Promise<void> =>
    world.settle(new Promise((done) => timers.start(ms, done)), world.nowMs + 2 * ms);
  await pause(2 * DEDUPLICATION_ID_RETENTION_MS + 2000);
  let refused = 0;
  let isOver = false;
  const asking = clients.map(async (client) => {
    while (!isOver) {
      const { applied } = await client.compareAndSet('lock', { next: 'mine' });
      if (!applied) refused++;
    }
  });
  await pause(100);
  const driven = (name: string): number => cluster.ports(name).telemetry.metric('serial_operations_total') ?? 0;
  const [driver] = [...cluster.names].sort((one, other) => driven(other) - driven(one));
  cluster.crash(driver, { powerLoss: false });
  const before = refused;
  await pause(1000);
  isOver = true;
  await t.notThrowsAsync(world.settle(Promise.all(asking), world.nowMs + 5000));
  t.true(refused > before + 60, `${refused - before} were told`);
});

test('a high-latency client can add to a heavily contended counter', async (t) => {
  const scene = running(4);
  const { world } = scene;
  const near = await Promise.all(Array.from({ length: 40 }, (_, index) => connected(scene, `near ${index}`)));
  const { behaviour } = world.network;
  const { latencyMsMin, latencyMsMax } = behaviour;
  Object.assign(behaviour, { latencyMsMin: 50, latencyMsMax: 50 });
  const far = await connected(scene, 'far');
  Object.assign(behaviour, { latencyMsMin, latencyMsMax });
  const add = (client: Client): Promise<bigint> => client.counter('hits').add(1n, { consistency: 'serial' });
  let isOver = false;
  const values: bigint[] = [];
  const others = near.map(async (client) => {
    while (!isOver) values.push(await add(client));
  });
  for (let count = 0; count < 10; count++) {
    const before = values.length;
    values.push(await world.settle(add(far), world.nowMs + 5000));
    t.true(values.length - before > 63, 'they were faster');
  }
  isOver = true;
  await world.settle(Promise.all(others), world.nowMs + 5000);
  t.is(new Set(values).size, values.length);
  t.is(values.length, Number(values.reduce((highest, value) => (value > highest ? value : highest))));
});
