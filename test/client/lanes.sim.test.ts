import type { Client } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { clientOn, pass, withClient } from './support/client-stage.js';

const LEASE = { leaseMs: 1000 };
const PATIENT = { timeoutMs: 60_000 };
const VALUE = 'v'.repeat(10_000);
const KEYS = Array.from({ length: 150 }, (_, at) => `key:${at}`);

/** Makes the machine `slow` take five leases for the values of all keys, in either direction. */
function slowDown({ world: { network } }: SimCluster): void {
  network.behaviour.windowBytes = 16_384;
  network.link('slow', 'n1').bytesPerMs = 300;
  network.link('n1', 'slow').bytesPerMs = 300;
}

const JOBS: Record<string, (db: Client) => Promise<unknown>> = {
  writes: (db) =>
    db.setMany(
      KEYS.map((key) => [key, VALUE]),
      PATIENT,
    ),
  reads: (db) => Promise.all(KEYS.map(() => db.get('page', PATIENT))),
};

for (const [name, job] of Object.entries(JOBS))
  test(`a client keeps its locks, and gets its turn, while its own ${name} fill a slow link`, (t) =>
    withClient({ nodes: 1, replicationFactor: 1 }, async (db, cluster) => {
      await db.set('page', VALUE);
      slowDown(cluster);
      const slow = await clientOn(cluster, 'slow');
      const [own, other] = [await slow.lock('a', LEASE), await db.lock('b')];
      const working = job(slow).then(() => 'job');
      const waiting = slow.lock('b', LEASE);
      await pass(cluster, 2000);
      await other.release();
      t.is(await Promise.race([working, waiting.then(() => 'turn')]), 'turn');
      await working;
      t.deepEqual([own.isHeld(), (await waiting).isHeld()], [true, true]);
      await slow.close();
    }));

test('a client that gets no further connection sends its renewals before its queue', (t) =>
  withClient({ nodes: 1, replicationFactor: 1 }, async (_db, cluster) => {
    slowDown(cluster);
    const ports = cluster.world.createPorts('slow');
    const connect = ports.transport.connect.bind(ports.transport);
    const slow = libraryClient(cluster, ports, { maxInFlight: 2 });
    await slow.ready();
    ports.transport.connect = ({ host }, handler) => connect({ host, port: 1 }, handler);
    const lock = await slow.lock('a', LEASE);
    await Promise.all(KEYS.map((key) => slow.set(key, VALUE, PATIENT)));
    t.true(lock.isHeld());
    await slow.close();
  }));
