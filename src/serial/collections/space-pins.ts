import { PIN_MS, textBytes, viewOf } from '@memdb/protocol';
import { type Collection, encodeRoot } from '../../collections/collection.js';
import type { CallFacts } from '../../collections/executor.js';
import { PAGE_BYTES } from '../../collections/limits.js';
import type { Random } from '../../ports/random.js';
import type { Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';

export interface SpacePinsOptions {
  readonly store: Store;
  readonly turn: Turn;
  readonly random: Random;
  readonly telemetry: Telemetry;
}

/** One moment of a space, which this node keeps for a reader. */
export interface Pin {
  /** Those of the read that has made it. They have the space's key and stamp, and the time. */
  readonly facts: CallFacts;
  readonly hash: number;
  /** Undefined if the space was absent. */
  readonly collection: Collection | undefined;
  readonly root: Uint8Array;
  readonly expiresAtMs: number;
  /** The application of the space; empty for none. */
  readonly owner: string;
  readonly madeMs: number;
  usedMs: number;
}

/** The pins that one application may have at a node. */
export const PINS_MAX = 1024;
/** No key has this hash, so a pin releases none of the pages that wait for a key's root. */
const NO_HASH = -1;
const SWEEP_MS = 1000;

/**
 * Keeps the pages of old roots of spaces from being freed, so that several requests can read one moment
 * (docs/design/changes.md#pins). Those pages count against no application, so a node that is short of memory ends pins.
 */
export class SpacePins {
  /** The id of the last pin that was made. */
  newestId: number | undefined = undefined;
  readonly #options: SpacePinsOptions;
  readonly #pins: Map<number, Pin> = new Map();
  readonly #counts: Map<string, number> = new Map();
  #sweptMs = 0;

  constructor(options: SpacePinsOptions) {
    this.#options = options;
    options.telemetry.gauge('space_pins', 'Moments of spaces that this node keeps for readers.', () => this.size);
  }

  get size(): number {
    return this.#pins.size;
  }

  /** Returns its id; undefined if the application has too many. */
  add(hash: number, facts: CallFacts, collection: Collection | undefined, expiresAtMs: number): number | undefined {
    const { store, turn, random } = this.#options;
    const key = textBytes(facts.key);
    const owner = store.applications.ownerOf(false, viewOf(key), 0, key.length)?.application.name ?? '';
    const count = this.#counts.get(owner) ?? 0;
    const root = textBytes(encodeRoot({ collection, replies: [] }));
    if (count >= PINS_MAX || !store.pages.hasAllPagesOfRoot(root)) return undefined;
    // It must match no pin from before a restart.
    const id = 2 ** 20 * random.uint32() + (random.uint32() >>> 12);
    const pin = { facts, hash, collection, root, expiresAtMs, owner, madeMs: turn.nowMs, usedMs: turn.nowMs };
    store.pages.addReferencesOfRoot(NO_HASH, viewOf(root), 0);
    store.erasure.readers.add(pin);
    this.#counts.set(owner, count + 1);
    this.#pins.set(id, pin);
    this.newestId = id;
    return id;
  }

  /** Renews a pin of the space at this key. Undefined if it has ended. */
  use(id: number, key: string): Pin | undefined {
    const pin = this.#pins.get(id);
    if (pin?.facts.key !== key) return undefined;
    pin.usedMs = this.#options.turn.nowMs;
    return pin;
  }

  release(id: number): void {
    const { store } = this.#options;
    const pin = this.#pins.get(id);
    if (pin === undefined) return;
    this.#pins.delete(id);
    const count = (this.#counts.get(pin.owner) as number) - 1;
    if (count === 0) this.#counts.delete(pin.owner);
    else this.#counts.set(pin.owner, count);
    store.erasure.readers.delete(pin);
    store.pages.removeReferencesOfRoot(viewOf(pin.root), 0);
  }

  tick(nowMs: number): void {
    const { store } = this.#options;
    if (this.#pins.size === 0) return;
    if (store.isShortOfMemory && !store.pages.hasUnfreedPages) this.#releaseLargestOutdated();
    if (nowMs - this.#sweptMs < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [id, { madeMs, usedMs }] of this.#pins)
      if (nowMs - usedMs > PIN_MS.idle || nowMs - madeMs > PIN_MS.most) this.release(id);
  }

  /** Ends all pins of that space. A space that has not changed shares all its pages with its pins. */
  #releaseLargestOutdated(): void {
    const { store } = this.#options;
    const outdated = [...this.#pins].filter(([, { facts, hash, collection }]) => {
      const key = textBytes(facts.key);
      const isCurrent = store.lookup(hash, viewOf(key), 0, key.length) && store.found.counter === facts.stamp.counter;
      return !isCurrent && (collection?.bytes ?? 0) > PAGE_BYTES;
    });
    const largest = Math.max(0, ...outdated.map(([, { collection }]) => collection?.bytes ?? 0));
    const key = outdated.find(([, { collection }]) => collection?.bytes === largest)?.[1].facts.key;
    for (const [id, { facts }] of outdated) if (facts.key === key) this.release(id);
  }
}
