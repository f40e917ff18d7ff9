import { startChildServer } from '../../../platform/child-node.js';
import type { NodeReport } from '../../../platform/process/parent-channel.js';
import { RemoteCalls } from '../../../platform/process/remote-calls.js';
import type { ProcessCalls, SupervisorCalls } from './assignment.js';

export interface SupervisedProcessOptions extends Omit<SupervisorCalls, 'report'> {
  /** From 1. */
  readonly number: number;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** A line of its log, without the end. */
  readonly onLine: (line: string) => void;
  readonly onServing: () => void;
}

/** One start of one process of a server, as its supervisor sees it. */
export class SupervisedProcess {
  readonly number: number;
  readonly calls: RemoteCalls<ProcessCalls>;
  readonly signal: (name: 'SIGTERM' | 'SIGKILL') => void;
  /** Resolves when it accepts connections, or has ended. */
  readonly started: Promise<void>;
  /** Resolves when it is gone and all that it said is heard: with how it ended, for people. */
  readonly ended: Promise<string>;
  phase: 'starting' | 'started' | 'serving' | 'ended' = 'starting';
  /** Why it could not start. */
  failure: { readonly code: string; readonly message: string } | undefined;
  /** The cluster goes on without its node. */
  departure: (NodeReport & { readonly kind: 'departed' }) | undefined;
  /** It ended as a node does that is asked to, or before it had anything to finish. */
  hasEndedWell = false;

  constructor(options: SupervisedProcessOptions) {
    this.number = options.number;
    const child = startChildServer(options.environment, options.onLine);
    this.signal = child.signal;
    let onStarted = (): void => {};
    this.started = new Promise((resolve) => {
      onStarted = resolve;
    });
    this.ended = child.ended.then((how) => {
      this.hasEndedWell = how === 'exit code 0' || (how === 'SIGTERM' && this.phase === 'starting');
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
    const { assignment, drain, shareScript } = options;
    this.calls = new RemoteCalls(child.line, { assignment, report, drain, shareScript } satisfies SupervisorCalls);
  }
}
