import { freemem } from 'node:os';
import type { ContainerMemory, FilesState, HostProcess, MetricsReading } from '../../ports/host-process.js';
import type { JsonTelemetry } from '../telemetry/json-telemetry.js';
import { containerMemory } from './container-memory.js';

const MICROSECONDS_PER_SECOND = 1e6;
/** What shells and container runtimes report for a process that SIGKILL ended. */
const KILLED_EXIT_CODE = 137;

/** The process that this code runs in. */
export class OwnProcess implements HostProcess {
  readonly pid: number = process.pid;
  readonly release: string;
  readonly startedAtMs: number = Date.now() - Math.round(process.uptime() * 1000);
  readonly files: () => FilesState | undefined;
  readonly #telemetry: JsonTelemetry;
  readonly #drain: () => void;

  /** `drain` starts a graceful shutdown, the same as on SIGTERM. */
  constructor(
    release: string,
    telemetry: JsonTelemetry,
    drain: () => void,
    files: HostProcess['files'] = () => undefined,
  ) {
    this.files = files;
    this.release = release;
    this.#telemetry = telemetry;
    this.#drain = drain;
  }

  residentBytes(): number {
    return process.memoryUsage.rss();
  }

  containerMemory(): ContainerMemory | undefined {
    return containerMemory();
  }

  availableBytes(): number | undefined {
    // Elsewhere the figure leaves out the caches that the system would give up.
    return process.platform === 'linux' ? freemem() : undefined;
  }

  cpuSeconds(): { user: number; system: number } {
    const { user, system } = process.cpuUsage();
    return { user: user / MICROSECONDS_PER_SECOND, system: system / MICROSECONDS_PER_SECOND };
  }

  eventLoopDelaySeconds(): number {
    return this.#telemetry.eventLoopDelay.longestDelaySeconds(1000);
  }

  metrics(): MetricsReading {
    return this.#telemetry.reading();
  }

  kill(): void {
    if (isPidOne()) process.exit(KILLED_EXIT_CODE);
    process.kill(process.pid, 'SIGKILL');
  }

  drain(): void {
    this.#drain();
  }
}

export type ProcessSignal = 'SIGTERM' | 'SIGINT' | 'SIGHUP';

/** Installs `received` as the handler of these signals. Returns a function that removes the handler. */
export function onSignals(signals: readonly ProcessSignal[], received: (signal: ProcessSignal) => void): () => void {
  for (const signal of signals) process.on(signal, received);
  return () => {
    for (const signal of signals) process.off(signal, received);
  };
}

/** Whether this process is pid 1, as in a container. Pid 1 ignores unhandled signals and cannot SIGKILL itself. */
export function isPidOne(): boolean {
  return process.pid === 1;
}
