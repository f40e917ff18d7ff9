/** For how long a member must have been sound before it gets a database, at first and at most. */
const [PROBATION_MS_MIN, PROBATION_MS_MAX] = [4000, 600_000];
/** A member that has kept its databases for this long begins anew with the shortest probation. */
const FORGIVEN_AFTER_MS = 120_000;

interface Standing {
  /** Since when it is sound; infinite while it is not. */
  soundSinceMs: number;
  probationMs: number;
  /** Whether it has served its probation since it last lost a database. */
  hasServed: boolean;
  lostAtMs: number;
}

/**
 * Says which members have been sound for long enough to get databases. A member that loses them again and again waits twice as
 * long each time, so that a fault that comes and goes does not move them back and forth (docs/design/proposers.md#spreading).
 */
export class Probations {
  readonly #standings: Map<number, Standing> = new Map();

  /** Call for each member at each tick. `hasFewer`: it proposes for fewer busy databases than at the last one. */
  observe(member: number, nowMs: number, isSound: boolean, hasFewer: boolean): void {
    const standing = this.#standingOf(member);
    standing.soundSinceMs = isSound ? Math.min(standing.soundSinceMs, nowMs) : Number.POSITIVE_INFINITY;
    if (this.isOver(member, nowMs)) standing.hasServed = true;
    else if (hasFewer) this.onLost(member, nowMs);
  }

  /** The member has lost a database through a fault, or has not taken one that it was given. */
  onLost(member: number, nowMs: number): void {
    const standing = this.#standingOf(member);
    if (!standing.hasServed) return;
    const isAgain = nowMs - standing.lostAtMs < standing.probationMs + FORGIVEN_AFTER_MS;
    standing.probationMs = isAgain ? Math.min(PROBATION_MS_MAX, 2 * standing.probationMs) : PROBATION_MS_MIN;
    standing.soundSinceMs = Math.max(standing.soundSinceMs, nowMs);
    standing.hasServed = false;
    standing.lostAtMs = nowMs;
  }

  isOver(member: number, nowMs: number): boolean {
    const { soundSinceMs, probationMs } = this.#standingOf(member);
    return nowMs - soundSinceMs >= probationMs;
  }

  #standingOf(member: number): Standing {
    const standing = this.#standings.get(member) ?? {
      soundSinceMs: Number.POSITIVE_INFINITY,
      probationMs: PROBATION_MS_MIN,
      hasServed: false,
      lostAtMs: Number.NEGATIVE_INFINITY,
    };
    this.#standings.set(member, standing);
    return standing;
  }
}
