import { type ChildNode, startChildNode } from '../../platform/child-node.js';
import type { NodeReport } from '../../platform/process/parent-channel.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import type { Timer } from '../../ports/timers.js';
import type { CliError } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { nodeEnvironment } from './dev-plan.js';

export interface DevProcessOptions {
  readonly plan: { readonly configFile: string; readonly logFile: string };
  readonly environment: CliIo['environment'];
  /** Called if the process exits unexpectedly after it was ready. `code` is its exit code, or null after a signal. */
  readonly onDeath: (how: string, code: number | null) => void;
}

/** A child process of `memdb dev`, from spawn to exit. `Ready` is what it reports once it has started. */
export abstract class DevProcess<Ready> {
  readonly #start: PromiseWithResolvers<Ready> = Promise.withResolvers();
  /** Resolves once the process has started. Rejects if it cannot start, or is stopped first. */
  readonly ready: Promise<Ready> = this.#start.promise;
  readonly ended: Promise<void>;
  protected state: 'starting' | 'running' | 'stopping' = 'starting';
  /** Time between SIGTERM and SIGKILL. */
  protected abstract readonly stopTimeoutMs: number;
  readonly #child: ChildNode;
  readonly #timers: SystemTimers = new SystemTimers();
  #startTimer: Timer | undefined;

  constructor(command: 'server' | 'manager', { plan, environment, onDeath }: DevProcessOptions) {
    const stopTimer = (): void => this.#stopStartTimer();
    this.ready.then(stopTimer, stopTimer);
    const { promise: ended, resolve: onEnded } = Promise.withResolvers<void>();
    this.ended = ended;
    this.#child = startChildNode({
      arguments: [command, '--config', plan.configFile, '--parent-channel'],
      environment: nodeEnvironment(environment),
      logFile: plan.logFile,
      onReport: (report) => (report.kind === 'failed' ? this.failStart(report.message) : this.onReport(report)),
      onExit: (how, code) => {
        this.failStart(`ended before it served (${how})`);
        if (this.state === 'running') onDeath(how, code);
        onEnded();
      },
    });
  }

  get pid(): number | null {
    return this.#child.running ? (this.#child.pid ?? null) : null;
  }

  /** Sends SIGTERM and later SIGKILL; with `now`, SIGKILL at once. */
  async stop(now: boolean): Promise<void> {
    this.failStart('was stopped');
    this.state = 'stopping';
    this.#child.signal(now ? 'SIGKILL' : 'SIGTERM');
    const timer = this.#timers.start(this.stopTimeoutMs, () => this.#child.signal('SIGKILL'));
    await this.ended;
    this.#timers.stop(timer);
  }

  protected abstract onReport(report: NodeReport): void;

  protected abstract startError(message: string): CliError;

  protected finishStart(ready: Ready): void {
    if (this.state !== 'starting') return;
    this.state = 'running';
    this.#start.resolve(ready);
  }

  protected failStart(message: string): void {
    if (this.state !== 'starting') return;
    this.state = 'stopping';
    this.#start.reject(this.startError(message));
  }

  /** Calls `callback` if the process is still starting after `delayMs`. Replaces the previous such timer. */
  protected setStartupTimer(delayMs: number, callback: () => void): void {
    this.#stopStartTimer();
    if (this.state === 'starting') this.#startTimer = this.#timers.start(delayMs, callback);
  }

  #stopStartTimer(): void {
    if (this.#startTimer !== undefined) this.#timers.stop(this.#startTimer);
  }
}
