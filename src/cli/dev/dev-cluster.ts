import { formatAddress } from '../../config/address.js';
import type { KeyRing } from '../../config/key-ring.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { RestartBackoff } from '../../terminal/restart-backoff.js';
import type { ClusterFile } from '../cluster/cluster-file.js';
import type { CliContext } from '../context/cli-context.js';
import type { DevFiles } from './dev-files.js';
import { DevManager } from './dev-manager.js';
import { DevNode } from './dev-node.js';
import {
  clusterAddressesOf,
  type DevManagerPlan,
  type DevNodePlan,
  redisUrlFor,
  sentinelsOf,
  urlFor,
} from './dev-plan.js';
import { commandName, nodeDiedMessage, restartText } from './dev-text.js';

export interface DevClusterOptions {
  readonly context: CliContext;
  readonly files: DevFiles;
  /** Path of the cluster's directory as the user typed it, for messages. */
  readonly directory: string;
  readonly plans: readonly DevNodePlan[];
  readonly keys: KeyRing;
  readonly manager: DevManagerPlan;
  /** If true, the cluster keeps running without a manager when the manager cannot start. */
  readonly managerIsOptional: boolean;
}

const tokenBytes = 32;
/** How long startup waits for the manager to reach the nodes, so that the user's first request finds it ready. */
const managerConnectWaitMs = 10_000;

/** Starts and stops the node processes and the manager process of one `memdb dev` cluster. */
export class DevCluster {
  readonly #options: DevClusterOptions;
  #nodes: DevNode[] = [];
  #manager: DevManager | undefined;
  #isStopping = false;

  constructor(options: DevClusterOptions) {
    this.#options = options;
  }

  /** Starts every node; resolves once all serve and `cluster.json` is written. Rejects with the first failure. */
  async start(): Promise<ClusterFile> {
    const { context, files, plans, keys } = this.#options;
    for (const plan of plans) files.writeNodeConfig(plan, plans);
    this.#nodes = plans.map((plan) => this.#launchNode(plan, new RestartBackoff()));
    const manager = this.#startManager();
    // If a node fails first, the manager's failure must not become an unhandled rejection.
    manager.catch(() => {});
    const serving = await Promise.all(this.#nodes.map((node) => node.ready));
    const members = this.#nodes.filter(({ hasDeparted }) => !hasDeparted).map(({ plan }) => plan);
    const sentinel = sentinelsOf(members);
    const cluster: ClusterFile = {
      clientUrl: urlFor('client', keys, members),
      adminUrl: urlFor('admin', keys, members),
      redisUrl: redisUrlFor(keys, members),
      ...(sentinel && { sentinel }),
      redisCluster: clusterAddressesOf(members),
      ...(await manager),
      nodes: this.#nodes.map((node, offset) => node.describe(serving[offset])),
    };
    if (cluster.manager !== null) {
      await Promise.race([this.#manager?.connected, this.#manager?.ended, context.io.pause(managerConnectWaitMs)]);
    }
    if (!this.#isStopping) files.writeCluster(cluster);
    return cluster;
  }

  /**
   * Stops all child processes. Nodes run by `memdb dev start` or `memdb dev add` exit by themselves once `cluster.json`
   * is removed.
   */
  async stop(now: boolean): Promise<void> {
    this.#isStopping = true;
    this.#options.files.removeClusterFile();
    await Promise.all([...this.#nodes.map((node) => node.stop(now)), this.#manager?.stop(now)]);
  }

  #launchNode(plan: DevNodePlan, pause: RestartBackoff): DevNode {
    const { context, files } = this.#options;
    return new DevNode({
      plan,
      environment: context.io.environment,
      onDeath: (how, code) => {
        files.updateCluster(plan.index, { pid: null });
        if (code === ExitCode.fatal) void this.#restartNode(plan, pause);
        else this.#reportNodeDeath(plan, how);
      },
      onDeparted: (message) => {
        files.updateCluster(plan.index, { pid: null });
        context.report.note(`memdb: ${plan.name}: ${message}`);
      },
    });
  }

  async #restartNode(plan: DevNodePlan, pause: RestartBackoff): Promise<void> {
    const { context, files, directory } = this.#options;
    await pause.wait((pauseMs) => context.report.note(restartText(plan, pauseMs, directory)));
    if (this.#isStopping) return;
    const node = this.#launchNode(plan, pause);
    this.#nodes[plan.index - 1] = node;
    await node.ready.then(
      () => {
        files.updateCluster(plan.index, { pid: node.pid });
        context.report.note(`memdb: ${plan.name} serves again`);
      },
      (error: unknown) => this.#reportNodeDeath(plan, messageOf(error)),
    );
  }

  #reportNodeDeath(plan: DevNodePlan, how: string): void {
    const { context, files, directory } = this.#options;
    const isLast = files.readCluster()?.nodes.every(({ pid }) => pid === null) === true;
    context.report.note(nodeDiedMessage(plan, how, directory, isLast, commandName(context.io)));
  }

  async #startManager(): Promise<Pick<ClusterFile, 'manager' | 'http' | 'grpc'>> {
    const { context, files, plans, manager: plan, managerIsOptional } = this.#options;
    const [token, dataToken] = [newToken(), newToken()];
    files.writeManagerConfig(plan, plans, token, dataToken);
    const noteAbsence = (why: string): void => context.report.note(`memdb: no cluster manager runs: ${why}`);
    const onDeath = (how: string): void => {
      files.recordManagerExit();
      noteAbsence(`it ended (${how}); its log is ${plan.logFile}`);
    };
    const manager = new DevManager({ plan, environment: context.io.environment, onDeath });
    this.#manager = manager;
    try {
      const url = await manager.ready;
      return {
        manager: { url, token, pid: manager.pid },
        http: { url, token: dataToken },
        ...(plan.grpc && { grpc: { address: formatAddress(plan.grpc), token: dataToken } }),
      };
    } catch (error) {
      if (!managerIsOptional || !(error instanceof CliError)) throw error;
      // A manager that ends because the cluster is stopped is no failure.
      if (!this.#isStopping) noteAbsence(error.message);
      return { manager: null };
    }
  }
}

function newToken(): string {
  const bytes = Buffer.alloc(tokenBytes);
  new SystemRandom().fill(bytes);
  return bytes.toString('base64url');
}
