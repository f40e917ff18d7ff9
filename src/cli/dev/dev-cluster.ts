import { formatAddress } from '../../config/address.js';
import type { KeyRing } from '../../config/key-ring.js';
import type { Random } from '../../ports/random.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { ClusterFile, ClusterFileNode } from '../cluster/cluster-file.js';
import { CliError, ExitCode } from '../context/cli-error.js';
import type { DevFiles } from './dev-files.js';
import { DevManager } from './dev-manager.js';
import { DevNode, type ServingNode } from './dev-node.js';
import { type DevManagerPlan, type DevNodePlan, redisUrlFor, urlFor } from './dev-plan.js';

export interface DevClusterOptions {
  readonly files: DevFiles;
  readonly plans: readonly DevNodePlan[];
  readonly keys: KeyRing;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly timers: Timers;
  readonly onDeath: (plan: DevNodePlan, how: string) => void;
  /** A node has ended itself (`ExitCode.fatal`), and is started again after this time. */
  readonly onRestart: (plan: DevNodePlan, afterMs: number) => void;
  readonly onServingAgain: (plan: DevNodePlan) => void;
  /** A node is no longer part of the cluster. */
  readonly onDeparted: (plan: DevNodePlan, message: string) => void;
  readonly manager: DevManagerPlan;
  /** What the manager's tokens are made of. */
  readonly random: Random;
  /** Whether the cluster runs without a manager when that cannot start. */
  readonly managerIsOptional: boolean;
  /** There is no manager (any more). */
  readonly onNoManager: (why: string) => void;
}

const tokenBytes = 32;
/** A node that ends itself is started again after the first time, then after twice as long, up to the second. */
const restartMsMin = 1000;
const restartMsMax = 60_000;
const connectedMsMax = 10_000;

/** The nodes of one `memdb dev`. */
export class DevCluster {
  readonly #options: DevClusterOptions;
  #nodes: DevNode[] = [];
  #manager: DevManager | undefined;
  #isStopping = false;
  readonly #restarts: Set<Timer> = new Set();

  constructor(options: DevClusterOptions) {
    this.#options = options;
  }

  /** Starts every node; resolves once all serve and `cluster.json` is written. Rejects with the first failure. */
  async start(): Promise<ClusterFile> {
    const { files, plans, keys } = this.#options;
    for (const plan of plans) files.writeNodeConfig(plan, plans);
    this.#nodes = plans.map((plan) => this.#launch(plan, restartMsMin));
    const manager = this.#startManager();
    // The first failure is reported. A second one, of the manager, must not be an unhandled rejection meanwhile.
    manager.catch(() => {});
    const serving = await Promise.all(this.#nodes.map((node) => node.serving));
    const members = this.#nodes.filter(({ hasDeparted }) => !hasDeparted).map(({ plan }) => plan);
    const cluster: ClusterFile = {
      clientUrl: urlFor('client', keys, members),
      adminUrl: urlFor('admin', keys, members),
      redisUrl: redisUrlFor(keys, members),
      ...(await manager),
      nodes: this.#nodes.map((node, offset) => describeNode(node, serving[offset])),
    };
    if (cluster.manager !== null) await this.#managerConnected();
    files.writeCluster(cluster);
    return cluster;
  }

  /** What is typed right after the start finds a manager that serves. One that reaches no node holds up nothing for long. */
  #managerConnected(): Promise<void> {
    const { timers } = this.#options;
    return new Promise((resolve) => {
      const timer = timers.start(connectedMsMax, resolve);
      void this.#manager?.connected.then(() => {
        timers.stop(timer);
        resolve();
      });
    });
  }

  /** Ends every node. Those that `memdb dev start` runs end themselves when `cluster.json` is gone. */
  async stop(now: boolean): Promise<void> {
    this.#isStopping = true;
    for (const timer of this.#restarts) this.#options.timers.stop(timer);
    this.#options.files.removeCluster();
    await Promise.all([...this.#nodes.map((node) => node.stop(now)), this.#manager?.stop(now)]);
  }

  #launch(plan: DevNodePlan, restartMs: number): DevNode {
    const { files, environment, timers, onDeath, onDeparted } = this.#options;
    return new DevNode({
      plan,
      environment,
      timers,
      onDeath: (how, code) => {
        files.updateCluster(plan.index, { pid: null });
        if (code === ExitCode.fatal) this.#restartLater(plan, restartMs);
        else onDeath(plan, how);
      },
      onDeparted: (message) => {
        files.updateCluster(plan.index, { pid: null });
        onDeparted(plan, message);
      },
    });
  }

  #restartLater(plan: DevNodePlan, afterMs: number): void {
    const { files, timers, onDeath, onRestart, onServingAgain } = this.#options;
    if (this.#isStopping) return;
    onRestart(plan, afterMs);
    const timer = timers.start(afterMs, () => {
      this.#restarts.delete(timer);
      const node = this.#launch(plan, Math.min(2 * afterMs, restartMsMax));
      this.#nodes[plan.index - 1] = node;
      node.serving.then(
        () => {
          files.updateCluster(plan.index, { pid: node.pid });
          onServingAgain(plan);
        },
        (error: unknown) => onDeath(plan, error instanceof Error ? error.message : String(error)),
      );
    });
    this.#restarts.add(timer);
  }

  async #startManager(): Promise<Pick<ClusterFile, 'manager' | 'http' | 'grpc'>> {
    const { files, plans, manager: plan, environment, timers, random, managerIsOptional, onNoManager } = this.#options;
    const [token, dataToken] = [newToken(random), newToken(random)];
    files.writeManagerConfig(plan, plans, token, dataToken);
    const died = (how: string): void => {
      files.noteManagerEnd();
      onNoManager(`it ended (${how}); its log is ${plan.logFile}`);
    };
    const manager = new DevManager({ plan, environment, timers, onDeath: died });
    this.#manager = manager;
    try {
      const url = await manager.listening;
      const grpc = plan.grpc && { address: formatAddress(plan.grpc), token: dataToken };
      return {
        manager: { url, token, pid: manager.pid },
        http: { url, token: dataToken },
        ...(grpc === undefined ? {} : { grpc }),
      };
    } catch (error) {
      if (!managerIsOptional || !(error instanceof CliError)) throw error;
      // A manager that ends because the cluster is stopped is no failure.
      if (!this.#isStopping) onNoManager(error.message);
      return { manager: null };
    }
  }
}

function newToken(random: Random): string {
  const bytes = new Uint8Array(tokenBytes);
  random.fill(bytes);
  return Buffer.from(bytes).toString('base64url');
}

/** As it stands in `cluster.json`; one that is no longer part of the cluster keeps its place, without an id. */
export function describeNode(node: DevNode, answer: ServingNode | undefined): ClusterFileNode {
  const serving = node.hasDeparted ? undefined : answer;
  return {
    id: serving?.id ?? '',
    number: serving?.number ?? 0,
    address: formatAddress(node.plan.address),
    http: formatAddress(node.plan.http),
    pid: serving === undefined ? null : node.pid,
    dataDir: node.plan.dataDir,
  };
}
