import type { Clock } from '../../ports/clock.js';
import type { Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { Budget } from '../../server/admission/budget.js';
import type { InputBudgets } from '../../server/admission/long-input.js';
import { PeriodicChecks } from '../../server/admission/periodic-checks.js';

export interface AdmissionOptions {
  readonly turn: Turn;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly inputs: InputBudgets;
}

const MiB: number = 1024 * 1024;
/** 4,000 short commands, or two values of a megabyte. More only lengthens the wait of everybody in logs and links. */
const WORK_BYTES: number = 2 * MiB;
/** After this time, or this many connections, the event loop goes on to votes, heartbeats and probes. */
const [TURN_MS, TURNS_AT_ONCE] = [10, 256];
const OUTPUT_CHECK_MS = 50;

/** Each database has a lane for each. Light work takes no share, and waits only for the event loop. */
export const Weight = { light: 0, small: 1, large: 2 } as const;

/** Hot path. */
export function laneOfWork(database: number, weight: number): number {
  return 3 * database + weight;
}

/** Bounds what the Redis connections of a node have begun (docs/design/overload.md). */
export class Admission {
  /** Commands that have begun, with their expected replies. */
  readonly work: Budget;
  /** Of the connections that have unread replies. */
  readonly outputChecks: PeriodicChecks;
  readonly #options: AdmissionOptions;

  constructor(options: AdmissionOptions) {
    const { turn, timers, inputs } = options;
    this.#options = options;
    this.work = new Budget({
      bytes: WORK_BYTES,
      turn,
      isHeldUp: () => this.isTurnOver,
      onWaited: (ms) => inputs.onWaited(ms),
    });
    this.outputChecks = new PeriodicChecks(timers, OUTPUT_CHECK_MS);
    turn.addFirstStage(() => {
      if (this.work.isAwaited && (this.work.serve(TURNS_AT_ONCE) === TURNS_AT_ONCE || this.isTurnOver)) turn.wake();
    });
  }

  /** Hot path. */
  get isTurnOver(): boolean {
    const { nowMs } = this.#options.turn;
    return this.#options.clock.monotonicMs() - nowMs > TURN_MS;
  }
}
