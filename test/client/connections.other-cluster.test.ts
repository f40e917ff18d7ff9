import { dialFailedError } from '@memdb/client/parts/request/failures.js';
import test from 'ava';
import { FakeCluster, FakeServer } from '../harness/support/fake-server.js';
import { FakeWorld } from '../harness/support/fake-world.js';

const OTHER = new Uint8Array(16).fill(5);

/** A second cluster with the same access keys. Its key `who` has the value B, and that of `fake` has A. */
function anotherCluster(fake: FakeWorld): FakeCluster {
  const other = new FakeCluster();
  other.clusterId = OTHER;
  other.epoch = 50;
  other.values.set('who', new TextEncoder().encode('B'));
  fake.cluster.values.set('who', new TextEncoder().encode('A'));
  return other;
}

/** A node of `cluster` starts at the address of the node `n`, which is gone. */
function takeOver(fake: FakeWorld, cluster: FakeCluster, number: number): FakeServer {
  const host = `n${number}`;
  if (fake.world.isRunning(host)) fake.world.crash(host);
  const server = new FakeServer(cluster, number, fake.world.createPorts(host), { host, port: 10_000 });
  server.listen();
  return server;
}

test('a client reports and ignores a node of another cluster that took over an address', async (t) => {
  const fake = new FakeWorld();
  const other = anotherCluster(fake);
  const db = await fake.connect();
  const errors: string[] = [];
  db.on('error', ({ message }) => errors.push(message));
  takeOver(fake, other, 2);
  await fake.pass(3000);
  for (let count = 0; count < 20; count++) t.is(await fake.settle(db.get('who')), 'A');
  t.regex(errors[0] ?? '', /n2:10000 is of another cluster.*05050505-/);
  t.is(other.requests.length, 0);
});

test('a client whose nodes are all gone never reads from another cluster, and reconnects when its own returns', async (t) => {
  const fake = new FakeWorld();
  const other = anotherCluster(fake);
  const db = await fake.connect();
  for (const number of [1, 2, 3]) takeOver(fake, other, number);
  await fake.pass(1000);
  const error = await fake.failure(db.get('who'));
  t.is(error.code, 'unavailable');
  t.regex(error.message, /n\d:10000 is of another cluster/);
  t.is(other.requests.length, 0);
  fake.world.crash('n1');
  Object.assign(fake.server(1), { ports: fake.world.createPorts('n1') });
  fake.server(1).listen();
  await fake.pass(3000);
  t.is(await fake.settle(db.get('who')), 'A');
});

test('a client does not use a node that took over an address and bootstraps another cluster afterwards', async (t) => {
  const fake = new FakeWorld();
  const other = anotherCluster(fake);
  const db = await fake.connect();
  other.clusterId = new Uint8Array(16);
  takeOver(fake, other, 2);
  await fake.pass(3000);
  other.clusterId = OTHER;
  await fake.pass(1000);
  for (let count = 0; count < 20; count++) await fake.settle(db.get(`key:${count}`));
  await fake.pass(1000);
  t.is(db.topology?.epoch, 1);
  t.is(await fake.settle(db.get('who')), 'A');
});

test('a new client picks the cluster that most of its seeds belong to, regardless of which answers first', async (t) => {
  const fake = new FakeWorld();
  takeOver(fake, anotherCluster(fake), 9);
  const db = await fake.connect({ seeds: ['n9:10000', 'n1:10000', 'n2:10000'] });
  t.is(await fake.settle(db.get('who')), 'A');
  t.is(db.stats.connections, 3);
});

test('a new client whose seeds are tied between two clusters uses neither, and names the addresses of both', async (t) => {
  const fake = new FakeWorld();
  const other = anotherCluster(fake);
  takeOver(fake, other, 9);
  const db = fake.create({ seeds: ['n9:10000', 'n1:10000'] });
  const read = db.get('who');
  const error = await fake.failure(db.ready());
  t.is(error.code, 'wrong-cluster');
  t.regex(error.message, /n9:10000 to 05050505-.*; n1:10000 to 09090909-/);
  await fake.failure(read);
  t.deepEqual(other.requests, []);
});

test('seeds that are aliases of advertised addresses count as one cluster, and their connections are kept', async (t) => {
  const fake = new FakeWorld();
  for (const number of [1, 2, 3]) fake.server(number).listen({ host: `alias${number}`, port: 10_000 });
  for (const server of fake.cluster.servers) server.address = { host: `n${server.number}`, port: 10_000 };
  const db = await fake.connect({ seeds: ['alias1:10000', 'alias2:10000', 'alias3:10000'] });
  t.is(db.stats.connections, 3);
});

/** Three nodes that listen at alias1 to alias3, and advertise unreachable addresses. */
function behindAliases(): { fake: FakeWorld; seeds: string[] } {
  const fake = new FakeWorld();
  for (const server of fake.cluster.servers) {
    server.listen({ host: `alias${server.number}`, port: 10_000 }, () => {
      server.address = { host: `inner${server.number}`, port: 10_000 };
    });
  }
  fake.world.run(1);
  return { fake, seeds: [1, 2, 3].map((number) => `alias${number}:10000`) };
}

test('a client that cannot reach the advertised addresses connects through its seeds, also when reconnecting', async (t) => {
  const { fake, seeds } = behindAliases();
  const db = await fake.connect({ seeds, connectionsPerNode: 2 });
  await fake.pass(500);
  t.is(db.stats.connections, 6);
  const taken = () => fake.cluster.servers.map(({ connectionsTaken }) => connectionsTaken);
  t.deepEqual(taken(), [2, 2, 2]);
  for (const session of fake.server(2).sessions) session.connection.destroy();
  await fake.pass(500);
  t.is(db.stats.connections, 6);
  t.deepEqual(taken(), [2, 4, 2]);
});

test('a client finds a late node that is reachable only at its seed address, without redialling the other seeds', async (t) => {
  const { fake, seeds } = behindAliases();
  fake.server(3).refusesKeys = true;
  const db = await fake.connect({ seeds });
  const errors: Error[] = [];
  db.on('error', (error) => errors.push(error));
  await fake.pass(3000);
  t.is(db.stats.connections, 2);
  fake.server(3).refusesKeys = false;
  await fake.pass(1100);
  t.is(db.stats.connections, 3);
  t.deepEqual([fake.server(1).connectionsTaken, fake.server(2).connectionsTaken, errors], [1, 1, []]);
});

test('when every IP address of a host name refuses the connection, the error lists each of them', (t) => {
  const cause = new AggregateError([new Error('ECONNREFUSED ::1:9'), new Error('ECONNREFUSED 127.0.0.1:9')]);
  t.regex(dialFailedError({ host: 'localhost', port: 9 }, cause).message, /: ECONNREFUSED ::1:9; ECONNREFUSED 127/);
});
