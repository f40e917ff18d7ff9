/** One key in so many is a probe. */
const PROBE_EVERY = 64;
/** The score rises if more than a third of the writes find their key at another node. */
const [POINTS_ELSEWHERE, POINTS_HERE, SCORE_MAX] = [2, -1, 64];

/**
 * Finds out whether this node's Redis clients share their serial keys with the clients of other nodes. If so, most commands are forwarded
 * wherever a key is, and new keys are **gathered** at the first replica (docs/design/proposers.md#new-keys).
 *
 * A gathered key is elsewhere even if nobody shares it. So a few keys, the **probes**, are never gathered, and only they count meanwhile.
 */
export class KeySharing {
  #score = 0;
  #isGathering = false;

  /** Notes a write to a key that has a holder. Hot path. */
  onWrite(hash: number, isHeldElsewhere: boolean): void {
    if (this.gathers(hash)) return;
    this.#score = Math.max(0, Math.min(SCORE_MAX, this.#score + (isHeldElsewhere ? POINTS_ELSEWHERE : POINTS_HERE)));
    this.#isGathering = this.#isGathering ? this.#score !== 0 : this.#score === SCORE_MAX;
  }

  /** Hot path. */
  gathers(hash: number): boolean {
    return this.#isGathering && (hash & (PROBE_EVERY - 1)) !== 0;
  }
}
