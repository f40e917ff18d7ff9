import type { Client, ClusterTopology } from '@memdb/client';
import type { WireTopology } from '@memdb/protocol';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCommand } from '../harness/simulator/actors/command-line.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { SimCluster, type SimClusterOptions } from '../harness/simulator/world/sim-cluster.js';
import { SimSession } from '../harness/simulator/world/sim-session.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';
import type { SimZones } from '../harness/simulator/world/sim-zones.js';
import { imposeEpoch } from '../harness/support/old-placements.js';
import { TEST_KEYS } from '../harness/support/test-keys.js';

const KEYS = Array.from({ length: 30 }, (_, index) => `key-${index}`);

export interface SimulatedCli {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly session: SimSession;
  /** The hosts that the command line fails to resolve when it checks them. */
  readonly unknownNames: Set<string>;
  memdb(...words: string[]): Promise<{ code: number; text: string }>;
  lostKeys(): string[];
}

/** A cluster with data, and the command line on it. With `arePods`, it sees the node n1 as the pod memdb-0, and so on. */
export function running(
  options: SimClusterOptions,
  arePods = true,
  zones?: SimZones,
  placed?: (first: WireTopology) => WireTopology,
): SimulatedCli {
  const world = new SimWorld(1);
  if (zones !== undefined) world.network.divideInto(zones);
  const cluster = new SimCluster(world, { hasOneOrder: true, ...options });
  cluster.start();
  cluster.awaitReady(cluster.names);
  if (placed !== undefined) imposeEpoch(cluster, placed);
  const session = new SimSession(cluster);
  for (const key of KEYS) session.set('n1', key, 'value');
  const ports = world.createPorts('operator');
  const asPod = (address: string): string =>
    address.replace(/^n(\d+)/, (_, number) => `memdb-${Number(number) - 1}.memdb.shop.svc.cluster.local`);
  const connect = async (): Promise<Client> => {
    const admin = { key: TEST_KEYS.admin, role: 'admin' } as const;
    const client = libraryClient(cluster, ports, admin);
    const topology = client.admin.topology.bind(client.admin);
    await topology();
    if (!arePods) return client;
    client.admin.topology = async (): Promise<ClusterTopology> => {
      const real = await topology();
      return { ...real, nodes: real.nodes.map((node) => ({ ...node, address: asPod(node.address) })) };
    };
    return client;
  };
  const unknownNames = new Set<string>();
  const memdb = async (...words: string[]): Promise<{ code: number; text: string }> => {
    const commands = await commandsFor(words);
    const canResolve = async (host: string): Promise<boolean> => !unknownNames.has(host);
    return await world.settle(runCommand(ports, connect, commands, words, { canResolve }), world.nowMs + 60_000);
  };
  const lostKeys = (): string[] => KEYS.filter((key) => session.get('n1', key).value !== 'value');
  return { world, cluster, session, unknownNames, memdb, lostKeys };
}
