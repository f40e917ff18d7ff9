import { BodyReader, Opcode, ProtocolError, Role } from '@memdb/protocol';
import test from 'ava';
import { Monitors } from '../../src/redis/admin/monitors.js';
import { NodeDatabase } from '../../src/redis/endpoint/node-database.js';
import { RedisSession } from '../../src/redis/endpoint/redis-session.js';
import { SentinelSession } from '../../src/redis/sentinel/sentinel-session.js';
import { Batch } from '../../src/server/batch.js';
import { Operations } from '../../src/server/operations.js';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { LOGINS, RedisVictim, respOf } from '../harness/fuzz/redis-victim.js';
import { BareClient, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { RedisConnection } from '../harness/simulator/actors/redis-connection.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { written } from '../harness/support/protocol-frames.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { PLANTED } from '../harness/support/unexpected-errors.js';
import { writeFrame } from '../harness/support/wire.js';

/** Makes the next call of a method throw. */
function plant(
  owner: object | undefined,
  method: string,
  error: Error = new TypeError(`${PLANTED} in ${method}`),
): void {
  const original = Object.getOwnPropertyDescriptor(owner, method);
  const fail = (): never => {
    if (original === undefined) Reflect.deleteProperty(owner as object, method);
    else Object.defineProperty(owner, method, original);
    throw error;
  };
  Object.defineProperty(owner, method, { value: fail, configurable: true });
}

function start(nodes = 1) {
  const victim = new RedisVictim(nodes);
  const { world, cluster } = victim;
  const program = world.createPorts('program');
  const send = async (line: string, port: 'plain' | 'cluster' | 'sentinel' = 'plain', host = 'n1') => {
    const words = line.split(', ').map((command) => command.split(' '));
    return (await victim.send(port, [respOf([LOGINS[0], ...words])], 500, host))[0];
  };
  const connect = (host = 'n1') => {
    const client = new BareClient(program, { host, port: SIM_PORT }, TEST_KEYS.client, Role.client);
    world.runUntil(() => client.ready, world.nowMs + 5000);
    return client;
  };
  const reported = (host = 'n1') => {
    const { telemetry } = cluster.ports(host);
    const lines = telemetry.lines.filter(({ event }) => event === 'unexpected-error');
    return [
      telemetry.metric('unexpected_errors_total'),
      ...lines.map(({ level, fields }) => `${level} ${fields.door}`),
    ];
  };
  const partsOf = (host = 'n1') =>
    cluster.node(host).replication as NonNullable<ReturnType<typeof cluster.node>['replication']>;
  return { victim, world, cluster, send, connect, reported, partsOf };
}

test('an error while a native request is checked closes only its connection', async (t) => {
  const { victim, world, connect, reported, partsOf } = start();
  const [failing, other] = [connect(), connect()];
  t.deepEqual(reported(), [0]);
  plant(partsOf().applications, 'refusalOfWrite');
  failing.set('a', '1', LEVEL.quorum, () => {});
  world.run(world.nowMs + 100);
  t.deepEqual([failing.closed, other.closed, ...reported()], [true, false, 1, 'error native']);
  await victim.checkNeighbour();
});

test('an error while a Redis command is checked or answered closes only its connection, without a reply', async (t) => {
  const { victim, cluster, send, reported, partsOf } = start();
  plant(partsOf().applications, 'refusalOfWrite');
  t.notRegex(await send('SET a 1, PING'), /PONG|-ERR/, 'on the fast path');
  plant(cluster.node('n1').redis?.traffic, 'errorStatsOf');
  t.notRegex(await send('INFO errorstats, PING', 'cluster'), /PONG|-ERR/, 'in a promise');
  t.deepEqual(reported(), [2, 'error redis', 'error redis']);
  await victim.checkNeighbour();
});

test('a command that has failed halfway leaves nothing in the way of the next connection', async (t) => {
  const { send, partsOf } = start();
  for (const [line, answer] of [
    ['HSET h f v', ':1'],
    ['EVAL return(7) 1 k', ':7'],
  ]) {
    plant(partsOf().applications, 'refusalOfWrite');
    await send('SADD other member');
    t.is(await send(line), `+OK\r\n${answer}\r\n`);
  }
});

test.serial('a transaction that has failed halfway does not enter the frame that connections share', async (t) => {
  const { victim, send, reported } = start();
  await send('SELECT 16, SET a 1');
  plant(Operations.prototype, 'admitTransaction');
  const inputs = ['MULTI, SET a unchecked, SET b unchecked, EXEC, SET c 1', 'SET d 1, INCR d'].map((line) =>
    respOf([LOGINS[0], ...`SELECT 16, ${line}`.split(', ').map((command) => command.split(' '))]),
  );
  const [, other] = await victim.send('plain', inputs, 500);
  t.is(other, '+OK\r\n+OK\r\n+OK\r\n:2\r\n');
  t.regex(await send('SELECT 16, MGET a b c'), /\*3\r\n\$1\r\n1\r\n\$-1\r\n\$1\r\n1\r\n$/);
  t.deepEqual(reported(), [1, 'error redis']);
});

test.serial('a batch that has failed halfway gives back the memory that batches share', (t) => {
  const { world, connect, reported } = start();
  const { run } = Operations.prototype;
  const keys = Array.from({ length: 16 }, (_, at) => `key ${at}`);
  const writer = connect();
  for (const key of keys) {
    writer.set(key, 'x'.repeat(225_000), LEVEL.quorum, ({ error }) => t.is(error, undefined));
    world.run(world.nowMs + 100);
  }
  let isRefused = false;
  t.teardown(() => Object.assign(Operations.prototype, { run }));
  Operations.prototype.run = function (request) {
    isRefused ||= request.target.saturation !== undefined;
    if (request.correlation === keys.length && request.target instanceof Batch) throw new TypeError(PLANTED);
    run.call(this, request);
  };
  for (let round = 0; round < 20; round++) {
    connect().getMany([...keys, 'last'], LEVEL.quorum, () => {});
    world.run(world.nowMs + 50);
  }
  t.deepEqual([isRefused, reported()[0]], [false, 20]);
});

test.serial('an error in what a Redis command leaves for later closes only its connection', async (t) => {
  const { victim, world, send, reported } = start(3);
  const script = "EVAL return{redis.call('incr',KEYS[1]),redis.call('publish','c','m')} 1 k";
  await send(`SELECT 16, ${script}`);
  plant(NodeDatabase.prototype, 'publish');
  t.notRegex(await send(`SELECT 16, ${script}`), /-ERR/, 'the messages of a script');
  t.deepEqual(reported(), [1, 'error redis']);

  const monitor = new RedisConnection(world.createPorts('monitor', true), 'n2', [['MONITOR']]);
  monitor.onPush = () => {};
  await world.play(world.nowMs + 100);
  const { describe } = Monitors.prototype;
  Monitors.prototype.describe = function (state, request) {
    if (request.word(0) === 'EXEC') plant(Object.assign(Monitors.prototype, { describe }), 'report');
    return describe.call(this, state, request);
  };
  await send('SELECT 16, MULTI, SET a 1, EXEC');
  t.deepEqual([monitor.isClosed, reported()[0]], [false, 2], 'the report of a transaction to the monitors');

  plant(RedisSession.prototype, 'push');
  t.is(await send('SET a 1'), '+OK\r\n+OK\r\n');
  t.deepEqual([monitor.isClosed, ...reported('n2')], [true, 1, 'error redis'], 'a line for a monitor at a peer');
  await victim.checkNeighbour();
});

test.serial('an error at the Sentinel port closes only its connection', async (t) => {
  const { victim, send, reported } = start();
  const { onData } = SentinelSession.prototype;
  SentinelSession.prototype.onData = function (...input) {
    SentinelSession.prototype.onData = onData;
    plant(this.state, 'run');
    onData.apply(this, input);
  };
  t.is(await send('PING', 'sentinel'), '');
  t.is(await send('PING', 'sentinel'), '+OK\r\n+PONG\r\n');
  t.deepEqual(reported(), [1, 'error sentinel']);
  await victim.checkNeighbour();
});

test('an error in what a peer forwards for its client fails that request, and keeps the link', async (t) => {
  const { victim, cluster, send, reported, partsOf } = start(3);
  await send('SELECT 16, SET a 1');
  plant(partsOf('n1').applications, 'refusalOfWrite');
  const dialled = () => cluster.ports('n1').telemetry.metric('connections_accepted_total');
  const before = dialled();
  t.regex(await send('SELECT 16, SET a 2', 'plain', 'n2'), /-INDOUBT .*unexpected-error/);
  t.deepEqual([dialled(), ...reported()], [before, 1, 'error peer']);
  await victim.checkNeighbour();
});

test('an error in code that changes the log or Paxos state ends the node, through whichever door', async (t) => {
  const schedules: [owner: (parts: ReturnType<ReturnType<typeof start>['partsOf']>) => object, string, string?][] = [
    [({ writes }) => writes, 'write'],
    [({ writes }) => writes, 'write', 'SET a 1'],
    [({ writes }) => writes, 'write', 'MSET a 1 b 2'],
    [({ keys }) => keys, 'runSerially', 'HSET a b c'],
    [({ keys }) => keys, 'runSerially', 'SET a 1, RENAME a b'],
  ];
  for (const [owner, method, line] of schedules) {
    const { world, cluster, send, connect, reported, partsOf } = start();
    const client = connect();
    plant(owner(partsOf()), method);
    if (line === undefined) client.set('a', '1', LEVEL.quorum, () => {});
    await t.throwsAsync(send(line ?? 'PING'), { message: `${PLANTED} in ${method}` }, line);
    t.deepEqual([world.isRunning('n1'), cluster.fatal.size, ...reported()], [false, 1, 0]);
  }
});

test('so does an error in the add or the deletion of a counter', async (t) => {
  for (const add of [{ amount: 1n, ttlMs: 0 }, undefined]) {
    const { world, cluster, send, connect, reported, partsOf } = start();
    const client = connect();
    const { adds, reads } = partsOf().counters;
    plant(add ? adds : reads, add ? 'add' : 'read');
    client.counterChange('c', LEVEL.quorum, add, () => {});
    await t.throwsAsync(send('PING'), { message: new RegExp(PLANTED) });
    t.deepEqual([world.isRunning('n1'), cluster.fatal.size, ...reported()], [false, 1, 0]);
  }
});

test('a protocol error is no exception there', async (t) => {
  const { send, partsOf } = start();
  plant(partsOf().writes, 'write', new ProtocolError('bad-request', 0, PLANTED));
  await t.throwsAsync(send('SET a 1'), { instanceOf: ProtocolError });
});

test.serial('an error in the decoder of a reconfiguration or a backup closes only its connection', (t) => {
  const { world, cluster, connect, reported } = start();
  for (const [opcode, method] of [
    [Opcode.epochChange, 'u8'],
    [Opcode.backupClose, 'u32'],
  ] as const) {
    const client = connect();
    plant(BodyReader.prototype, method);
    client.sendRaw(written((out) => writeFrame(out, opcode, 0, 1, 100, 7, 1, new Uint8Array(4))));
    world.run(world.nowMs + 20);
    t.true(client.closed);
  }
  t.deepEqual([cluster.fatal.size, reported()[0]], [0, 2]);
});

test('damaged memory ends the node, also if a door meets it', async (t) => {
  const { cluster, send } = start();
  plant(cluster.node('n1').redis?.traffic, 'errorStatsOf', new StorageError('damaged-memory', 'f', 0, 'a bit'));
  await t.throwsAsync(send('INFO errorstats'), { message: 'a bit' });
});

test('in the simulator, an error on either side of the boundary fails the run', async (t) => {
  for (const isChanging of [false, true]) {
    const { world, connect, partsOf } = start();
    const client = connect();
    plant(
      isChanging ? partsOf().writes : partsOf().applications,
      isChanging ? 'write' : 'refusalOfWrite',
      new Error('a bug'),
    );
    client.set('a', '1', LEVEL.quorum, () => {});
    t.throws(() => world.run(world.nowMs + 100), { message: /a bug/ });
  }
});
