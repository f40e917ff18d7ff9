import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileDisk } from '../../src/platform/disk/file-disk.js';
import { TcpTransport } from '../../src/platform/network/tcp-transport.js';
import { redisPassword } from '../../src/redis/endpoint/password.js';
import type { Teardown } from '../e2e/teardown.js';
import { RealNode } from '../support/real-node.js';
import { TEST_KEYS } from '../support/test-keys.js';
import { RawRedis } from './raw-redis.js';

export const PASSWORD: string = redisPassword(TEST_KEYS.client.secret);

/** A node with a log; the URL that clients of Redis take. */
export async function startNode(t: Teardown): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-redis-'));
  const node = await RealNode.start({}, new TcpTransport(), { disk: new FileDisk(directory) });
  t.teardown(async () => {
    await node.stop();
    rmSync(directory, { recursive: true, force: true });
  });
  return `redis://:${PASSWORD}@127.0.0.1:${node.redisPort}`;
}

/** A client of Redis at a node of its own; both end with the test. */
export async function startNodeClient(t: Teardown): Promise<RawRedis> {
  const { hostname, port } = new URL(await startNode(t));
  const client = await RawRedis.connect({ host: hostname, port: Number(port) });
  t.teardown(() => client.close());
  await client.send([['auth', PASSWORD]]);
  return client;
}
