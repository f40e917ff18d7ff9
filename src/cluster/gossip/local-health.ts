/** The worst local health score. At this score a node's probe timeouts are nine times as long as normal. */
const HEALTH_SCORE_MAX = 8;

/**
 * Lifeguard's Local Health Multiplier: how likely this node itself is the slow one; 0 when all is well. Unanswered
 * probes, silent relays, refuted suspicions and late timers raise the score, and answers lower it. Rounds and timeouts
 * grow with it, so that a node with trouble receiving does not accuse healthy peers.
 */
export class LocalHealth {
  score = 0;

  /** Factor by which SWIM's probe timeouts and probe interval are stretched; 1 while this node is healthy. */
  get multiplier(): number {
    return this.score + 1;
  }

  worsen(by = 1): void {
    this.score = Math.min(HEALTH_SCORE_MAX, this.score + by);
  }

  improve(): void {
    this.score = Math.max(0, this.score - 1);
  }
}
