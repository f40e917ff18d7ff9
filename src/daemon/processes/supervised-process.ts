import { startChildServer } from '../../platform/child-node.js';
import type { NodeReport } from '../../platform/process/parent-channel.js';
import { RemoteCalls } from '../../platform/process/remote-calls.js';
import type { ProcessCalls, SupervisorCalls } from './assignment.js';

export interface SupervisedProcessOptions extends Omit<SupervisorCalls, 'report'> {
  /** The process number, counted from 1. */
  readonly number: number;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Gets each line of the process's log output, without the newline. */
  readonly onLine: (line: string) => void;
  readonly onServing: () => void;
}

/** The supervisor's handle on one child process, from spawn to exit. A restart creates a new instance. */
export class SupervisedProcess {
  readonly number: number;
  readonly calls: RemoteCalls<ProcessCalls>;
  readonly signal: (name: 'SIGTERM' | 'SIGKILL') => void;
  /** Resolves when the process accepts connections, or has exited. */
  readonly started: Promise<void>;
  /** Resolves with "exit code N" or the signal, once the process has exited and all its output is read. */
  readonly ended: Promise<string>;
  phase: 'starting' | 'started' | 'serving' | 'ended' = 'starting';
  /** The error that kept the process from starting, if any. */
  failure: { readonly code: string; readonly message: string } | undefined;
  /** The node's report that it has left or was removed from the cluster; undefined until then. */
  departure: (NodeReport & { readonly kind: 'departed' }) | undefined;
  /** The process exited with 0, or SIGTERM ended it while it was still starting. */
  hasExitedCleanly = false;

  constructor(options: SupervisedProcessOptions) {
    this.number = options.number;
    const child = startChildServer(options.environment, options.onLine);
    this.signal = child.signal;
    const { promise: started, resolve: onStarted } = Promise.withResolvers<void>();
    this.started = started;
    this.ended = child.ended.then((how) => {
      this.hasExitedCleanly = how === 'exit code 0' || (how === 'SIGTERM' && this.phase === 'starting');
      if (this.phase === 'starting' && this.departure === undefined) {
        this.failure ??= { code: 'node-failed', message: `it ended before it had started (${how})` };
      }
      this.phase = 'ended';
      onStarted();
      return how;
    });
    const report = (said: NodeReport): void => {
      if (said.kind === 'failed') this.failure = { code: said.code ?? 'node-failed', message: said.message };
      else if (said.kind === 'departed') this.departure = said;
      else if (said.kind === 'started' || said.kind === 'serving') {
        if (this.phase !== 'serving') this.phase = said.kind;
        onStarted();
        if (said.kind === 'serving') options.onServing();
      }
    };
    const { assignment, drain, shareScript, whenRedisPortOpens } = options;
    const calls: SupervisorCalls = { assignment, report, drain, shareScript, whenRedisPortOpens };
    this.calls = new RemoteCalls(child.channel, calls);
  }
}
