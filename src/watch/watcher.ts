import { byteText, type WatchRequest } from '@memdb/protocol';
import type { ReplyTarget } from '../replies/replies.js';
import { LISTING_DONE, type Positions } from './watch-tokens.js';

/** One pending watch request (a long poll). A node keeps no other state for a watch. */
export class Watcher {
  readonly request: WatchRequest;
  /** The `byteText` of its prefix. */
  readonly prefix: string;
  readonly target: ReplyTarget;
  readonly correlation: number;
  /** Monotonic times: from `untilMs` on it is answered even without a change, and by `deadlineMs` in any case. */
  untilMs = 0;
  deadlineMs = 0;
  /** Undefined without a valid token: the watch begins, or continues with a gap. */
  positions: Positions | undefined;
  /** Whether it was part of a step that has ended. */
  hasStepped = false;
  /** The number of the last step that began at its positions, or moved them. */
  servedAt = 0;

  constructor(request: WatchRequest, target: ReplyTarget, correlation: number) {
    this.request = request;
    this.prefix = byteText(request.prefix);
    this.target = target;
    this.correlation = correlation;
  }

  get isListing(): boolean {
    return this.positions !== undefined && this.positions[this.positions.length - 1] !== LISTING_DONE;
  }
}
