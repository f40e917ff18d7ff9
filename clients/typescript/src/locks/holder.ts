import { MemDbError } from '@memdb/protocol';
import { closedError } from '../request/failures.js';
import { refuseAsText } from '../request/no-text.js';
import type { Lease } from './lease.js';
import type { Lock } from './lock.js';
import type { Host, Party, Plan } from './plan.js';

/** The share of a lease after which it is renewed. */
const RENEWAL_SHARE: number = 1 / 3;

interface Renewal {
  readonly resolve: (isHeld: boolean) => void;
  readonly reject: (error: MemDbError) => void;
}

/** Invariant: **once `isHeld()` is false it stays so**, whatever reply arrives later. */
export class Holder implements Lock, Party {
  readonly token: number;
  readonly #host: Host;
  readonly #lease: Lease;
  /** Both are made only for a program that asks for `signal`, since they cost more than the requests of a short hold. */
  #stopper: AbortController | undefined;
  #reasonOfEnd: (() => MemDbError) | undefined;
  /** The calls of `renew` that await a renewal. */
  #renewals: Set<Renewal> | undefined;
  #lastError: MemDbError | undefined;
  #released: Promise<void> | undefined;

  static {
    refuseAsText(Holder.prototype, 'a lock', 'use its token');
  }

  /** `counter` is that of a version which begins with the lease's ticket. Each later holder sees a later one, so its token is greater. */
  constructor(host: Host, lease: Lease, counter: number) {
    this.token = counter;
    this.#host = host;
    this.#lease = lease;
  }

  get signal(): AbortSignal {
    this.#stopper ??= new AbortController();
    if (this.#reasonOfEnd !== undefined && !this.#stopper.signal.aborted) this.#stopper.abort(this.#reasonOfEnd());
    return this.#stopper.signal;
  }

  get #isEnded(): boolean {
    return this.#reasonOfEnd !== undefined;
  }

  isHeld(): boolean {
    if (!this.#isEnded && this.#host.ports.clock.monotonicMs() >= this.#lease.msAt(1)) {
      const message = `The lock is lost: its lease of ${this.#lease.ticket.leaseMs} ms was not renewed in time.`;
      const cause = this.#lastError;
      this.#end(() => new MemDbError('timeout', message, { outcome: 'not-applied', cause }));
    }
    return !this.#isEnded;
  }

  async renew(): Promise<boolean> {
    if (!this.isHeld()) return false;
    this.#host.add(this);
    const renewals = this.#renewals ?? new Set();
    this.#renewals = renewals;
    return new Promise((resolve, reject) => renewals.add({ resolve, reject }));
  }

  release(): Promise<void> {
    this.#released ??= this.#host.leave(this.#lease.ticket);
    this.#end(() => new MemDbError('aborted', 'The lock was released.', { outcome: 'not-applied' }));
    return this.#released;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  review(plan: Plan): void {
    if (!this.#isStillFirst()) return;
    const lease = this.#lease;
    plan.isDue(lease.msAt(1));
    plan.hurryFor(lease.ticket.leaseMs);
    if (!plan.isDue(lease.msAt(RENEWAL_SHARE)) && !this.#renewals?.size) return;
    const renewals = [...(this.#renewals ?? [])];
    lease.renew(plan, this, (extend) => {
      if (!this.#isStillFirst() || !extend()) return;
      this.#lastError = undefined;
      for (const renewal of renewals) if (this.#renewals?.delete(renewal)) renewal.resolve(true);
    });
  }

  onFailure(error: MemDbError, isFinal: boolean): void {
    this.#lastError = error;
    if (isFinal) this.#end(() => error);
    for (const { reject } of this.#renewals ?? []) reject(error);
    this.#renewals = undefined;
  }

  onClientClosed(): void {
    this.#end(closedError);
    void this.release();
  }

  #isStillFirst(): boolean {
    if (this.isHeld() && this.#host.view.placeOf(this.#lease.ticket) !== 0) {
      const message = 'The lock is lost: it was broken by an operator or a restore, or its key is gone.';
      this.#end(() => new MemDbError('aborted', message, { outcome: 'not-applied' }));
    }
    return !this.#isEnded;
  }

  #end(reason: () => MemDbError): void {
    if (this.#isEnded) return;
    this.#host.remove(this);
    for (const { resolve } of this.#renewals ?? []) resolve(false);
    this.#renewals = undefined;
    this.#reasonOfEnd = reason;
    this.#stopper?.abort(reason());
  }
}
