/// <reference lib="esnext.disposable" preserve="true" />

/** A lock that was granted; get one with `db.lock`. It renews its lease until it is released, or lost. */
export interface Lock {
  /**
   * The fencing token. It stays the same while the lock is held, and is greater than that of every earlier holder. Send
   * it along with each write, and let the resource refuse a token below the highest that it has seen.
   */
  readonly token: number;
  /** Aborts when the lock is lost or released. Its reason is a `MemDbError` that says why. */
  readonly signal: AbortSignal;
  /** False before anybody else can hold the lock, and from then on. A process may be paused just after it has asked. */
  isHeld(): boolean;
  /** Renews the lease now, and returns whether the lock is still held. Rejects if the cluster does not answer. */
  renew(): Promise<boolean>;
  /**
   * Passes the lock on. It is safe to call more than once, also after the lock was lost. It never rejects: if the cluster
   * does not answer, the lock ends with its lease.
   */
  release(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
