import {
  CONFLICT_AGE_MS_MAX,
  CONFLICT_VALUE_BYTES_MAX,
  CONFLICTS_KEPT,
  CONFLICTS_PER_SECOND_MAX,
} from '../model/limits.js';
import { RecordKind } from '../model/record.js';
import type { Turn } from '../ports/turn.js';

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
export interface VersionBytes {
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
  readonly #kept: LoggedConflict[] = [];
  /** Monotonic time of the newest conflict dropped from the log; until one is dropped, the time the log was created. */
  #forgottenMs: number;
  #windowMs = 0;
  #inWindow = 0;

  constructor(turn: Turn) {
    this.#turn = turn;
    this.#forgottenMs = turn.nowMs;
  }

  /** Whether the per-second limit allows recording another conflict. On the hot path if every write conflicts. */
  isWithinRateLimit(): boolean {
    const { nowMs } = this.#turn;
    if (nowMs - this.#windowMs >= 1000) {
      this.#windowMs = nowMs;
      this.#inWindow = 0;
    }
    return this.#inWindow < CONFLICTS_PER_SECOND_MAX;
  }

  /** Notes a conflict, with copies of the key `bytes[start, +length)` and of both values. */
  recordConflict(bytes: Uint8Array, start: number, length: number, winner: VersionBytes, loser: VersionBytes): void {
    this.#inWindow++;
    const { nowMs, wallMs } = this.#turn;
    const conflict = {
      atMs: wallMs,
      key: Uint8Array.prototype.slice.call(bytes, start, start + length),
      winner: copyConflictVersion(winner),
      loser: copyConflictVersion(loser),
    };
    if (this.#kept.length === CONFLICTS_KEPT) this.#forgetOldest();
    this.#kept.push({ notedMs: nowMs, conflict });
  }

  /** Forgets the conflicts that are too old, and returns the others. */
  list(): RememberedConflicts {
    const { nowMs, wallMs } = this.#turn;
    const oldestMs = nowMs - CONFLICT_AGE_MS_MAX;
    while (this.#kept.length !== 0 && this.#kept[0].notedMs < oldestMs) this.#forgetOldest();
    const conflicts = this.#kept.map(({ conflict }) => conflict).reverse();
    return { sinceMs: Math.round(wallMs - (nowMs - Math.max(this.#forgottenMs, oldestMs))), conflicts };
  }

  #forgetOldest(): void {
    this.#forgottenMs = this.#kept[0].notedMs;
    this.#kept.shift();
  }
}

function copyConflictVersion({ counter, node, kind, bytes, valueStart, valueLength }: VersionBytes): ConflictVersion {
  if (kind === RecordKind.tombstone) return { counter, node, value: undefined, valueBytes: 0 };
  const end = valueStart + Math.min(valueLength, CONFLICT_VALUE_BYTES_MAX);
  return { counter, node, value: Uint8Array.prototype.slice.call(bytes, valueStart, end), valueBytes: valueLength };
}
