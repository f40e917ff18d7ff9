import type { Clock } from '../../ports/clock.js';
import type { Timer, Timers } from '../../ports/timers.js';

/** Does about `units` of work, or less once `isOver`. Returns whether work is left. */
export type BackgroundTask = (units: number, isOver: () => boolean) => boolean;

/** Work is counted in units of about 100 ns, so that the simulator repeats it. The clock ends a slice that is slower. */
const UNITS_PER_SLICE = 3000;
const SLICE_MS = 0.5;
const PAUSE_MS = 1;
/** A task that a caller waits for gets slices of so many times the length. */
const AWAITED_FACTOR = 4;
/** Sized for compacting segments that are 40 % live, where each append calls for skipping 1 record and copying 0.7. */
const UNITS_PER_APPENDED_RECORD = 6;
/** What the records of one turn earn at most; each KiB earns one more. Less than the minimum is not worth a slice. */
const [EARNED_UNITS_MIN, EARNED_UNITS_MAX] = [256, 2 * UNITS_PER_SLICE];
/** About as long as appending it took. */
const SLICE_MS_PER_APPENDED_KIB = 0.002;

/** The time that a store gives to all its background tasks together. They take turns (docs/design/log.md#background-work). */
export class BackgroundBudget {
  readonly #timers: Timers;
  readonly #clock: Clock;
  readonly #tasks: BackgroundTask[] = [];
  readonly #awaited: WeakSet<BackgroundTask> = new WeakSet();
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(timers: Timers, clock: Clock) {
    this.#timers = timers;
    this.#clock = clock;
  }

  /** Gives slices to the task until it has no work left. Does nothing if it waits already. */
  add(task: BackgroundTask): void {
    if (this.#isStopped || this.#tasks.includes(task)) return;
    this.#tasks.push(task);
    this.#timer ??= this.#timers.start(PAUSE_MS, this.#onTimer);
  }

  /** Like `add`, for a task that a caller waits for. */
  addAwaited(task: BackgroundTask): void {
    this.#awaited.add(task);
    this.add(task);
  }

  /** A timer fires once a turn, and turns are long under load. So the appends of a turn earn a slice too. Hot path. */
  onAppended(records: number, bytes: number): void {
    const kibibytes = bytes / 1024;
    const units = Math.min(records * UNITS_PER_APPENDED_RECORD, EARNED_UNITS_MAX) + kibibytes;
    if (units >= EARNED_UNITS_MIN) this.#runSlice(units, SLICE_MS + kibibytes * SLICE_MS_PER_APPENDED_KIB);
  }

  stop(): void {
    this.#isStopped = true;
    this.#tasks.length = 0;
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
  }

  readonly #onTimer = (): void => {
    const factor = this.#awaited.has(this.#tasks[0]) ? AWAITED_FACTOR : 1;
    this.#runSlice(factor * UNITS_PER_SLICE, factor * SLICE_MS);
    this.#timer = this.#tasks.length === 0 ? undefined : this.#timers.start(PAUSE_MS, this.#onTimer);
  };

  #runSlice(units: number, ms: number): void {
    const task = this.#tasks.shift();
    if (task === undefined) return;
    const endMs = this.#clock.monotonicMs() + ms;
    if (task(units, () => this.#clock.monotonicMs() >= endMs)) this.add(task);
  }
}
