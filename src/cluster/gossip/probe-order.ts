import type { Random } from '../../ports/random.js';

/**
 * Chooses the member to probe next (SWIM, section 4.3): round-robin, reshuffled for each pass, so that a failure is
 * detected within a bounded time and not only on average. A new member is inserted at a random position.
 */
export class ProbeOrder {
  readonly #random: Random;
  readonly #shuffledMemberUuids: string[] = [];
  /** A member to probe next, ahead of the regular order. */
  #urgent: string | undefined;
  #next = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  get size(): number {
    return this.#shuffledMemberUuids.length;
  }

  add(uuid: string): void {
    if (this.#shuffledMemberUuids.includes(uuid)) return;
    const at = randomBelow(this.#random, this.#shuffledMemberUuids.length + 1);
    this.#shuffledMemberUuids.splice(at, 0, uuid);
    if (at < this.#next) this.#next++;
  }

  remove(uuid: string): void {
    const at = this.#shuffledMemberUuids.indexOf(uuid);
    if (at === -1) return;
    this.#shuffledMemberUuids.splice(at, 1);
    if (at < this.#next) this.#next--;
  }

  /** Probes this member next, once, ahead of the regular order. A later call replaces an earlier one. */
  probeNext(uuid: string): void {
    this.#urgent = uuid;
  }

  next(): string | undefined {
    const probeNext = this.#urgent;
    this.#urgent = undefined;
    if (probeNext !== undefined && this.#shuffledMemberUuids.includes(probeNext)) return probeNext;
    if (this.#next >= this.#shuffledMemberUuids.length) {
      shuffle(this.#random, this.#shuffledMemberUuids);
      this.#next = 0;
    }
    return this.#shuffledMemberUuids[this.#next++];
  }

  /** Up to `count` distinct random members for which `fits` is true. */
  pick(count: number, fits: (uuid: string) => boolean): string[] {
    const candidates = this.#shuffledMemberUuids.filter(fits);
    shuffle(this.#random, candidates);
    return candidates.slice(0, count);
  }
}

/** A whole number in [0, bound). */
export function randomBelow(random: Random, bound: number): number {
  return Math.floor((random.uint32() / 2 ** 32) * bound);
}

function shuffle(random: Random, list: string[]): void {
  for (let index = list.length - 1; index > 0; index--) {
    const other = randomBelow(random, index + 1);
    [list[index], list[other]] = [list[other], list[index]];
  }
}
