/** A bad link between two members, or with both the same a member's own trouble. */
export type Pair = readonly [one: number, other: number];

interface Trouble {
  readonly pair: Pair;
  ms: number;
  isPresent: boolean;
  /** False if the link was merely not up yet, or belonged to an earlier process. */
  isFailure: boolean;
}

/** Trouble adds up while it lasts, and fades this many times more slowly, so that a link that flaps counts as a bad one. */
const FADING_FACTOR = 8;
/** Links that fail or return together are all known within less time. */
const [LASTING_MS, MS_MAX] = [1500, 2500];
/** A link that fails again has been silent for this long before that is noticed. */
const RELAPSE_MS = 500;
/** Trouble that has faded is still remembered for a relapse, for four seconds. */
const FORGOTTEN_MS = -500;

/** Remembers which links and disks have been bad lately (docs/design/proposers.md#moves). It knows no clock. */
export class Troubles {
  readonly #byPair: Map<string, Trouble> = new Map();
  readonly #byMember: Map<number, number> = new Map();
  /** By member: how many of its links have failed lately. */
  readonly #pairCounts: Map<number, number> = new Map();
  #suspects: readonly number[] = [];

  /** Hot path. */
  has(member: number): boolean {
    return this.#byMember.size !== 0 && this.#byMember.has(member);
  }

  /** Hot path. */
  isLasting(member: number): boolean {
    return this.#byMember.size !== 0 && this.#msOf(member) > LASTING_MS;
  }

  /**
   * Whether a member should lose its keys: nobody has had more bad links, and it has had two, or its trouble lasts.
   * Links are counted and not timed, since all nodes then see the same. Hot path.
   */
  isSuspect(member: number): boolean {
    return this.#suspects.length !== 0 && this.#suspects.includes(member);
  }

  /** Whether `other` has had at most half as many bad links as `suspect`, and no trouble of its own. */
  mayRelieve(other: number, suspect: number): boolean {
    const ownMs = this.#byPair.get(nameOf([other, other]))?.ms ?? 0;
    return ownMs <= 0 && 2 * this.#countOf(other) <= this.#countOf(suspect);
  }

  #countOf(member: number): number {
    return this.#pairCounts.get(member) ?? 0;
  }

  #msOf(member: number): number {
    return this.#byMember.get(member) ?? 0;
  }

  /** These pairs have been in trouble for `passedMs`, and no others. A member `isNew` while its links are being dialled. */
  pass(passedMs: number, pairs: readonly Pair[], isNew: (member: number) => boolean = () => false): void {
    if (pairs.length + this.#byPair.size === 0) return;
    const present = new Map(pairs.map((pair) => [nameOf(pair), pair]));
    for (const [name, pair] of present)
      if (!this.#byPair.has(name)) this.#byPair.set(name, { pair, ms: 0, isPresent: true, isFailure: false });
    this.#byMember.clear();
    this.#pairCounts.clear();
    for (const [name, trouble] of this.#byPair) {
      const { ms, isPresent: wasPresent } = trouble;
      trouble.isPresent = present.has(name);
      trouble.isFailure = (trouble.isFailure || trouble.isPresent) && !trouble.pair.some(isNew);
      trouble.ms = trouble.isPresent
        ? Math.min(MS_MAX, Math.max(0, ms) + passedMs + (wasPresent ? 0 : RELAPSE_MS))
        : ms - passedMs / FADING_FACTOR;
      if (trouble.ms < FORGOTTEN_MS) {
        this.#byPair.delete(name);
        continue;
      }
      for (const member of new Set(trouble.pair)) {
        if (trouble.isFailure) this.#pairCounts.set(member, this.#countOf(member) + 1);
        if (trouble.ms > 0) this.#byMember.set(member, this.#msOf(member) + trouble.ms);
      }
    }
    const most = Math.max(...this.#pairCounts.values());
    this.#suspects = [...this.#pairCounts.keys()].filter(
      (member) => this.#countOf(member) === most && (most >= 2 || this.isLasting(member)),
    );
  }
}

function nameOf(pair: Pair): string {
  return `${Math.min(...pair)} ${Math.max(...pair)}`;
}
