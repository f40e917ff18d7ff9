import type { Key } from '../options.js';
import type { OrderedCall } from '../order/place.js';
import type { AttemptId } from './request.js';

/** The kinds of requests that have connections of their own (`Lanes`). The reply to a watch may be long, so it has another. */
export type Lane = 'locks' | 'lock-watches';

/** One attempt of an add or a `change` whose id a gateway has chosen, so that another process can make the next. */
export interface RelayedAttempt extends Omit<AttemptId, 'answered'> {
  /** How many of the replicas to pass over. */
  readonly skip: number;
}

type Changes = Partial<Omit<CallContext, 'with' | 'name' | 'key' | 'attempt'>>;

/**
 * The options of a call, parsed once by `Calls.context`, and how the client sends its requests. Only the code that makes one sets its
 * fields. It is a class, since after a burst V8 makes all objects of a literal in its old generation.
 */
export class CallContext {
  /** The time limit of each request. */
  timeoutMs: number;
  signal: AbortSignal | undefined = undefined;
  /** The wire code of the consistency or, for a `quorumGet`, of how many replicas must answer. */
  level: number;
  /** When a written value expires. At least one of the two is 0. */
  ttlMs = 0;
  expiresAtMs = 0;
  /** Whether a request that finds no majority is retried until its time limit. */
  waitsForMajority: boolean;
  /** Whether its requests keep the order of the calls. Those of watches and locks do not. */
  isOrdered = true;
  /** Whether its requests fail unsent before cluster format 10. Older nodes would run only some of their commands. */
  needsMarks = false;
  lane: Lane | undefined = undefined;
  /** The reservation of the running call whose steps its requests are. A step takes that call's place, and may begin after `close`. */
  parent: OrderedCall | undefined = undefined;
  /** If set, the client does not retry its request once that may have been applied. */
  attempt: RelayedAttempt | undefined = undefined;
  /** The program's call and its key, if a request's error is to name them. That spares the call a second promise. */
  name: string | undefined = undefined;
  key: Key | undefined = undefined;

  constructor(timeoutMs: number, level: number, waitsForMajority: boolean) {
    this.timeoutMs = timeoutMs;
    this.level = level;
    this.waitsForMajority = waitsForMajority;
  }

  /** A copy with these changes, which names no call. Hot path. */
  with(changes: Changes): CallContext {
    const copy = new CallContext(
      changes.timeoutMs ?? this.timeoutMs,
      changes.level ?? this.level,
      changes.waitsForMajority ?? this.waitsForMajority,
    );
    copy.signal = 'signal' in changes ? changes.signal : this.signal;
    copy.ttlMs = changes.ttlMs ?? this.ttlMs;
    copy.expiresAtMs = changes.expiresAtMs ?? this.expiresAtMs;
    copy.isOrdered = changes.isOrdered ?? this.isOrdered;
    copy.needsMarks = changes.needsMarks ?? this.needsMarks;
    copy.lane = changes.lane ?? this.lane;
    copy.parent = changes.parent ?? this.parent;
    copy.attempt = this.attempt;
    return copy;
  }
}
