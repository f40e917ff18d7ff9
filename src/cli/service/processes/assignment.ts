import type { ServerPart } from '@memdb/protocol';
import { formatAddress } from '../../../config/address.js';
import type { MemDbConfig } from '../../../config/config.js';
import { addressOfProcess } from '../../../config/processes.js';
import type { NodeReport } from '../../../platform/process/parent-channel.js';
import type { HandedSocket } from '../../../platform/process/remote-calls.js';

/** What a supervisor and its processes tell each other. Only the supervisor reads the configuration. */

/** What one process is to be. */
export interface Assignment {
  readonly config: MemDbConfig;
  readonly part: ServerPart;
  /** About the configuration. */
  readonly warnings: readonly string[];
}

export interface ProcessHealth {
  /** Why the process does not serve; undefined while it does. */
  readonly reason: string | undefined;
  /** The process is no member of the cluster yet: it owns nothing, and the others serve without it. */
  readonly isJoining: boolean;
}

/** What a process calls in its supervisor. */
export interface SupervisorCalls {
  assignment(nothing: undefined): Assignment;
  report(report: NodeReport): void;
  /** An administrator asked this node to drain, which is meant for the server. */
  drain(nothing: undefined): void;
  /** Resolves when the other processes know the script. */
  shareScript(source: Uint8Array): Promise<void>;
}

/** What a supervisor calls in a process. */
export interface ProcessCalls {
  reload(assignment: Assignment): void;
  health(nothing: undefined): ProcessHealth;
  metrics(nothing: undefined): Promise<string>;
  addScript(source: Uint8Array): void;
  /** Resolves when its clients of Redis are answered and gone. */
  finishRedis(nothing: undefined): Promise<void>;
  /** A client of Redis has connected. */
  accept(nothing: undefined, socket: HandedSocket): void;
}

/**
 * The configuration of one process of a server, from 1. Further ones find the cluster through the first too. `known`: the processes
 * that have data. A first one that has lost its own asks them, and founds no second cluster beside theirs.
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
