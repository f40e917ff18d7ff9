import type { ServerPart } from '@memdb/protocol';
import { formatAddress } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import { addressOfProcess } from '../../config/processes.js';
import type { LoadedSource } from '../../model/script-sources.js';
import type { NodeReport } from '../../platform/process/parent-channel.js';
import type { TransferredSocket } from '../../platform/process/remote-calls.js';
import type { LoadedEncryptionKeys } from '../load-encryption-keys.js';
import type { SharedPort } from '../node-transports.js';
import type { ReloadOutcome } from '../reload.js';

/** The messages between a supervisor and its processes. Only the supervisor reads the configuration. */

/** The configuration and role that the supervisor gives to one process. */
export interface ProcessAssignment {
  readonly config: MemDbConfig;
  readonly part: ServerPart;
  /** As the server has read them at its start. The file may have gone or changed since. */
  readonly encryption: LoadedEncryptionKeys;
  /** Warnings about the configuration. */
  readonly warnings: readonly string[];
  readonly lastReload: ReloadOutcome;
}

export interface ProcessHealth {
  /** Why the process does not serve; undefined while it does. */
  readonly reason: string | undefined;
  /** The process is not a cluster member yet: it has no partitions, and the others serve without it. */
  readonly isJoining: boolean;
}

/** The calls that a process makes to its supervisor. */
export interface SupervisorCalls {
  assignment(nothing: undefined): ProcessAssignment;
  report(report: NodeReport): void;
  /** Asks the supervisor to drain and stop the whole server, because an administrator asked this node to drain. */
  drain(nothing: undefined): void;
  /** Resolves once the supervisor accepts Redis connections. */
  whenRedisPortOpens(nothing: undefined): Promise<void>;
  /** Passes a Lua script to the server's other processes. Resolves when they all have it. */
  shareScript(script: LoadedSource): Promise<void>;
}

/** The calls that a supervisor makes to a process. */
export interface ProcessCalls {
  reload(assignment: ProcessAssignment): void;
  health(nothing: undefined): ProcessHealth;
  metrics(nothing: undefined): Promise<string>;
  addScript(script: LoadedSource): void;
  /** Resolves when the process has answered and closed all its Redis connections. */
  finishRedis(nothing: undefined): Promise<void>;
  /** Hands over the connection of a Redis client. */
  accept(port: SharedPort, socket: TransferredSocket): void;
}

/**
 * Derives the configuration of one process (numbered from 1) from its server's. Processes after the first get the first
 * as a seed. `known` lists the processes that have data: if the first has lost its data, they become its seeds, so that
 * it does not bootstrap a second cluster.
 */
export function configOfProcess(config: MemDbConfig, process: number, known: readonly number[]): MemDbConfig {
  const { node, cluster } = config;
  const isLost = process === 1 && !known.includes(1);
  const before = isLost ? known.map((other) => addressOfProcess(node.advertise, other)) : [];
  const knowsFirst = process === 1 || cluster.seeds.map(formatAddress).includes(formatAddress(node.advertise));
  return {
    ...config,
    node: {
      ...node,
      listen: addressOfProcess(node.listen, process),
      advertise: addressOfProcess(node.advertise, process),
    },
    cluster: { ...cluster, seeds: [...before, ...cluster.seeds, ...(knowsFirst ? [] : [node.advertise])] },
  };
}
