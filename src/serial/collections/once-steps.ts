import { JobCommand } from '@memdb/protocol';
import { latin1Of } from '../../model/page.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { SerialOperation } from '../operation.js';

const HOLD_MS = 1000;
const DOT = 0x2e;
/** A receipt follows the commit of its job in another space, and the end of that job follows the receipt. */
const STEPS: readonly string[] = [JobCommand.keep, JobCommand.finish, JobCommand.done];
const STEP_LENGTHS: ReadonlySet<number> = new Set(STEPS.map(({ length }) => length));

/**
 * Counts the **steps** that this node proposes: the writes that store a receipt, or end a job. It holds them back while a backup opens its
 * snapshots (docs/design/backup-format.md#transfers).
 */
export class OnceSteps {
  readonly #timers: Timers;
  readonly #generation: number;
  #count = 0;
  /** Set during a hold. */
  #lapse: Timer | undefined;
  readonly #paused: Set<() => void> = new Set();

  constructor({ timers, generation }: { readonly timers: Timers; readonly generation: number }) {
    this.#timers = timers;
    this.#generation = generation;
  }

  /** It is the same at two times only if this node has proposed no step in between. */
  get mark(): string {
    return `${this.#generation}.${this.#count}`;
  }

  /** A hold that is in force is not prolonged. */
  hold(): void {
    this.#lapse ??= this.#timers.start(HOLD_MS, () => this.release());
  }

  release(): void {
    const paused = [...this.#paused];
    this.stop();
    for (const askAgain of paused) askAgain();
  }

  stop(): void {
    if (this.#lapse !== undefined) this.#timers.stop(this.#lapse);
    this.#lapse = undefined;
    this.#paused.clear();
  }

  /** Call before a write enters a proposal. Hot path. */
  holdsBack(write: SerialOperation): boolean {
    if (!isStep(write)) return false;
    if (this.#lapse === undefined) this.#count++;
    return this.#lapse !== undefined;
  }

  /** Whether the key with this first operation must wait. `askAgain` is then called when the hold ends. Hot path. */
  pauses(first: SerialOperation | undefined, askAgain: () => void): boolean {
    if (this.#lapse === undefined || first?.isWrite !== true || !isStep(first)) return false;
    this.#paused.add(askAgain);
    return true;
  }
}

/** It looks at all words, since a commit has its writes among them. A value that reads the same only waits for nothing. Hot path. */
function isStep({ isInSpace, task, change }: SerialOperation): boolean {
  if (!isInSpace || task !== 'execute') return false;
  const { bytes, view, start, length } = change.value;
  const end = start + length;
  for (let at = start + 1; at + 4 <= end;) {
    let left = view.getUint32(at, true);
    for (at += 4; left > 0 && at + 4 <= end; left--) {
      const from = at + 4;
      at = Math.min(end, from + view.getUint32(at, true));
      const mayBe = STEP_LENGTHS.has(at - from) && bytes[from + 5] === DOT;
      if (mayBe && STEPS.includes(latin1Of(bytes, from, at).toLowerCase())) return true;
    }
  }
  return false;
}
