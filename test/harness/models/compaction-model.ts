import type { Model, OnStep } from './explore.js';
import { Steps } from './steps.js';

/**
 * Models which records compaction may drop from one replica's log
 * (docs/design/replication.md#purged-tombstones-stay-in-the-log). The log holds a value k@30, its tombstone t@40, and
 * the watermark record that purges t. Each is in its own segment, which can be compacted at any time; k may arrive
 * again, late, from a peer's stream. A restart recovers from the log alone.
 */
export interface CompactionRules {
  /**
   * When compaction keeps a purged tombstone: while a value that it hides is anywhere in the log, only while one is in
   * an older segment, or never.
   */
  readonly carried: 'while-hiding' | 'behind-older' | 'never';
  /** A version that arrives below the purge watermark is not appended. */
  readonly isBelowWatermarkKeptOut: boolean;
}

export const COMPACTION_RULES: CompactionRules = { carried: 'while-hiding', isBelowWatermarkKeptOut: true };

const SLOTS: readonly number[] = [0, 1, 2, 3, 4];

/** The possible contents of a segment. */
const NOTHING = 0;
const VALUE = 1;
const TOMBSTONE = 2;
const WATERMARK = 3;

/** Segments that were written so far. */
const LENGTH: number = SLOTS.length;
/** What the index points to: nothing, the value, the tombstone. */
const INDEX: number = LENGTH + 1;
/** The purge watermark has been raised. */
const RAISED: number = INDEX + 1;
const SIZES: readonly number[] = [...SLOTS.map(() => 4), SLOTS.length + 1, 3, 2];

export function compactionModel(rules: CompactionRules): Model {
  const model = new CompactionModel(rules);
  return {
    first: [model.first()],
    broken: (state) => model.broken(state),
    next: (state, step) => model.next(state, step),
  };
}

class CompactionModel {
  readonly #rules: CompactionRules;
  readonly #steps: Steps = new Steps(SIZES);

  constructor(rules: CompactionRules) {
    this.#rules = rules;
  }

  first(): number {
    return this.#steps.name(new Array(SIZES.length).fill(0));
  }

  broken(state: number): string | undefined {
    this.#steps.at(state);
    const { fields } = this.#steps;
    return fields[RAISED] === 1 && fields[INDEX] === VALUE
      ? 'the deleted value lives although its deletion was purged'
      : undefined;
  }

  next(state: number, step: OnStep): void {
    this.#steps.at(state, step);
    this.#append();
    this.#compact();
    this.#restart();
  }

  #append(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const slot = fields[LENGTH];
    if (slot === SLOTS.length) return;
    const append = (kind: number): Steps => steps.set(slot, kind).set(LENGTH, slot + 1);
    if (fields[INDEX] === NOTHING && fields[RAISED] === 0) append(VALUE).set(INDEX, VALUE).take('k@30 is stored');
    else if (fields[INDEX] === TOMBSTONE) append(VALUE).take('k@30 comes late, superseded');
    else if (fields[INDEX] === NOTHING && !this.#rules.isBelowWatermarkKeptOut)
      append(VALUE).take('k@30 comes below the floor');
    if (fields[RAISED] === 0 && fields[INDEX] !== TOMBSTONE)
      append(TOMBSTONE).set(INDEX, TOMBSTONE).take('t@40 is stored');
    if (fields[INDEX] === TOMBSTONE) append(WATERMARK).set(INDEX, NOTHING).set(RAISED, 1).take('t@40 is purged');
  }

  #compact(): void {
    const steps = this.#steps;
    const { fields } = steps;
    for (const slot of SLOTS) {
      const kind = fields[slot];
      const isDead = kind === VALUE ? fields[INDEX] !== VALUE : kind === TOMBSTONE && fields[INDEX] !== TOMBSTONE;
      if (!isDead || (kind === TOMBSTONE && this.#isCarried(slot))) continue;
      steps.set(slot, NOTHING).take('segment % is compacted away', slot + 1);
    }
  }

  #isCarried(slot: number): boolean {
    const { fields } = this.#steps;
    const { carried } = this.#rules;
    if (carried === 'never') return false;
    return SLOTS.some((other) => fields[other] === VALUE && (carried === 'while-hiding' || other < slot));
  }

  /** Recovery indexes all records, then erases those that the purge watermark covers. */
  #restart(): void {
    const steps = this.#steps;
    const { fields } = steps;
    const isThere = (kind: number): boolean => SLOTS.some((slot) => fields[slot] === kind);
    const newest = isThere(TOMBSTONE) ? TOMBSTONE : isThere(VALUE) ? VALUE : NOTHING;
    const isPurged = newest === TOMBSTONE && isThere(WATERMARK);
    steps
      .set(INDEX, isPurged ? NOTHING : newest)
      .set(RAISED, isThere(WATERMARK) ? 1 : 0)
      .take('a restart');
  }
}
