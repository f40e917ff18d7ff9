import type { Entry } from './entry.js';

const NONE: ReadonlySet<string> = new Set();

/**
 * Tells whether a read has seen anything of the round in flight, which may yet be lost
 * (docs/design/atomic-databases.md#reads-without-a-round). Hot path.
 */
export class UndecidedKeys {
  /** While a read runs without a round: the highest decided version, which is infinite if no round is in flight. Otherwise -1. */
  #decidedVersion = -1;
  #isSeen = false;
  /** A deleted key has no version, so its name is kept: for the round being built, and for the last one. */
  #deleted: Set<string> = new Set();
  #lastDeleted: ReadonlySet<string> = NONE;
  /** Open keys may be made amid a round, or after its proposal. They do not know what that round has deleted before. */
  #areAllChanged = true;
  #wereAllChanged = true;

  onDeleted(name: string): void {
    this.#deleted.add(name);
  }

  onAllChanged(): void {
    this.#areAllChanged = true;
  }

  onProposed(): void {
    this.#wereAllChanged = this.#areAllChanged;
    this.#areAllChanged = false;
    this.#lastDeleted = this.#deleted.size === 0 ? NONE : this.#deleted;
    if (this.#deleted.size !== 0) this.#deleted = new Set();
  }

  get isReading(): boolean {
    return this.#decidedVersion !== -1;
  }

  get decidedVersion(): number {
    return this.#decidedVersion;
  }

  /** Whether the read has seen something undecided, so that its reply will be dropped. */
  get isSeen(): boolean {
    return this.#isSeen;
  }

  beginRead(decidedVersion: number): void {
    this.#decidedVersion = decidedVersion;
  }

  /** Whether the read has seen something undecided since the last call. */
  takeSeen(): boolean {
    const isSeen = this.#isSeen;
    this.#isSeen = false;
    return isSeen;
  }

  /** Like `takeSeen`. */
  endRead(): boolean {
    this.#decidedVersion = -1;
    return this.takeSeen();
  }

  get #isBesideRound(): boolean {
    return this.#decidedVersion !== -1 && this.#decidedVersion !== Number.POSITIVE_INFINITY;
  }

  onRead(name: string, entry: Entry): void {
    if (!this.#isBesideRound) return;
    const { exists, version } = entry;
    this.#isSeen ||= this.#wereAllChanged || (exists ? version > this.#decidedVersion : this.#lastDeleted.has(name));
  }

  /** The reply depends on all keys. */
  onListed(): void {
    this.#isSeen ||= this.#isBesideRound;
  }
}
