import type { Clock } from '../../ports/clock.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import { Budget } from './budget.js';

export interface AdmissionOptions {
  readonly turn: Turn;
  readonly timers: Timers;
  readonly clock: Clock;
  readonly telemetry: Telemetry;
}

const MiB: number = 1024 * 1024;
/** 4,000 short commands, or two values of a megabyte. More only lengthens the wait of everybody in logs and links. */
const WORK_BYTES: number = 2 * MiB;
const [INPUT_BYTES, OUTPUT_BYTES] = [16 * MiB, 16 * MiB];
/** After this time, or this many connections, the event loop goes on to votes, heartbeats and probes. */
const [TURN_MS, TURNS_AT_ONCE] = [10, 256];
const TRANSFER_CHECK_MS = 50;

/** Each database has a lane for each. Light work takes no share, and waits only for the event loop. */
export const Weight = { light: 0, small: 1, large: 2 } as const;

/** Hot path. */
export function laneOfWork(database: number, weight: number): number {
  return 3 * database + weight;
}

/** Bounds what the Redis connections of a node have begun, and what they buffer (docs/design/overload.md). */
export class Admission {
  /** Commands that have begun, with their expected replies. */
  readonly work: Budget;
  /** Long commands and transactions that are still arriving, or wait to begin. */
  readonly input: Budget;
  /** Replies that clients are reading. No large work begins while there are too many. */
  readonly output: Budget;
  readonly #options: AdmissionOptions;
  /** Each returns whether it must be called again. */
  readonly #checks: Set<() => boolean> = new Set();
  #timer: Timer | undefined;

  constructor(options: AdmissionOptions) {
    const { turn, telemetry } = options;
    const waits = telemetry.histogram('admission_wait_seconds', 'Time that a Redis connection waited for its turn.');
    const onWaited = (ms: number): void => waits.observe(ms / 1000);
    const isHeldUp = (lane: number): boolean => this.isTurnOver || !this.output.hasRoom(lane);
    this.#options = options;
    this.work = new Budget({ bytes: WORK_BYTES, turn, isHeldUp, onWaited });
    this.input = new Budget({ bytes: INPUT_BYTES, turn, onWaited });
    this.output = new Budget({ bytes: OUTPUT_BYTES, turn });
    turn.addFirstStage(() => {
      if (this.work.isAwaited && (this.work.serve(TURNS_AT_ONCE) === TURNS_AT_ONCE || this.isTurnOver)) turn.wake();
      this.input.serve(Number.POSITIVE_INFINITY);
    });
  }

  /** Hot path. */
  get isTurnOver(): boolean {
    const { nowMs } = this.#options.turn;
    return this.#options.clock.monotonicMs() - nowMs > TURN_MS;
  }

  /** Calls `check` every `TRANSFER_CHECK_MS` until it returns false. */
  watch(check: () => boolean): void {
    this.#checks.add(check);
    this.#timer ??= this.#options.timers.start(TRANSFER_CHECK_MS, this.#runChecks);
  }

  readonly #runChecks = (): void => {
    for (const check of this.#checks) if (!check()) this.#checks.delete(check);
    this.#timer = this.#checks.size === 0 ? undefined : this.#options.timers.start(TRANSFER_CHECK_MS, this.#runChecks);
  };
}
