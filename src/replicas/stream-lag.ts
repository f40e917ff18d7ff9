import type { OutgoingStream } from './outgoing-stream.js';

/** A mark is set after this part of the lag, so the lag is that exact, and a day's absence takes a few hundred marks. */
const PRECISION: number = 1 / 16;

/** Turns the acknowledgements of one stream into a time: that up to which its peer has all of this node's writes. */
export class StreamLag {
  /** False until the peer has had everything once. Till then it may lack writes from before this node's start. */
  isKnown = false;
  #completeAtMs: number;
  #sampledMs: number;
  /** The end of the log at some moments since then. */
  readonly #marks: { readonly lsn: number; readonly atMs: number }[] = [];

  constructor(nowMs: number) {
    this.#completeAtMs = nowMs;
    this.#sampledMs = nowMs;
  }

  /** The lag at the last sample. */
  get ms(): number {
    return this.#sampledMs - this.#completeAtMs;
  }

  /** A peer that does not answer falls behind even while this node writes nothing, since others may write. */
  sample(
    stream: Pick<OutgoingStream, 'idle' | 'acknowledgedLsn'>,
    answers: boolean,
    lastLsn: number,
    nowMs: number,
  ): void {
    const marks = this.#marks;
    this.#sampledMs = nowMs;
    if (answers && stream.idle) {
      this.isKnown = true;
      this.#completeAtMs = nowMs;
      marks.length = 0;
      return;
    }
    for (; answers && marks.length > 0 && marks[0].lsn <= stream.acknowledgedLsn; marks.shift()) {
      this.isKnown = true;
      this.#completeAtMs = marks[0].atMs;
    }
    if (nowMs - (marks.at(-1)?.atMs ?? this.#completeAtMs) > this.ms * PRECISION)
      marks.push({ lsn: lastLsn, atMs: nowMs });
  }
}
