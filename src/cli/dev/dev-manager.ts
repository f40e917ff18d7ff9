import type { NodeReport } from '../../platform/process/parent-channel.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { DevProcess, type DevProcessOptions } from './dev-process.js';

/** How long to wait for the manager to start listening. This is ample, as it listens before contacting any node. */
const listeningTimeoutMs = 30_000;

/** The manager process of a development cluster. `ready` gives the URL of the dashboard. */
export class DevManager extends DevProcess<string> {
  /** Resolves once nodes have answered the manager. */
  readonly connected: Promise<void>;
  /** Time between SIGTERM and SIGKILL. The manager holds no data, so it only needs to finish pending requests. */
  protected readonly stopTimeoutMs = 5000;
  readonly #logFile: string;
  #onConnected: () => void = () => {};

  constructor(options: DevProcessOptions) {
    super('manager', options);
    this.#logFile = options.plan.logFile;
    this.connected = new Promise((resolve) => {
      this.#onConnected = resolve;
    });
    this.setStartupTimer(listeningTimeoutMs, () =>
      this.failStart(`does not listen after ${listeningTimeoutMs / 1000} s`),
    );
  }

  protected onReport(report: NodeReport): void {
    if (report.kind === 'listening') this.finishStart(report.url);
    else if (report.kind === 'connected') this.#onConnected();
  }

  protected startError(message: string): CliError {
    const text = `the manager: ${message}\nits log is ${this.#logFile}; --manager-port chooses another port`;
    return new CliError('manager-failed', ExitCode.failed, text);
  }
}
