import { byteText, type WatchRequest } from '@memdb/protocol';
import type { ReplyTarget } from '../requests/replies.js';
import { LISTING_DONE, type Positions } from './watch-tokens.js';

/** One pending watch request (a long poll). A node keeps no other state for a watch. */
export class Watcher {
  readonly request: WatchRequest;
  /** The watched key prefix, as a string with one character per byte. */
  readonly prefix: string;
  readonly target: ReplyTarget;
  readonly correlation: number;
  /** Monotonic time at which the long poll is answered even if nothing changed. `deadlineMs` is the hard limit. */
  untilMs = 0;
  deadlineMs = 0;
  /** How far the watcher has read each member's log; undefined if its request has no valid resume token. */
  positions: Positions | undefined;
  /** Whether at least one step (round of polling the logs) has been completed for this watcher. */
  hasStepped = false;
  /**
   * Number of the last step (round of polling the logs) that served this watcher. The lowest number is served first.
   */
  servedAt = 0;
  /** Number of the last step that had begun when this watcher arrived. */
  arrivedAt = 0;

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
