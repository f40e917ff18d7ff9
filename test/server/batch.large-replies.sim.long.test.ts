import { createClient } from '@memdb/client';
import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { IN_FLIGHT_READ_VALUE_BYTES_MAX } from '../../src/keys/reads.js';
import { BATCH_REPLY_BYTES_MAX, BATCH_RESULTS_BYTES_MAX } from '../../src/server/batch.js';
import { SESSION_OUTPUT_MAX_BYTES } from '../../src/server/limits.js';
import { type BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { hashOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SIM_PORT, SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const VALUE_BYTES = 200_000;
const WINDOW_BYTES = 262_144;

function running(
  seed: number,
  nodes: number,
  replicationFactor = 3,
): { cluster: SimCluster; world: SimWorld; session: SimSession } {
  const world = new SimWorld(seed);
  // The network does not split writes.
  world.network.behaviour.splitChance = 0;
  world.network.behaviour.retainChance = 0;
  world.network.behaviour.windowBytes = WINDOW_BYTES;
  const cluster = new SimCluster(world, { nodes, replicationFactor });
  cluster.start();
  cluster.awaitReady();
  return { cluster, world, session: new SimSession(cluster) };
}

/** Refusals that a client retries. `overloaded` comes from a replica whose link to the forwarder is saturated. */
const AGAIN: ReadonlySet<string> = new Set(['batch-too-large', 'overloaded']);

/** How many items of a getMany came with their value; all others are to be asked for again. */
function valuesIn({ items = [] }: BareReply): number {
  const refused = items.filter((item) => item.kind === 'error' && AGAIN.has(item.error.code)).length;
  const values = items.filter((item) => item.kind === 'value').length;
  return values + refused === items.length ? values : Number.NaN;
}

for (const nodes of [1, 4]) {
  test(`${nodes} nodes: a getMany is answered in one frame of bounded length, and items that do not fit get an error`, (t) => {
    const { cluster, world, session } = running(1, nodes);
    t.is(session.set('n1', 'big', 'x'.repeat(VALUE_BYTES)).error, undefined);
    // With four nodes and three replicas one of them forwards.
    for (const name of cluster.names) {
      for (const level of [LEVEL.one, LEVEL.quorum, LEVEL.serial]) {
        const replies: BareReply[] = [];
        session.to(name).getMany(new Array(200).fill('big'), level, (reply) => replies.push(reply), 20_000);
        t.true(world.runUntil(() => replies.length === 1, world.nowMs + 30_000));
        t.is(valuesIn(replies[0]), Math.floor(BATCH_REPLY_BYTES_MAX / VALUE_BYTES) + 1, `${name} at ${level}`);
      }
    }
  });
}

test('concurrent batches stay within their shared memory budget, and release it', (t) => {
  const { world, session } = running(2, 1);
  t.is(session.set('n1', 'big', 'x'.repeat(VALUE_BYTES)).error, undefined);
  const client = session.to('n1');
  for (const _ of [1, 2]) {
    const replies: BareReply[] = [];
    client.together(() => {
      const keys = new Array(50).fill('big');
      for (let index = 0; index < 30; index++) {
        client.getMany(keys, LEVEL.quorum, (reply) => replies.push(reply), 20_000);
      }
    });
    t.true(world.runUntil(() => replies.length === 30, world.nowMs + 30_000));
    const values = replies.reduce((sum, reply) => sum + valuesIn(reply), 0);
    t.is(values, Math.floor(BATCH_RESULTS_BYTES_MAX / VALUE_BYTES) + 1);
  }
});

test('getMany of the client library returns all values, however long they are together', async (t) => {
  const { world } = running(3, 1);
  const seeds = [{ host: 'n1', port: SIM_PORT }];
  const db = createClient({ ports: world.createPorts('app'), seeds, key: TEST_KEYS.client });
  const settle = <T>(promise: Promise<T>): Promise<T> => world.settle(promise, world.nowMs + 60_000);
  const keys = Array.from({ length: 300 }, (_, index) => `key-${index}`);
  await settle(Promise.all(keys.map((key) => db.set(key, key.padEnd(VALUE_BYTES, '.')))));
  const found = await settle(db.getMany(keys, { timeoutMs: 30_000 }));
  t.deepEqual(
    found.map(({ value, error }) => error ?? value?.length),
    keys.map(() => VALUE_BYTES),
  );
  await settle(db.close());
});

type Ask = (client: BareClient, key: string, done: (reply: BareReply) => void) => void;

/** Small requests that are answered with the value. */
const ASKED: Readonly<Record<string, Ask>> = {
  get: (client, key, done) => client.get(key, LEVEL.quorum, done, 60_000),
  quorumGet: (client, key, done) => client.quorumGet(key, 0, done, 60_000),
  cas: (client, key, done) => {
    const id = clientOperationId(++client.counter, 1, 2);
    const request = { namespace: Namespace.key, key: Buffer.from(key), ttlMs: 0, id, isRepeated: false };
    // The key exists, so the comparison fails and its answer names what is there.
    client.serial(Opcode.cas, { ...request, expected: undefined, value: Buffer.from('new') }, done, 60_000);
  },
};

for (const [name, ask] of Object.entries(ASKED)) {
  test(`${name}: a node buffers a bounded amount of values, local or forwarded, for a client that does not read`, (t) => {
    const { cluster, world, session } = running(1, 4, 1);
    const keys = cluster.names.map((replica) => keyOf(cluster, replica));
    for (const key of keys) t.is(session.set('n1', key, 'x'.repeat(VALUE_BYTES)).error, undefined);
    const client = session.to('n1');
    const replies: BareReply[] = [];
    client.pause();
    client.together(() => {
      for (let index = 0; index < 600; index++) ask(client, keys[index % 4], (reply) => replies.push(reply));
    });
    world.run(world.nowMs + 10_000);
    client.resume();
    t.true(world.runUntil(() => replies.length === 600, world.nowMs + 60_000));
    const refused = replies.filter(({ error }) => error !== undefined);
    t.true(refused.every(({ error }) => error?.code === 'overloaded' && error.outcome === 'not-applied'));
    // The value that reached the bound, and the client's receive window.
    const most = SESSION_OUTPUT_MAX_BYTES / VALUE_BYTES + 1 + WINDOW_BYTES / VALUE_BYTES;
    t.true(replies.length - refused.length <= most, `${replies.length - refused.length} values`);
  });
}

test('a client with too much pending output is refused topology and status requests too', (t) => {
  const { world, session } = running(1, 1);
  t.is(session.set('n1', 'big', 'x'.repeat(VALUE_BYTES)).error, undefined);
  const client = session.to('n1');
  const codes: (string | undefined)[] = [];
  client.together(() => {
    for (let index = 0; index < 200; index++) client.get('big', LEVEL.one, () => {});
    for (const opcode of [Opcode.topology, Opcode.status])
      client.ask(opcode, 'x', ({ error }) => codes.push(error?.code));
  });
  t.true(world.runUntil(() => codes.length === 2, world.nowMs + 10_000));
  t.deepEqual(codes, ['overloaded', 'overloaded']);
});

for (const kind of ['get', 'quorumGet'] as const) {
  test(`${kind}: pending quorum reads of long values stay within a memory budget, and release it`, (t) => {
    const { cluster, world, session } = running(1, 3);
    t.is(session.set('n1', 'big', 'x'.repeat(VALUE_BYTES), LEVEL.all).error, undefined);
    const client = session.to('n1');
    const pending = (): number => cluster.node('n1').replication?.reads.pending ?? 0;
    for (const _ of [1, 2]) {
      let [answers, values, most] = [0, 0, 0];
      client.together(() => {
        for (let index = 0; index < 1500; index++) {
          client[kind]('big', 2, ({ error }) => {
            answers++;
            if (error === undefined) values++;
            else t.is(error.code, 'overloaded');
          });
        }
      });
      const areAnswered = (): boolean => {
        most = Math.max(most, pending());
        return answers === 1500;
      };
      t.true(world.runUntil(areAnswered, world.nowMs + 30_000));
      t.true(values > 0 && most > 0);
      t.true(most <= IN_FLIGHT_READ_VALUE_BYTES_MAX / VALUE_BYTES + 1, `${most} reads`);
    }
  });
}

/** A key whose only replica is the given node. */
function keyOf(cluster: SimCluster, replica: string): string {
  const { replication } = cluster.node(replica);
  for (let index = 0; index < 1000; index++) {
    const key = `key-${index}`;
    if (replication?.sets.ofHash(hashOf(cluster, key)).coordinates === true) return key;
  }
  throw new Error(`${replica} owns nothing`);
}
