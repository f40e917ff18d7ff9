import test from 'ava';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import type { RedisServer } from '../../src/redis/endpoint/redis-server.js';
import { Holding, UNCOUNTED_BYTES } from '../../src/server/admission/client-memory.js';
import { clientOn } from '../client/support/client-stage.js';
import { RedisStage } from '../harness/simulator/world/redis-stage.js';
import { SIM_REDIS_PORT } from '../harness/simulator/world/sim-redis.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { encoded, type Words } from './support/raw-redis.js';

const PAGE = 'v'.repeat(100_000);
const times = <Item>(length: number, item: (at: number) => Item): Item[] => Array.from({ length }, (_, at) => item(at));
const pass = ({ world }: RedisStage, ms: number): Promise<unknown> => world.play(world.nowMs + ms);

let machines = 0;

async function newStage(): Promise<RedisStage> {
  const stage = new RedisStage({ nodes: 1, hasUsualFuel: true, memoryBytesMax: 2 ** 27 });
  stage.world.network.behaviour.windowBytes = 256 * 1024;
  await stage.call('n1', ['SET', 'page', PAGE]);
  return stage;
}

/** A client on a machine of its own that sends its commands at once, but for the last `missingBytes`. */
function rawClient({ world }: RedisStage, commands: readonly Words[], missingBytes = 0) {
  const bytes = Buffer.from([['AUTH', redisPassword(TEST_KEYS.client.secret)], ...commands].map(encoded).join(''));
  const machine = `far${machines++}`;
  const heard = { tail: '', isClosed: false };
  const connection = world.createPorts(machine).transport.connect(
    { host: 'n1', port: SIM_REDIS_PORT },
    {
      onData: (data, _view, start, end) => {
        heard.tail = (heard.tail + Buffer.from(data.subarray(Math.max(start, end - 400), end))).slice(-400);
      },
      onClose: () => {
        heard.isClosed = true;
      },
    },
  );
  connection.write(bytes, 0, bytes.length - missingBytes);
  return { connection, heard, machine };
}

/** Stands in for many modest clients, which leave less than 130 kB of the node's client memory. */
function fillClientMemory({ cluster }: RedisStage): void {
  const { memory } = cluster.node('n1').redis as RedisServer;
  const evict = (): never => {
    throw new Error('a modest client was evicted');
  };
  for (let left = memory.bytesMax; left > 130_000; left -= UNCOUNTED_BYTES + 1)
    memory.resize(new Holding(evict), UNCOUNTED_BYTES + 1);
}

test('subscribers that lag on a slow link delay no other client', async (t) => {
  const stage = await newStage();
  const { world } = stage;
  const subscribers = times(3, () => rawClient(stage, [['SUBSCRIBE', 'feed']]));
  await stage.until(() => subscribers.every(({ heard }) => heard.tail.includes('feed')));
  for (const { machine } of subscribers) world.network.link('n1', machine).bytesPerMs = 3000;
  await stage.call('n1', ...times(1200, () => ['PUBLISH', 'feed', 'm'.repeat(8000)]));
  const beganMs = world.nowMs;
  await stage.call('n1', ['GET', 'page'], ['SET', 'page', PAGE]);
  t.true(world.nowMs - beganMs < 100, `${world.nowMs - beganMs} ms`);
});

test('writes behind unread replies run as they arrive', async (t) => {
  const stage = await newStage();
  rawClient(stage, [
    ...times(20, () => ['GET', 'page']),
    ...times(20, () => ['SET', 'row', PAGE]),
    ['INCR', 'done'],
  ]).connection.pause();
  await pass(stage, 2000);
  t.deepEqual(await stage.call('n1', ['EXISTS', 'done']), [':1\r\n']);
});

test('a short pipeline with long replies waits for its reader, and is dropped if that dies', async (t) => {
  const stage = await newStage();
  const [reader, dying] = ['read', 'late'].map((key) =>
    rawClient(stage, [...times(40, () => ['GET', 'page']), ['INCR', key]]),
  );
  for (const { connection } of [reader, dying]) connection.pause();
  await pass(stage, 6000);
  t.deepEqual(await stage.call('n1', ['EXISTS', 'read', 'late']), [':0\r\n']);
  dying.connection.destroy();
  reader.connection.resume();
  await stage.until(() => reader.heard.tail.endsWith(':1\r\n'));
  await pass(stage, 1000);
  t.deepEqual(await stage.call('n1', ['EXISTS', 'late']), [':0\r\n']);
});

test('at the limit of client memory, the connection that keeps most gets an error, whatever it keeps', async (t) => {
  const stage = await newStage();
  fillClientMemory(stage);
  const names = times(200, (at) => `${at}:`.padEnd(900, 'k'));
  const writes = times(2, () => ['SET', 'lost', PAGE]);
  const kinds: Record<string, Words[]> = {
    subscriptions: [['SUBSCRIBE', ...names]],
    watches: [
      ['SELECT', '16'],
      ['WATCH', ...names],
    ],
    waits: [['BLPOP', ...names, '0']],
    prefixes: [
      ['HELLO', '3'],
      ['CLIENT', 'TRACKING', 'ON', 'BCAST', ...names.flatMap((name) => ['PREFIX', name])],
    ],
    name: [['CLIENT', 'SETNAME', PAGE + PAGE]],
    transaction: [['MULTI'], ...writes],
    pipeline: [['BLPOP', 'never', '0'], ...writes],
    'half-sent': [['SET', 'lost', PAGE + PAGE]],
  };
  for (const [kind, commands] of Object.entries(kinds)) {
    const { heard } = rawClient(stage, commands, Number(kind === 'half-sent'));
    await stage.until(() => heard.isClosed);
    t.regex(heard.tail, /-ERR the connection is closed.* keep 144 MiB, and this connection had the most/, kind);
  }
  t.deepEqual(await stage.call('n1', ['SET', 'other', PAGE + PAGE], ['EXISTS', 'lost']), ['+OK\r\n', ':0\r\n']);
});

test('at the limit of client memory, a tracking client is told to drop its cache, and stays connected', async (t) => {
  const stage = await newStage();
  fillClientMemory(stage);
  const { heard } = rawClient(stage, [
    ['HELLO', '3'],
    ['SELECT', '16'],
    ['CLIENT', 'TRACKING', 'ON'],
    ['EXISTS', ...times(600, String)],
  ]);
  await stage.until(() => heard.tail.includes('invalidate\r\n_'));
  t.false(heard.isClosed);
});

test("a half-sent request of MemDB's own protocol counts as client memory", async (t) => {
  const stage = await newStage();
  const { world, cluster } = stage;
  const db = await world.settle(clientOn(cluster, 'far'), world.nowMs + 5000);
  const deliver = world.network.deliver.bind(world.network);
  let arrivedBytes = 0;
  world.network.deliver = (target, bytes, start, end) => {
    const taken = Math.min(end - start, 150_000 - arrivedBytes);
    arrivedBytes += taken;
    if (taken !== 0) deliver(target, bytes, start, start + taken);
  };
  fillClientMemory(stage);
  db.set('k', PAGE + PAGE).catch(() => {});
  await pass(stage, 300);
  t.is(cluster.ports('n1').telemetry.metric('client_evictions_total'), 1);
});
