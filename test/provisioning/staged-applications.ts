import type { Client } from '@memdb/client';
import type { WireApplication, WireTopology } from '@memdb/protocol';
import { partitionOfDatabase } from '../../src/cluster/epochs/application-weights.js';
import { isReplicaOf } from '../../src/cluster/epochs/epoch-roles.js';
import { type ApplicationSettings, Applications } from '../../src/provisioning/applications.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';
import { roomyApplication } from '../harness/simulator/actors/tenancy.js';

export const operatorOf = ({ cluster, ports }: BackupStage): Applications =>
  new Applications(operatorOptions(cluster, ports, 10_000));

/** Creates an application, and returns its client. */
export async function createApplication(
  stage: BackupStage,
  name: string,
  settings: ApplicationSettings,
): Promise<Client> {
  return applicationClient(stage.cluster, stage.ports, await operatorOf(stage).create(name, settings));
}

/** What an application uses, as a node sees it. */
export function usedAt({ cluster }: BackupStage, node: string, name: string): number {
  return cluster.node(node).replication?.applications.usedBytes[name] as number;
}

/** Whether a write was refused at a limit. Any other failure is thrown. */
export function isRefused(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => false,
    (error) => error.code === 'memory-full' || Promise.reject(error),
  );
}

/** Applications with one database each, which lie in different partitions of node 1. */
export function crowdingApplications(topology: WireTopology, count: number, limitBytes: number): WireApplication[] {
  const byPartition = new Map(
    Array.from({ length: 200 }, (_, at) => [partitionOfDatabase(topology, 32 + at), 32 + at]),
  );
  return [...byPartition]
    .filter(([partition]) => isReplicaOf(topology, 1, partition))
    .slice(0, count)
    .map(([, first]) => ({ ...roomyApplication(`app${first}`, first, 1), limitBytes }));
}
