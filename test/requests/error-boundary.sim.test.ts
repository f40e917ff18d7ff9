import { Role } from '@memdb/protocol';
import test from 'ava';
import { SentinelSession } from '../../src/redis/sentinel/sentinel-session.js';
import { StorageError } from '../../src/storage/log/storage-error.js';
import { LOGINS, RedisVictim, respOf } from '../harness/fuzz/redis-victim.js';
import { BareClient, LEVEL } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';
import { PLANTED } from '../harness/support/unexpected-errors.js';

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
  plant(partsOf().budgets.applications, 'refusalOf');
  failing.set('a', '1', LEVEL.quorum, () => {});
  world.run(world.nowMs + 100);
  t.deepEqual([failing.closed, other.closed, ...reported()], [true, false, 1, 'error native']);
  await victim.checkNeighbour();
});

test('an error while a Redis command is checked or answered closes only its connection, without a reply', async (t) => {
  const { victim, cluster, send, reported, partsOf } = start();
  plant(partsOf().budgets.applications, 'refusalOf');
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
    plant(partsOf().budgets.applications, 'refusalOfOperation');
    await send('SADD other member');
    t.is(await send(line), `+OK\r\n${answer}\r\n`);
  }
});

test('an error at the Sentinel port closes only its connection', async (t) => {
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
  plant(partsOf('n1').budgets.applications, 'refusalOfOperation');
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
      isChanging ? partsOf().writes : partsOf().budgets.applications,
      isChanging ? 'write' : 'refusalOf',
      new Error('a bug'),
    );
    client.set('a', '1', LEVEL.quorum, () => {});
    t.throws(() => world.run(world.nowMs + 100), { message: /a bug/ });
  }
});
