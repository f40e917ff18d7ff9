import type { SimWorld } from '../world/sim-world.js';

/** A violated guarantee. `key` selects the lines of the trace that are shown with it. */
export interface BrokenPromise {
  readonly text: string;
  readonly key: string | undefined;
  /** Virtual time at which it was detected. */
  readonly atMs: number;
}

/** Collects violated guarantees. Only the first ones are kept, since a failed run may have thousands. */
export class BrokenPromises {
  readonly all: BrokenPromise[] = [];
  readonly #world: SimWorld;
  /** The total number, including those not kept. */
  count = 0;

  constructor(world: SimWorld) {
    this.#world = world;
  }

  add(text: string, key?: string): void {
    this.count++;
    if (this.all.length < KEPT_MAX)
      this.all.push({ text: key === undefined ? text : `${nameOf(key)}: ${text}`, key, atMs: this.#world.nowMs });
  }

  get texts(): string[] {
    return this.all.map(({ text }) => text);
  }
}

const KEPT_MAX = 100;

/** Shortens a key for messages, since one key of each run has the maximum length. */
function nameOf(key: string): string {
  return key.length > NAME_MAX ? `${key.slice(0, NAME_MAX)}…` : key;
}

const NAME_MAX = 40;

/** The stack of an exception, or else the best text that it has. */
export function errorText(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
