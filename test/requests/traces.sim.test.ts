import { clientOperationId, Namespace, Opcode } from '@memdb/protocol';
import test from 'ava';
import { type BareClient, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import type { RecordedLine } from '../harness/simulator/world/sim-telemetry.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** One operation in this many is traced. */
const SAMPLED = 64;

interface Traced {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  /** A node's log lines about operations. */
  readonly lines: (name: string) => RecordedLine[];
}

function running(nodes: number, seed = 1): Traced {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes });
  cluster.start();
  cluster.awaitReady();
  const isAbout = ({ event }: RecordedLine): boolean => event === 'operation' || event === 'slow-operation';
  const lines = (name: string): RecordedLine[] => cluster.ports(name).telemetry.lines.filter(isAbout);
  return { world, cluster, session: new SimSession(cluster), lines };
}

/** The log lines of all nodes about the one operation that `n1` traced. */
function tracedLines({ world, cluster, lines }: Traced): { own: RecordedLine; others: RecordedLine[] } {
  world.run(world.nowMs + 1000);
  const [own, ...more] = lines('n1').filter(({ fields }) => fields.path !== 'replica');
  if (own === undefined || more.length !== 0) throw new Error(`n1 logged ${more.length} operations\n${cluster.log()}`);
  const others = cluster.names.flatMap((name) => (name === 'n1' ? [] : lines(name)));
  return { own, others: others.filter(({ fields }) => fields.requestId === own.fields.requestId) };
}

test('a traced write logs its stages, and each replica logs its part under the same id', (t) => {
  const traced = running(3);
  for (let at = 0; at < SAMPLED; at++) traced.session.set('n1', `key-${at}`, 'value', LEVEL.all);
  const { own, others } = tracedLines(traced);
  t.regex(String(own.fields.requestId), /^0001[0-9a-f]{12}$/);
  t.deepEqual([own.fields.operation, own.fields.consistency, own.fields.path], ['set', 'all', 'coordinated']);
  for (const stage of [/log \d+/, /node 2 \d+/, /node 3 \d+/]) t.regex(String(own.fields.stages), stage);
  t.is(others.length, 2);
  for (const { fields } of others) {
    t.deepEqual([fields.path, fields.from, fields.keyHash], ['replica', 1, own.fields.keyHash]);
  }
});

test('reads and the Paxos rounds of serial keys are traced too', (t) => {
  const reads = running(3, 2);
  for (let at = 0; at < SAMPLED; at++) reads.session.get('n1', `key-${at}`);
  const read = tracedLines(reads);
  t.regex(String(read.own.fields.stages), /node [23] \d+.*quorum \d+/);
  t.is(read.others.length, 1);

  const rounds = running(3, 3);
  const client = rounds.session.to('n1');
  for (let at = 0; at < SAMPLED; at++) {
    let isDone = false;
    const request = {
      namespace: Namespace.key,
      key: Buffer.from(`key-${at}`),
      ttlMs: 0,
      id: undefined,
      isRepeated: false,
    };
    client.serial(Opcode.get, { ...request, expected: undefined, value: undefined }, () => {
      isDone = true;
    });
    rounds.world.runUntil(() => isDone, rounds.world.nowMs + 5000);
  }
  const { own, others } = tracedLines(rounds);
  t.is(own.fields.consistency, 'serial');
  t.true(others.length >= 1);
});

/** Sends `SAMPLED` requests one after another; the last is traced. */
function sendUntilSampled(
  { world, session }: Traced,
  ask: (client: BareClient, at: number, done: () => void) => void,
): void {
  for (let at = 0; at < SAMPLED; at++) {
    let isDone = false;
    const client = session.to('n1');
    ask(client, at, () => {
      isDone = true;
    });
    if (!world.runUntil(() => isDone, world.nowMs + 5000)) throw new Error(`no answer to request ${at}`);
  }
}

test('counter adds and reads are counted, timed and traced, by kind and consistency', (t) => {
  const adds = running(3, 6);
  sendUntilSampled(adds, (client, at, done) =>
    client.counterAdd(`counter-${at}`, LEVEL.all, 1n, ({ error }) => {
      t.is(error, undefined);
      done();
    }),
  );
  const add = tracedLines(adds);
  t.deepEqual([add.own.fields.operation, add.own.fields.path], ['counterAdd', 'coordinated']);
  for (const stage of [/log \d+/, /node 2 \d+/, /node 3 \d+/]) t.regex(String(add.own.fields.stages), stage);
  t.is(add.others.length, 2);

  const reads = running(3, 7);
  sendUntilSampled(reads, (client, at, done) => client.counterGet(`counter-${at}`, LEVEL.quorum, done));
  const read = tracedLines(reads);
  t.is(read.own.fields.operation, 'counterGet');
  t.regex(String(read.own.fields.stages), /node [23] \d+.*quorum \d+/);
  t.is(read.others.length, 1);

  const rounds = running(3, 8);
  sendUntilSampled(rounds, (client, at, done) => {
    const name = Buffer.from(`counter-${at}`);
    const id = clientOperationId(++client.counter, 1, 2);
    client.serialAdd({ name, amount: 1n, id, isRepeated: false }, (reply) => {
      t.is(reply.number, 1n);
      done();
    });
  });
  const round = tracedLines(rounds);
  t.deepEqual([round.own.fields.consistency, round.own.fields.path], ['serial', 'serial']);
  t.true(round.others.length >= 1);
  // Another node may have been the proposer.
  const stages = [round.own, ...round.others].map(({ fields }) => fields.stages).join('; ');
  t.regex(stages, /preparing \d+.*accepting \d+/);

  for (const [traced, operation, consistency] of [
    [adds, 'counterAdd', 'all'],
    [reads, 'counterGet', 'quorum'],
    [rounds, 'counterAdd', 'serial'],
  ] as const) {
    const { telemetry } = traced.cluster.ports('n1');
    t.is(telemetry.metric('operation_seconds', { operation, consistency }), 1);
    t.is(telemetry.metric('operations_total', { operation, consistency }), SAMPLED);
  }
});

test('a forwarded request keeps its trace id at the node that executes it', (t) => {
  const traced = running(6, 4);
  for (let at = 0; at < 12 * SAMPLED; at++) traced.session.set('n1', `key-${at}`, 'value');
  const { world, cluster, lines } = traced;
  world.run(world.nowMs + 1000);
  const forwarded = lines('n1').filter(({ fields }) => fields.path === 'forwarded');
  t.true(forwarded.length > 0);
  for (const { fields } of forwarded) {
    t.regex(String(fields.stages), /sent to node \d 0/);
    const elsewhere = cluster.names.flatMap((name) => (name === 'n1' ? [] : lines(name)));
    const same = elsewhere.filter((line) => line.fields.requestId === fields.requestId);
    t.is(same.filter((line) => line.fields.path === 'coordinated').length, 1);
    t.is(same.filter((line) => line.fields.path === 'replica').length, 2);
  }
});

test('the delay of a slow replica is visible in its own log lines and in the trace at the coordinator', (t) => {
  const traced = running(3, 5);
  for (let at = 0; at < SAMPLED - 1; at++) traced.session.set('n1', `key-${at}`, 'value', LEVEL.all);
  Object.assign(traced.world.disk('n3').behaviour, { slowChance: 1, slowMs: 300 });
  traced.session.set('n1', 'slow', 'value', LEVEL.all);
  const { own, others } = tracedLines(traced);
  t.is(own.event, 'slow-operation');
  t.regex(String(own.fields.stages), /node 2 \d{1,2}, node 3 3\d\d/);
  t.deepEqual(others.map(({ event }) => event).sort(), ['operation', 'slow-operation']);
});
