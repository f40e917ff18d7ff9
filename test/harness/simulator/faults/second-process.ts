import { createNode } from '../../../../src/node/node.js';
import { DiskError } from '../../../../src/ports/disk.js';
import { TEST_NODE_KEYS } from '../../support/test-keys.js';
import { SIM_PORT, type SimCluster } from '../world/sim-cluster.js';
import { SimDisk } from '../world/sim-disk.js';
import { SIM_ENCRYPTION_KEYS } from '../world/sim-encryption.js';
import { SimHost } from '../world/sim-host.js';
import { simLua } from '../world/sim-redis.js';
import { SimScheduler } from '../world/sim-scheduler.js';
import { SimTrace } from '../world/sim-trace.js';
import { SimWorld } from '../world/sim-world.js';

/**
 * Starts a second process on the disk of a running node, at another address, as a rolling update or a second container
 * would. It must be refused before it changes anything; `SimDisk` throws at the first change. It runs in a separate
 * world, so the node's own run is not affected.
 */
export function startSecondProcess(cluster: SimCluster, name: string): void {
  const { world } = cluster;
  const host = `${name}-second`;
  const trace = new SimTrace();
  const elsewhere = new SimWorld(world.seed);
  const { config } = cluster.node(name);
  const address = { host, port: SIM_PORT };
  const ports = elsewhere.createPorts(host);
  const node = createNode({
    ...ports,
    lua: simLua(ports),
    disk: new SimDisk({
      scheduler: new SimScheduler(trace),
      trace,
      random: elsewhere.random,
      faults: elsewhere.faults,
      host: new SimHost(host, 0),
      image: world.disk(name),
    }),
    config: { ...config, node: { ...config.node, listen: address, advertise: address } },
    keys: TEST_NODE_KEYS,
    encryptionKeys: SIM_ENCRYPTION_KEYS,
    onFatal: (error) => {
      throw error;
    },
  });
  let refusal: Error | undefined;
  node.start((error) => {
    refusal = error;
  });
  if (!(refusal instanceof DiskError && refusal.kind === 'locked')) {
    throw new Error(`a second process on the disk of ${name} is not refused: ${refusal?.message}`, { cause: refusal });
  }
}
