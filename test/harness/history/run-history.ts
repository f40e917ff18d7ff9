import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import type { Teardown } from '../../system/e2e/teardown.js';
import { deadlineMs, within } from '../../system/fault/events.js';
import { problemOf } from '../../system/fault/machine.js';
import { RealCluster } from '../../system/fault/real-cluster.js';
import { TestNetwork } from '../../system/fault/test-network.js';
import { HistoryClients } from './history-clients.js';
import type { HistoryLine } from './history-line.js';
import { Nemesis } from './nemesis.js';

/** How long the load continues after all faults are healed. */
const CALM_MS = 1000;

export interface HistoryOptions {
  readonly nodes: number;
  readonly clients: number;
  /**
   * Duration of the load under faults. It is extended until `operationsMin` operations have taken effect and a fault
   * has occurred.
   */
  readonly milliseconds: number;
  readonly operationsMin?: number;
  readonly timeoutMs?: number;
  /** Whether the only faults are pauses of 50 to 500 ms. */
  readonly onlyPauses?: boolean;
  /** Whether the clients' connections are reset too. */
  readonly resets?: boolean;
  /** How many calls on one key a client may make before it awaits them. Default 1. */
  readonly burst?: number;
  /** Whether two threads for each core spin beside the nodes. */
  readonly saturates?: boolean;
}

export interface History {
  readonly lines: readonly HistoryLine[];
  readonly faults: Readonly<Record<string, number>>;
  /** Keys that were seen purged, and then used again. */
  readonly purgedKeys: number;
  /** Why no links were cut; undefined: they were. */
  readonly uncut: string | undefined;
}

/** Records a history of calls by real clients on real processes, under random faults. */
export async function runHistory(teardown: Teardown, options: HistoryOptions): Promise<History> {
  const uncut = problemOf('root') ?? problemOf('namespaces');
  const network = uncut === undefined ? new TestNetwork(teardown, options.nodes) : undefined;
  const place = (node: number): object =>
    network === undefined ? {} : { host: network.addressOf(node), through: network.through(node) };
  const cluster = await RealCluster.start(teardown, { nodes: options.nodes, place });
  const { timeoutMs = 1000 } = options;
  const clients = await Promise.all(Array.from({ length: options.clients }, () => cluster.connect({ timeoutMs })));
  const load = new HistoryClients(clients, options.burst ?? 1);
  const nemesis = new Nemesis(cluster, network, options.onlyPauses === true, options.resets === true);
  const spinners = Array.from(
    { length: options.saturates === true ? 2 * availableParallelism() : 0 },
    () => new Worker('for (;;);', { eval: true }),
  );
  for (const spinner of spinners) spinner.unref();
  const trouble = nemesis.run();
  await sleep(options.milliseconds);
  const { operationsMin = 0 } = options;
  const hasShown = (): boolean => load.count('ok') >= operationsMin && Object.keys(nemesis.injected).length > 0;
  await within(deadlineMs, hasShown, () => `${operationsMin} operations and a fault; ${load.count('ok')} so far`);
  nemesis.stop();
  await trouble;
  await Promise.all(spinners.map((spinner) => spinner.terminate()));
  await sleep(CALM_MS);
  await load.stop();
  return { lines: load.lines, faults: nemesis.injected, purgedKeys: load.purgedKeys, uncut };
}
