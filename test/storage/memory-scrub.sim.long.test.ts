import test from 'ava';
import { type BareClient, type BareReply, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { flipInMemory, places } from '../harness/simulator/faults/flip-bits.js';
import { storeOf } from '../harness/simulator/world/sim-anti-entropy.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

/** Two cycles of the scrub. */
const FOUND_WITHIN_MS = 45_000;
const KEYS = 50;

interface Running {
  readonly cluster: SimCluster;
  readonly world: SimWorld;
  readonly session: SimSession;
}

function running(seed: number): Running {
  const world = new SimWorld(seed);
  const cluster = new SimCluster(world, { nodes: 3 });
  cluster.start();
  cluster.awaitReady();
  const session = new SimSession(cluster);
  for (let key = 0; key < KEYS; key++) session.set('n1', `key-${key}`, `value-${key}`, LEVEL.all);
  return { cluster, world, session };
}

function flip({ cluster }: Running, name: string, key: string, byte: number, bit: number): void {
  const place = places(storeOf(cluster, name)).findLast((each) => each.key === key);
  if (place === undefined) throw new Error(`${name} does not hold ${key}`);
  flipInMemory(place, byte, bit);
}

/** Restarts a node that has exited because of damaged memory. */
function startAgain({ cluster, world }: Running, name: string): string {
  const ended = world.runUntil(() => !world.isRunning(name), world.nowMs + FOUND_WITHIN_MS);
  const { message = '' } = cluster.fatal.get(name) ?? {};
  if (!ended) throw new Error(`${name} goes on with damaged memory`);
  cluster.fatal.delete(name);
  cluster.start([name]);
  cluster.awaitReady();
  return message;
}

test('a node with damaged memory exits, reports the location, and has all its data after a restart', (t) => {
  // A flip in the checksum, the length, the kind, the stamp, the key, the value.
  for (const byte of [8, 20, 32]) {
    const run = running(byte);
    flip(run, 'n2', 'key-7', byte, 4);
    t.regex(startAgain(run, 'n2'), /log\/[0-9a-f]{16}\.seg at byte \d+ does not verify/);
    for (let key = 0; key < KEYS; key++) t.is(run.session.get('n2', `key-${key}`, LEVEL.one).value, `value-${key}`);
  }
});

/** What n1 answers; undefined when its connection ends instead. */
function answerOf(
  { world, session }: Running,
  request: (client: BareClient, done: (reply: BareReply) => void) => void,
): BareReply | undefined {
  let answer: BareReply | undefined;
  const client = session.to('n1');
  request(client, (reply) => {
    answer = reply;
  });
  world.runUntil(() => answer !== undefined || client.closed, world.nowMs + 10_000);
  return answer;
}

/** Offsets of bytes in a record where a flipped bit would change the result of a read. */
const SIGNIFICANT_BYTES = [10, 12, 30];

for (const [name, level] of [
  ['a quorum read', LEVEL.quorum],
  ['a read at one', LEVEL.one],
] as const) {
  test(`${name} through a node with a flipped bit in memory never returns a wrong value, even before the scrub finds it`, (t) => {
    for (const byte of SIGNIFICANT_BYTES) {
      const run = running(byte);
      flip(run, 'n1', 'key-7', byte, 4);
      const read = answerOf(run, (client, done) => client.get('key-7', level, done));
      t.true(read === undefined || read.value === 'value-7', `byte ${byte}: ${read?.value}`);
      startAgain(run, 'n1');
      t.is(run.session.get('n1', 'key-7', level).value, 'value-7');
    }
  });
}

/**
 * A write is stamped above its key's current stamp. If that were trusted unverified, one flipped bit would push the
 * Lamport clocks of all nodes so far ahead that no client's counter is ever accepted again.
 */
test('writing a key whose stored stamp has a flipped bit does not make any Lamport clock jump ahead', (t) => {
  for (const name of ['n1', 'n2']) {
    const run = running(3);
    flip(run, name, 'key-7', 22, 4);
    answerOf(run, (client, done) => client.set('key-7', 'second', LEVEL.all, done));
    startAgain(run, name);
    for (const each of run.cluster.names) {
      const clock = run.cluster.node(each).lamport?.current ?? 0;
      t.true(clock < 2 ** 32, `the clock of ${each} stands at ${clock}`);
    }
    // A restarted node continues from the end of its clock lease. The first write lets the others extend theirs.
    run.session.set('n1', 'other', '');
    run.world.run(run.world.nowMs + 1000);
    t.is(run.session.set('n1', 'key-7', 'third', LEVEL.all).error, undefined);
    t.is(run.session.get('n2', 'key-7').value, 'third');
  }
});
