import { MemDbError } from '@memdb/client';
import { errorText } from '../checks/broken-promise.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const STEP_MS = 5;
const WAIT_MS_MAX = 60_000;

/** A scenario whose incidents await calls of the client library. */
export abstract class ClientRun extends IncidentRun<SimWorld> {
  constructor(seed: number, label: string) {
    super(new SimWorld(seed), label);
  }

  async play(options: SimulateOptions, workload: string, incidents: number): Promise<RunReport> {
    try {
      await this.prepare();
      for (let count = 0; count < incidents && this.broken.length === 0; count++) await this.incident(count);
    } catch (error) {
      this.fail(errorText(error));
    }
    return this.report(options, workload, incidents);
  }

  /** `play` has done the work. */
  protected execute(): void {}

  protected abstract prepare(): Promise<void>;

  protected abstract incident(count: number): Promise<void>;

  protected settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 120_000);
  }

  protected pass(ms: number): Promise<void> {
    return this.settle(new Promise((resolve) => this.world.at(this.world.nowMs + ms, resolve)));
  }

  /** Lets time pass until `isDone`. Returns whether that came within `withinMs`. */
  protected async until(isDone: () => unknown, withinMs: number): Promise<boolean> {
    for (const endMs = this.world.nowMs + withinMs; !isDone(); await this.pass(STEP_MS))
      if (this.world.nowMs >= endMs) return false;
    return true;
  }

  /** Like `until`, for what the scenario cannot go on without. */
  protected async demand(what: string, isDone: () => unknown, withinMs: number = WAIT_MS_MAX): Promise<void> {
    if (!(await this.until(isDone, withinMs))) throw new Error(`waited in vain until ${what}`);
  }
}

/** The result of a call, or its error. */
export function resultOrError<Result>(call: Promise<Result>): Promise<Result | MemDbError> {
  return call.catch((error) => {
    if (error instanceof MemDbError) return error;
    throw error;
  });
}
