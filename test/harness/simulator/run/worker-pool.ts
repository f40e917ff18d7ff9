import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { RunReport, SimulateOptions } from './simulate.js';

const WORKER = join(import.meta.dirname, 'sim-worker.js');
/** A run executes much code a few times, and most of its objects die young. */
const V8_FLAGS = [
  '--always-sparkplug',
  '--min-semi-space-size=64',
  '--max-semi-space-size=64',
  '--single-threaded-gc',
  '--max-inlined-bytecode-size-cumulative=300',
  '--no-flush-bytecode',
  '--heap-growing-percent=300',
];

/** Processes that run seeds side by side. */
export class WorkerPool {
  readonly #workers: ChildProcess[];
  readonly #mutant: string | undefined;
  /** Workers that have loaded the simulator. */
  readonly #ready: WeakSet<ChildProcess> = new WeakSet();

  constructor(processes: number, mutant?: string) {
    this.#mutant = mutant;
    this.#workers = Array.from({ length: processes }, () => this.#fork());
  }

  /**
   * Runs the seeds that `next` returns, each on the first free process, until it returns undefined. Passes every report
   * to `onReport`. A seed that ends its process has failed, and the next one gets a new process. Rejects if a process
   * cannot load the simulator.
   */
  async run(next: () => SimulateOptions | undefined, onReport: (report: RunReport) => void): Promise<void> {
    await Promise.all(this.#workers.map((_, index) => this.#runOn(index, next, onReport)));
  }

  /** Runs one seed. */
  async runOne(options: SimulateOptions): Promise<RunReport> {
    const given = [options];
    const reports: RunReport[] = [];
    await this.run(
      () => given.pop(),
      (report) => reports.push(report),
    );
    return reports[0];
  }

  close(): void {
    for (const worker of this.#workers) worker.removeAllListeners().kill();
  }

  #fork(): ChildProcess {
    const execArgv = [...process.execArgv, ...V8_FLAGS];
    return fork(WORKER, this.#mutant === undefined ? [] : [this.#mutant], { execArgv });
  }

  #runOn(index: number, next: () => SimulateOptions | undefined, onReport: (report: RunReport) => void): Promise<void> {
    const worker = this.#workers[index];
    return new Promise((resolve, reject) => {
      let options: SimulateOptions | undefined;
      const proceed = (): void => {
        options = next();
        if (options === undefined) {
          worker.removeAllListeners();
          resolve();
        } else worker.send(options);
      };
      worker.on('message', (message: RunReport | 'ready') => {
        if (message === 'ready') this.#ready.add(worker);
        else onReport(message);
        proceed();
      });
      worker.on('exit', (code, signal) => {
        const ended = `the process of the simulator ended (${signal ?? code})`;
        if (options === undefined) return reject(new Error(ended));
        onReport(reportOfEnd(options, ended));
        this.#workers[index] = this.#fork();
        resolve(this.#runOn(index, next, onReport));
      });
      if (this.#ready.has(worker)) proceed();
    });
  }
}

function reportOfEnd({ seed, workload = 'unknown' }: SimulateOptions, text: string): RunReport {
  const nothing = { virtualMs: 0, operations: 0, done: 0, unknown: 0, faults: {}, activity: {}, hash: '' };
  return { seed, workload, broken: [text], trace: [], faultKinds: [], ...nothing };
}
