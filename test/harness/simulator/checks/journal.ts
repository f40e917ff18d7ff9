import type { SimWorld } from '../world/sim-world.js';
import type { BrokenPromise } from './broken-promise.js';

interface JournalLine {
  readonly atMs: number;
  /** Undefined for lines that concern all keys, such as faults and the log lines of nodes. */
  readonly key: string | undefined;
  readonly text: string;
}

/** The most lines shown around a broken promise: general ones, and ones about its key. */
const FAULT_LINES_MAX = 60;
const KEY_LINES_MAX = 80;
const BEYOND_MS = 5;
const NAME_MAX = 40;

/** A readable record of a run. It is off by default, so texts are passed as functions that then never run. */
export class Journal {
  readonly on: boolean;
  readonly #lines: JournalLine[] = [];
  readonly #world: SimWorld;

  constructor(world: SimWorld, on: boolean) {
    this.#world = world;
    this.on = on;
  }

  note(key: string | undefined, text: () => string): void {
    if (this.on) this.#lines.push({ atMs: this.#world.nowMs, key, text: text() });
  }

  /** The last lines about the key of a broken promise, merged with the faults and node events of that time. */
  printAround(promise: BrokenPromise | undefined): string[] {
    if (promise === undefined) return [];
    const { key, atMs } = promise;
    const untilMs = atMs + BEYOND_MS;
    const before = this.#lines.filter((line) => line.atMs <= untilMs);
    const about = before.filter((line) => line.key === key && key !== undefined).slice(-KEY_LINES_MAX);
    const fromMs = about[0]?.atMs ?? 0;
    const others = before.filter((line) => line.key === undefined && line.atMs >= fromMs).slice(-FAULT_LINES_MAX);
    return [...about, ...others].sort((left, right) => left.atMs - right.atMs).map(format);
  }

  printAll(): string[] {
    return this.#lines.map(format);
  }
}

function format({ atMs, text, key }: JournalLine): string {
  return `${atMs.toFixed(3).padStart(11)} ms  ${key === undefined ? '' : `[${key.slice(0, NAME_MAX)}] `}${text}`;
}
