import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, connect } from '@memdb/client';
import { formatSecret } from '../../../src/config/key-ring.js';
import { FileDisk } from '../../../src/platform/disk/file-disk.js';
import { TcpTransport } from '../../../src/platform/network/tcp-transport.js';
import { formatAddress } from '../../../src/ports/address.js';
import { redisPassword } from '../../../src/redis/endpoint/password.js';
import { RealNode } from '../../harness/support/real-node.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { freePorts } from '../../system/e2e/free-ports.js';
import type { Teardown } from '../../system/e2e/teardown.js';
import { RawRedis } from './raw-redis.js';

export const PASSWORD: string = redisPassword(TEST_KEYS.client.secret);

/** Starts a durable node, and returns its Redis URL. */
export async function startNode(t: Teardown): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-redis-'));
  const node = await RealNode.start({}, new TcpTransport(), { disk: new FileDisk(directory) });
  t.teardown(async () => {
    await node.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  return `redis://:${PASSWORD}@127.0.0.1:${node.redisPort}`;
}

/** A cluster in this process, without disks. */
export async function startCluster(t: Teardown, size: number): Promise<RealNode[]> {
  const first = await freePorts(t, size);
  const seeds = Array.from({ length: size }, (_, at) => ({ host: '127.0.0.1', port: first + at }));
  const nodes = await Promise.all(seeds.map(({ port }) => RealNode.start({}, new TcpTransport(), { port, seeds })));
  for (const node of nodes) t.teardown(() => node.stop());
  return nodes;
}

/** An authenticated Redis client, closed at the end of the test. */
export async function clientAt(t: Teardown, port: number): Promise<RawRedis> {
  const client = await RawRedis.connect({ host: '127.0.0.1', port });
  t.teardown(() => client.close());
  await client.send([['auth', PASSWORD]]);
  return client;
}

/** MemDB's own client. It ends with the test. */
export async function nativeClientAt(t: Teardown, node: RealNode): Promise<Client> {
  const { id, secret } = TEST_KEYS.client;
  const client = await connect(`memdb://${id}:${formatSecret(secret)}@${formatAddress(node.node.address)}`);
  t.teardown(() => client.close());
  return client;
}

/** Starts a node and connects a Redis client. Both end with the test. */
export async function startNodeClient(t: Teardown): Promise<RawRedis> {
  return clientAt(t, Number(new URL(await startNode(t)).port));
}
