import { FRAME_HEADER_BYTES, frameBytes, frameCorrelation, OutgoingBuffer } from '@memdb/protocol';
import { LamportClock } from '../../../src/model/lamport-clock.js';
import { Turn } from '../../../src/ports/turn.js';
import { FailureCounts } from '../../../src/requests/failure-counts.js';
import { Replies, type ReplyTarget } from '../../../src/requests/replies.js';
import { NullTelemetry } from './null-telemetry.js';

/** A fake connection that records its replies. */
export class ReplySink implements ReplyTarget {
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  inflight = 0;
  closed = false;
  dirty = false;
  readonly saturation: undefined = undefined;
  readonly session: object = this;
  readonly received: { correlation: number; body: Uint8Array }[] = [];

  flush(): void {
    for (let at = 0; at < this.out.end; at += frameBytes(this.out.view, at)) {
      const body = this.out.bytes.slice(at + FRAME_HEADER_BYTES, at + frameBytes(this.out.view, at));
      this.received.push({ correlation: frameCorrelation(this.out.view, at), body });
    }
    this.out.clear();
  }
}

/** A `Replies` for tests, which end the event-loop turn themselves by calling `flush`. */
export function testReplies(): Replies {
  const lamport = new LamportClock({ start: 0, lease: (_mark, done) => done(), nowMs: () => 0 });
  const turn = new Turn(
    { start: () => ({}), stop: () => {}, endOfTurn: () => {} },
    { monotonicMs: () => 1, wallMs: () => 1 },
  );
  return new Replies(
    lamport,
    turn,
    new FailureCounts(new NullTelemetry()),
    () => 1,
    () => 1,
  );
}
