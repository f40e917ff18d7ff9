import { RecordKind } from '../model/record.js';
import type { Turn } from '../ports/turn.js';

/** Conflicts that a node remembers: 256 × (4 KiB of key + 2 × 256 bytes of value) = 1.2 MiB at most. */
export const CONFLICTS_KEPT = 256;
export const CONFLICT_VALUE_BYTES_MAX = 256;

/** Rate limit of the conflict log, for workloads where every write conflicts. The metric still counts all. */
export const CONFLICTS_PER_SECOND_MAX = 32;

/** How long the conflict log keeps an entry: a day, so that overwritten values do not stay visible in it. */
export const CONFLICT_AGE_MS_MAX: number = 24 * 3_600_000;

/** The winning or the losing version in a write conflict. */
export interface ConflictVersion {
  readonly counter: number;
  readonly node: number;
  /** The version's value, truncated if it is long; undefined for a deletion. */
  readonly value: Uint8Array | undefined;
  readonly valueBytes: number;
}

/** A version that was replaced by a write that had not seen it. */
export interface Conflict {
  /** When the conflict was recorded, in Unix milliseconds. */
  readonly atMs: number;
  readonly key: Uint8Array;
  readonly winner: ConflictVersion;
  readonly loser: ConflictVersion;
}

/** A version of a key: its timestamp, its record kind, and the location of its value in a buffer. */
export interface KeyVersionInBuffer {
  readonly counter: number;
  readonly node: number;
  readonly kind: number;
  readonly bytes: Uint8Array;
  readonly valueStart: number;
  readonly valueLength: number;
}

export interface RememberedConflicts {
  /** The list has every conflict recorded since this time, in Unix milliseconds. */
  readonly sinceMs: number;
  /** The recorded conflicts, newest first. */
  readonly conflicts: readonly Conflict[];
}

interface LoggedConflict {
  /** When the conflict was recorded, by the monotonic clock, because the wall clock may jump. */
  readonly notedMs: number;
  readonly conflict: Conflict;
}

/**
 * The latest conflicts that this node saw as a coordinator (docs/design/quorum.md#stamps), bounded in number, rate and
 * age. `conflicts_total` also counts the conflicts that are not kept here.
 */
export class ConflictLog {
  readonly #turn: Turn;
  /** The conflicts currently in the log, oldest first. */
  #loggedConflicts: LoggedConflict[] = [];
  /** Monotonic time of the newest conflict dropped from the log; until one is dropped, the time the log was created. */
  #lastDroppedConflictMs: number;
  #rateWindowStartMs = 0;
  #conflictsInRateWindow = 0;

  constructor(turn: Turn) {
    this.#turn = turn;
    this.#lastDroppedConflictMs = turn.nowMs;
  }

  /** Whether the per-second limit allows recording another conflict. On the hot path if every write conflicts. */
  isWithinRateLimit(): boolean {
    const { nowMs } = this.#turn;
    if (nowMs - this.#rateWindowStartMs >= 1000) {
      this.#rateWindowStartMs = nowMs;
      this.#conflictsInRateWindow = 0;
    }
    return this.#conflictsInRateWindow < CONFLICTS_PER_SECOND_MAX;
  }

  /** Records a write conflict, copying the key (`length` bytes at `start`) and the values of both versions. */
  recordConflict(
    bytes: Uint8Array,
    start: number,
    length: number,
    winner: KeyVersionInBuffer,
    loser: KeyVersionInBuffer,
  ): void {
    this.#conflictsInRateWindow++;
    const { nowMs, wallMs } = this.#turn;
    const conflict = {
      atMs: wallMs,
      key: Uint8Array.prototype.slice.call(bytes, start, start + length),
      winner: copyConflictVersion(winner),
      loser: copyConflictVersion(loser),
    };
    if (this.#loggedConflicts.length === CONFLICTS_KEPT) this.#dropOldestConflict();
    this.#loggedConflicts.push({ notedMs: nowMs, conflict });
  }

  /** Forgets the conflicts that are too old, and returns the others. */
  list(): RememberedConflicts {
    const { nowMs, wallMs } = this.#turn;
    const oldestMs = nowMs - CONFLICT_AGE_MS_MAX;
    while (this.#loggedConflicts.length !== 0 && this.#loggedConflicts[0].notedMs < oldestMs)
      this.#dropOldestConflict();
    const conflicts = this.#loggedConflicts.map(({ conflict }) => conflict).reverse();
    return { sinceMs: Math.round(wallMs - (nowMs - Math.max(this.#lastDroppedConflictMs, oldestMs))), conflicts };
  }

  forget(isMeant: (key: Uint8Array) => boolean): void {
    this.#loggedConflicts = this.#loggedConflicts.filter(({ conflict }) => !isMeant(conflict.key));
  }

  clear(): void {
    while (this.#loggedConflicts.length !== 0) this.#dropOldestConflict();
  }

  #dropOldestConflict(): void {
    this.#lastDroppedConflictMs = this.#loggedConflicts[0].notedMs;
    this.#loggedConflicts.shift();
  }
}

function copyConflictVersion({
  counter,
  node,
  kind,
  bytes,
  valueStart,
  valueLength,
}: KeyVersionInBuffer): ConflictVersion {
  if (kind === RecordKind.tombstone) return { counter, node, value: undefined, valueBytes: 0 };
  const end = valueStart + Math.min(valueLength, CONFLICT_VALUE_BYTES_MAX);
  return { counter, node, value: Uint8Array.prototype.slice.call(bytes, valueStart, end), valueBytes: valueLength };
}
