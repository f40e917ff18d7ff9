import type { Client } from '@memdb/client';
import { formatUrl } from '@memdb/protocol';
import type { ExecutionContext } from 'ava';
import { TcpTransport } from '../../../src/platform/network/tcp-transport.js';
import { SystemRandom } from '../../../src/platform/process/system-random.js';
import type { Address, Transport } from '../../../src/ports/transport.js';
import { FAKE_KEY, FakeCluster, FakeServer } from './fake-server.js';

/** Fake servers on real sockets, closed when the test ends. */
export async function startServers(
  t: ExecutionContext,
  count: number,
  transport: Transport = new TcpTransport(),
): Promise<FakeCluster> {
  const cluster = new FakeCluster();
  const ports = { transport, random: new SystemRandom() };
  for (let number = 1; number <= count; number++) {
    const server = new FakeServer(cluster, number, ports, { host: '127.0.0.1', port: 0 });
    await new Promise<Address>((resolve) => {
      const listener = server.listen(server.address, resolve);
      t.teardown(() => {
        listener.close();
        for (const session of server.sessions) session.connection.destroy();
      });
    });
  }
  return cluster;
}

export function urlOf(cluster: FakeCluster): string {
  return formatUrl({
    keyId: FAKE_KEY.id,
    secret: FAKE_KEY.secret,
    seeds: cluster.servers.map(({ address }) => address),
  });
}

export async function exercise(t: ExecutionContext, db: Client): Promise<void> {
  const large = 'x'.repeat(3_000_000);
  await db.set('large', large);
  t.is((await db.get('large'))?.length, large.length);
  const keys = Array.from({ length: 2000 }, (_, index) => `key:${index}`);
  await Promise.all(keys.map((key) => db.set(key, `value of ${key}`)));
  t.deepEqual(
    await Promise.all(keys.map((key) => db.get(key))),
    keys.map((key) => `value of ${key}`),
  );
  t.true((await db.getMany(keys)).every(({ key, value }) => value === `value of ${key}`));
}
