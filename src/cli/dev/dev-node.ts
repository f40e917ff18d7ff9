import { formatAddress } from '../../config/address.js';
import type { NodeReport } from '../../platform/process/parent-channel.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { ClusterFileNode } from '../cluster/cluster-file.js';
import type { DevNodePlan } from './dev-plan.js';
import { DevProcess, type DevProcessOptions } from './dev-process.js';

/** Startup fails when the node reports no progress for this long. Recovering much data can cause that. */
const servingTimeoutMs = 60_000;
/** `onWaiting` is called when the node has waited this long for the same reason. */
const waitingNoticeMs = 3_000;

export interface ServingNode {
  readonly id: string;
  readonly number: number;
}

export interface DevNodeOptions extends DevProcessOptions {
  readonly plan: DevNodePlan;
  /** Reports what the node is waiting for. If set, a slow startup does not time out. */
  readonly onWaiting?: (reason: string) => void;
  /** Called when the node has left or was removed from its cluster, after which its process exits. */
  readonly onDeparted: (message: string, isOrderly: boolean) => void;
}

/**
 * One node process of a development cluster. `ready` resolves with undefined if the node turns out to have left the
 * cluster.
 */
export class DevNode extends DevProcess<ServingNode | undefined> {
  readonly plan: DevNodePlan;
  /** The node is no longer part of its cluster. */
  hasDeparted = false;
  protected readonly stopTimeoutMs = 10_000;
  readonly #options: DevNodeOptions;

  constructor(options: DevNodeOptions) {
    super('server', options);
    this.plan = options.plan;
    this.#options = options;
    this.#onWaitReason('it is still reading its data');
  }

  /**
   * Builds the node's entry in `cluster.json`. A node that has left the cluster stays in the list, with an empty id.
   */
  describe(ready: ServingNode | undefined): ClusterFileNode {
    const serving = this.hasDeparted ? undefined : ready;
    return {
      id: serving?.id ?? '',
      number: serving?.number ?? 0,
      address: formatAddress(this.plan.address),
      http: formatAddress(this.plan.http),
      pid: serving === undefined ? null : this.pid,
      dataDir: this.plan.dataDir,
    };
  }

  protected onReport(report: NodeReport): void {
    if (report.kind === 'waiting') this.#onWaitReason(report.reason);
    else if (report.kind === 'serving') this.finishStart({ id: report.id, number: report.number });
    else if (report.kind === 'departed' && this.state !== 'stopping') {
      this.hasDeparted = true;
      this.#options.onDeparted(report.message, report.isOrderly);
      this.finishStart(undefined);
      this.state = 'stopping';
    }
  }

  protected startError(message: string): CliError {
    const { name, logFile } = this.plan;
    return new CliError('node-failed', ExitCode.failed, `${name}: ${message}\nits log is ${logFile}`);
  }

  /**
   * Handles a report of what the starting node waits for. Each new reason restarts the startup timer, because a joining
   * node may take long but reports its progress.
   */
  #onWaitReason(reason: string): void {
    const { onWaiting } = this.#options;
    const fail = (): void => this.failStart(`does not serve after ${servingTimeoutMs / 1000} s: ${reason}`);
    if (onWaiting === undefined) this.setStartupTimer(servingTimeoutMs, fail);
    else this.setStartupTimer(waitingNoticeMs, () => onWaiting(reason));
  }
}
