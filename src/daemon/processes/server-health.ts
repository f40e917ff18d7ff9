import type { HealthCallbacks } from '../../platform/network/http-health.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import { joinMetrics } from '../../platform/telemetry/join-metrics.js';
import type { SupervisedProcess } from './supervised-process.js';

/** Timeout of a call from the supervisor to a process. A process that takes longer is stuck, or replaying its log. */
const REPLY_TIMEOUT_MS = 2000;
const NOT_READY_REASON_BY_PHASE: Partial<Record<SupervisedProcess['phase'], string>> = {
  starting: 'it reads its log',
  ended: 'it has ended, and is started again',
};

export interface ServerHealthSources {
  /** Returns the latest instance of each child process whose node is a cluster member or is joining. */
  readonly processes: () => readonly SupervisedProcess[];
  /**
   * Returns why the server as a whole is not ready, regardless of its processes; undefined if there is no such reason.
   */
  readonly reason: () => string | undefined;
  /**
   * True if the server started without data. It then reports ready only once all processes serve; otherwise the first
   * process would receive all clients.
   */
  readonly isFresh: boolean;
}

/** Combines the health and metrics of a server's processes into single `/livez`, `/readyz` and `/metrics` responses. */
export function serverHealth({ processes, reason, isFresh }: ServerHealthSources): HealthCallbacks {
  const firstReason = async (ask: (each: SupervisedProcess) => Promise<string | undefined>) => {
    const asked = processes();
    const reasons = await Promise.all(asked.map(ask));
    const at = reasons.findIndex((said) => said !== undefined);
    return at === -1 ? undefined : `process ${asked[at].number}: ${reasons[at]}`;
  };
  const healthOf = (each: SupervisedProcess) => withTimeout(each.calls.call('health', undefined));
  return {
    // A process that is starting or waits for its restart counts as live.
    live: () =>
      firstReason(async (each) => {
        const runs = (): boolean => each.phase === 'started' || each.phase === 'serving';
        return runs() && (await healthOf(each)) === undefined && runs() ? 'it does not answer' : undefined;
      }),
    ready: async () =>
      reason() ??
      (await firstReason(async ({ phase }) => NOT_READY_REASON_BY_PHASE[phase])) ??
      (await firstReason(async (each) => {
        const health = await healthOf(each);
        if (health === undefined) return 'it does not answer';
        return health.isJoining && each.number !== 1 && !isFresh ? undefined : health.reason;
      })),
    metrics: async () => {
      const texts = processes().map(async ({ number, phase, calls }) => {
        const text = phase === 'starting' ? undefined : await withTimeout(calls.call('metrics', undefined));
        return { process: number, text };
      });
      return joinMetrics(await Promise.all(texts));
    },
  };
}

/** Resolves with undefined if the answer takes longer than `REPLY_TIMEOUT_MS`. */
export function withTimeout<Result>(answer: Promise<Result>): Promise<Result | undefined> {
  const timers = new SystemTimers();
  return new Promise((resolve) => {
    const timer = timers.start(REPLY_TIMEOUT_MS, () => resolve(undefined));
    void answer.then((result) => {
      timers.stop(timer);
      resolve(result);
    });
  });
}
