import { Namespace, Opcode, OutgoingBuffer, PROBE_BYTE } from '@memdb/protocol';
import test from 'ava';
import { BareClient } from '../harness/simulator/actors/bare-client.js';
import type { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { hashedKey } from '../harness/simulator/checks/hashed-key.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { SimZones } from '../harness/simulator/world/sim-zones.js';
import { writeFrame } from '../harness/support/wire.js';
import { FAULTS, LONGEST_MS, NODES, REST_MS, Stage } from './support/silence-stage.js';

for (const words of [
  ['INCR', 'number'],
  ['GET', 'number'],
  ['SUBSCRIBE', 'news'],
  ['CLIENT', 'LIST'],
])
  test(`a resting node answers ${words[0]} soon after a peer has frozen`, (t) =>
    new Stage().play(async (stage) => {
      const [first, second] = [await stage.connect('n1'), await stage.connect('n3')];
      await stage.msOf(first, ['INCR', 'number']);
      await stage.pass(REST_MS);
      stage.world.pause('n1');
      const ms = await stage.msOf(second, words);
      t.true(ms < LONGEST_MS, `${ms} ms`);
    }));

test('a subscriber that was confirmed without a peer is closed only if it has missed a message', (t) =>
  new Stage().play(async (stage) => {
    const [publisher, early, missing, other] = await Promise.all(
      ['n1', 'n2', 'n2', 'n2'].map((node) => stage.connect(node)),
    );
    early.onPush = () => {};
    await stage.msOf(early, ['SUBSCRIBE', 'known']);
    await stage.msOf(publisher, ['PUBLISH', 'other', 'before']);
    stage.world.cut('n2', 'n1', { oneWay: true });
    await Promise.all([stage.msOf(missing, ['SUBSCRIBE', 'news']), stage.msOf(other, ['SUBSCRIBE', 'other'])]);
    for (const channel of ['news', 'known']) await stage.msOf(publisher, ['PUBLISH', channel, 'v']);
    stage.world.heal();
    await stage.pass(1000);
    t.deepEqual([early.isClosed, missing.isClosed, other.isClosed], [false, true, false]);
  }));

for (const [what, fault] of Object.entries(FAULTS))
  test(`a working node leaves a peer that ${what} quickly`, async (t) => {
    await new Stage().play(async (stage) => {
      await stage.keepWriting('n1');
      fault(stage.world, 'n2', true);
      const health = stage.cluster.node('n1').replication?.health;
      const { number } = stage.cluster.node('n2');
      let ms = 0;
      for (; health?.isAnswering(number) && !health.isDiskStalled(number); ms++) await stage.pass(1);
      t.true(ms >= 50 && ms <= (what === 'has a hung disk' ? 160 : 100), `${ms}`);
    });
  });

test('a peer that has paused twice gets twice its longest pause', (t) =>
  new Stage().play(async (stage) => {
    await stage.keepWriting('n1');
    for (const ms of [150, 150]) await stage.pause('n2', ms).then(() => stage.pass(300));
    stage.world.pause('n2');
    const ms = await stage.msUntilLeft('n1', 'n2');
    t.true(ms > 250 && ms < 400, `${ms} ms`);
  }));

test('a peer that runs for a tenth of the time, as a throttled container does, is left only at first', (t) =>
  new Stage().play(async (stage) => {
    await stage.keepWriting('n1');
    const health = stage.cluster.node('n1').replication?.health;
    const { number } = stage.cluster.node('n2');
    const leftIn: number[] = [];
    for (let period = 0; period < 30; period++) {
      stage.world.pause('n2');
      await stage.pass(95);
      if (health?.isAnswering(number) === false) leftIn.push(period);
      stage.world.resume('n2');
      await stage.pass(5);
    }
    t.true(leftIn.length > 0 && Math.max(...leftIn) < 4, `${leftIn}`);
  }));

test('cluster.silent_after lengthens the wait for a peer, and for its disk', async (t) => {
  const waitsMs: number[] = [];
  for (const fault of [FAULTS.freezes, FAULTS['has a hung disk']])
    await new Stage({ silentAfterMs: 400 }).play(async (stage) => {
      await stage.keepWriting('n1');
      fault(stage.world, 'n2', true);
      waitsMs.push(Math.round((await stage.msUntilLeft('n1', 'n2')) / 100));
    });
  t.deepEqual(waitsMs, [4, 6]);
});

test('a round that one replica has refused does not wait for a silent one', (t) =>
  new Stage().play(async (stage) => {
    const [first, second] = [await stage.connect('n1'), await stage.connect('n2')];
    await stage.msOf(first, ['INCR', 'number']);
    await stage.keepWriting('n2');
    stage.world.pause('n1');
    await stage.pass(150);
    // This ballot stands for a rival of which the next proposer has not heard.
    const { replication, lamport } = stage.cluster.node('n3');
    const { bytes, hash } = hashedKey('number', stage.cluster.topology ?? { hashSeed: 0, partitions: 1 });
    const ballot = { counter: (lamport?.current ?? 0) + 1_000_000, node: 1, generation: 1 };
    replication?.serial.acceptor.prepare(Namespace.key, hash, bytes, ballot, () => {});
    const ms = await stage.msOf(second, ['INCR', 'number']);
    t.true(ms < 100, `${ms} ms`);
  }));

for (const victim of ['n1', 'n3'])
  test(`reads and scans do not ask ${victim} once it is silent`, (t) =>
    new Stage().play(async (stage) => {
      const connection = await stage.connect('n2');
      await stage.keepWriting('n2');
      stage.world.pause(victim);
      await stage.msUntilLeft('n2', victim);
      await stage.pass(20);
      const reads = [['SCAN', '0'], ...['a', 'b', 'c', 'd', 'e', 'f'].map((key) => ['GET', key])];
      for (const words of reads) t.true((await stage.msOf(connection, words)) < 40, `${words}`);
    }));

test('watches that begin during a short pause of a peer get no gap from it', (t) =>
  new Stage().play(async (stage) => {
    const subscribers: RedisConnection[] = [];
    await stage.keepWriting('n2');
    // The first watch waits for the peer, and the second takes over what is known of its log.
    for (const [database, pauseMs] of [
      [1, 170],
      [2, 600],
    ]) {
      const subscriber = await stage.connect('n2');
      subscribers.push(subscriber);
      const paused = stage.pause('n1', pauseMs);
      await stage.pass(pauseMs / 3);
      t.true((await stage.msOf(subscriber, ['PSUBSCRIBE', `__keyspace@${database}__:*`])) < LONGEST_MS);
      await paused;
      await stage.pass(1500);
    }
    t.deepEqual(
      subscribers.map(({ isClosed }) => isClosed),
      [false, false],
    );
  }));

test('a large atomic database outlasts a short pause or stall of its proposer, and a small one moves', (t) =>
  new Stage({ segmentBytes: 16 * 2 ** 20, valueBytesMax: 2 ** 21 }).play(async (stage) => {
    const moves = (): number => stage.total('proposer_moves_total', { reason: 'unfit' });
    const [large, small] = [await stage.connect('n1', ['SELECT', '16']), await stage.connect('n1', ['SELECT', '17'])];
    for (let count = 0; count < 17; count++) await stage.msOf(large, ['SET', `${count}`, 'v'.repeat(2 ** 20)]);
    await stage.msOf(small, ['SET', 'k', 'v']);
    await stage.keepWriting('n2');
    const movesIn = async (database: string, fault: string, ms: number): Promise<number> => {
      await stage.pass(5000);
      const [connection, before] = [await stage.connect('n2', ['SELECT', database]), moves()];
      FAULTS[fault](stage.world, 'n1', true);
      await Promise.all([
        stage.msOf(connection, ['INCR', 'number']),
        stage.pass(ms).then(() => FAULTS[fault](stage.world, 'n1', false)),
      ]);
      return moves() - before;
    };
    t.is(await movesIn('16', 'freezes', 300), 0);
    t.is(await movesIn('17', 'freezes', 400), 1);
    await stage.pass(15_000);
    t.is(await movesIn('16', 'has a hung disk', 600), 0);
    t.is(await movesIn('16', 'freezes', 800), 1);
  }));

test('a pause of its own makes a node leave nobody', (t) =>
  new Stage().play(async (stage) => {
    await stage.keepWriting('n1');
    for (let count = 0; count < 5; count++) {
      await stage.pause('n1', 300);
      t.is(await stage.msUntilLeft('n1', 'n2', 130 + count), Number.POSITIVE_INFINITY);
    }
  }));

test('neither distance nor syncs of 200 ms move a key again and again', async (t) => {
  for (const stage of [new Stage({}, new SimZones([140, 70, 200])), new Stage()])
    await stage.play(async () => {
      const connections = await Promise.all(NODES.map((node) => stage.connect(node)));
      const addAtAll = async (times: number): Promise<void> => {
        for (let count = 0; count < times; count++)
          await Promise.all(connections.map((one) => stage.msOf(one, ['INCR', 'number'])));
      };
      if (stage.world.network.zones === undefined)
        for (const node of NODES) Object.assign(stage.world.disk(node).behaviour, { syncMsMin: 200, syncMsMax: 200 });
      await addAtAll(5);
      const moves = stage.total('proposer_moves_total', { reason: 'unfit' });
      await addAtAll(20);
      t.is(stage.total('proposer_moves_total', { reason: 'unfit' }), moves);
    });
});

/** The error codes of probes that are sent every 20 ms from now on. */
async function probesOf(stage: Stage, node: string, cause: () => void): Promise<(string | undefined)[]> {
  const client = new BareClient(stage.ports, { host: node, port: SIM_PORT });
  const codes: (string | undefined)[] = [];
  await stage.pass(100);
  cause();
  for (let count = 1; count <= 10; count++, await stage.pass(20)) {
    const out = new OutgoingBuffer();
    writeFrame(out, Opcode.ping, 0, count, 1000, 0, 0, Uint8Array.of(PROBE_BYTE));
    client.expectRaw(count, ({ error }) => codes.push(error?.code));
    client.sendRaw(out.bytes.slice(0, out.end));
  }
  return codes;
}

test('a node refuses probes once it is cut off, even at rest, or its disk stalls; not for a lost peer', async (t) => {
  const cases = [
    { fault: 'is cut off', victim: 'n1', first: [4, 6] },
    { fault: 'is cut off', victim: 'n1', first: [4, 7], isResting: true },
    { fault: 'has a hung disk', victim: 'n1', first: [6, 9] },
    { fault: 'is cut off', victim: 'n2', first: [-1, -1] },
  ];
  for (const { fault, victim, first, isResting } of cases)
    await new Stage().play(async (stage) => {
      await (isResting ? stage.pass(REST_MS) : stage.keepWriting('n1'));
      const codes = await probesOf(stage, 'n1', () => FAULTS[fault](stage.world, victim, true));
      const at = codes.indexOf('unavailable');
      t.true(codes.length === 10 && at >= first[0] && at <= first[1], `${victim} ${fault}: ${codes}`);
    });
});
