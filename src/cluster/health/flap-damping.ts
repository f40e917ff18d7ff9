import { THRESHOLDS } from './thresholds.js';

/** Keeps a fault that comes and goes from moving keys to one member and away again (docs/design/proposers.md#flap-damping). */
export class FlapDamping {
  /** While this is above 0, the member takes no key from a proposer that works. */
  penaltyMs = 0;
  #soundSinceMs: number = Number.POSITIVE_INFINITY;
  #holdDownMs: number = THRESHOLDS.holdDownMsMin;
  /** Whether its hold-down has ended since it last lost a database. */
  #wasReleased = false;
  #lostAtMs: number = Number.NEGATIVE_INFINITY;

  pass(ms: number, hasFault: boolean): void {
    const penaltyMs = this.penaltyMs + (hasFault ? ms : -ms / THRESHOLDS.fadingFactor);
    this.penaltyMs = Math.max(0, Math.min(THRESHOLDS.penaltyMsMax, penaltyMs));
  }

  /** `hasFewer`: it proposes for fewer busy databases than at the last call. */
  observe(nowMs: number, isSound: boolean, hasFewer: boolean): void {
    this.#soundSinceMs = isSound ? Math.min(this.#soundSinceMs, nowMs) : Number.POSITIVE_INFINITY;
    if (this.mayGetDatabases(nowMs)) this.#wasReleased = true;
    else if (hasFewer) this.onDatabaseLost(nowMs);
  }

  /** This node finds that it was frozen. Its peers have begun its hold-down, but none of its own verdicts shows that. */
  onFrozen(): void {
    this.#soundSinceMs = Number.POSITIVE_INFINITY;
  }

  /** It has lost a database through a fault, or has not taken one that it was given. */
  onDatabaseLost(nowMs: number): void {
    if (!this.#wasReleased) return;
    const { forgivenAfterMs, holdDownMsMin, holdDownMsMax } = THRESHOLDS;
    const isAgain = nowMs - this.#lostAtMs < this.#holdDownMs + forgivenAfterMs;
    this.#holdDownMs = isAgain ? Math.min(holdDownMsMax, 2 * this.#holdDownMs) : holdDownMsMin;
    this.#soundSinceMs = Math.max(this.#soundSinceMs, nowMs);
    this.#wasReleased = false;
    this.#lostAtMs = nowMs;
  }

  mayGetDatabases(nowMs: number): boolean {
    return nowMs - this.#soundSinceMs >= this.#holdDownMs;
  }
}
