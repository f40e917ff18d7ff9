import type { Client } from '@memdb/client';
import { type ApplicationSettings, Applications } from '../../src/provisioning/applications.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { applicationClient, operatorOptions } from '../harness/simulator/actors/client/application-access.js';

export const operatorOf = ({ cluster, ports }: BackupStage): Applications =>
  new Applications(operatorOptions(cluster, ports, 10_000));

/** Creates an application, and returns its client. */
export async function createApplication(
  stage: BackupStage,
  name: string,
  settings: ApplicationSettings & { readonly databases?: number },
): Promise<Client> {
  return applicationClient(stage.cluster, stage.ports, await operatorOf(stage).create(name, settings));
}

/** What an application uses, as a node sees it. */
export function usedAt({ cluster }: BackupStage, node: string, name: string): number {
  return cluster.node(node).replication?.budgets.applications.usedBytes[name] as number;
}

/** Whether a write was refused at a limit. Any other failure is thrown. */
export function isRefused(write: Promise<unknown>): Promise<boolean> {
  return write.then(
    () => false,
    (error) => error.code === 'memory-full' || Promise.reject(error),
  );
}
