/** Recent values of this node's Lamport clock, used to estimate the age of a stamp. */
export class LamportClockHistory {
  /** Timestamped samples of the Lamport clock, oldest first. */
  readonly #samples: { readonly atMs: number; readonly counter: number }[] = [];
  readonly #retentionMs: number;

  constructor(keptMs: number) {
    this.#retentionMs = keptMs;
  }

  sample(nowMs: number, counter: number): void {
    const samples = this.#samples;
    samples.push({ atMs: nowMs, counter });
    while (samples.length > 1 && nowMs - samples[1].atMs >= this.#retentionMs) samples.shift();
  }

  /** The last sampled value of the Lamport clock at or before `atMs`; 0 if there is no such sample. */
  counterAt(atMs: number): number {
    return this.#samples.findLast((sample) => sample.atMs <= atMs)?.counter ?? 0;
  }
}
