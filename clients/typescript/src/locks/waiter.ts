import { MemDbError } from '@memdb/protocol';
import { closedError } from '../request/failures.js';
import { Holder } from './holder.js';
import { Lease } from './lease.js';
import { SignsOfLife } from './line-view.js';
import type { Lock } from './lock.js';
import { Patience, type WaitLimits } from './patience.js';
import type { Host, Party, Plan, Wish } from './plan.js';
import type { Edit, Ticket } from './tickets.js';

/** A waiter whose turn comes within this share of its lease needs no renewal first. */
const FRESH_SHARE: number = 1 / 2;

export interface Claim extends WaitLimits {
  readonly leaseMs: number;
  readonly value: string | undefined;
  /** Whether it joins the line. If not, it ends without a lock when another holder seems to live. */
  readonly queues: boolean;
}

/** A call of `lock`, `tryLock` or `campaign` that has no result yet. It writes nothing while others are before it. */
export class Waiter implements Party {
  readonly #host: Host;
  readonly #claim: Claim;
  readonly #resolve: (lock: Lock | undefined) => void;
  readonly #reject: (error: MemDbError) => void;
  readonly #patience: Patience;
  readonly #signs: SignsOfLife;
  #lease: Lease;
  /** `held-back`: its client has enough waiters in the line. `outside`: the line was not empty when it tried to take the lock. */
  #state: 'new' | 'held-back' | 'inside' | 'outside' | 'ended' = 'new';
  /** When it would have joined the line, if it was held back. */
  #arrivalMs: number | undefined;
  /** Whether the edit that brings its ticket into the line is in flight. */
  #isEntering = false;
  /** Whether such an edit has taken effect, or has ended with an unknown outcome. */
  #mayHaveEntered = false;
  /** When it gives up a turn for which its renewals get no timely answer. They would keep the others waiting for ever. */
  #turnEndMs: number = Number.POSITIVE_INFINITY;

  constructor(
    host: Host,
    claim: Claim,
    resolve: (lock: Lock | undefined) => void,
    reject: (error: MemDbError) => void,
  ) {
    this.#host = host;
    this.#claim = claim;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#patience = new Patience(host.ports.clock, claim, (error) => this.#giveUp(error));
    this.#signs = new SignsOfLife(host.ports.clock);
    this.#lease = new Lease(host, claim.leaseMs, claim.value);
  }

  get ticket(): Ticket {
    return this.#lease.ticket;
  }

  /** The edit that brings its ticket into the line. */
  get entry(): Wish & { readonly edit: Edit } {
    const { ticket } = this.#lease;
    const { queues } = this.#claim;
    const done = (): void => {
      this.#patience.onAnswer();
      if (this.#state === 'new') this.#state = queues || this.#host.view.placeOf(ticket) === 0 ? 'inside' : 'outside';
      this.#onEntryEnded(this.#state === 'inside');
    };
    return { party: this, edit: { verb: queues ? 'join' : 'take', ticket }, done };
  }

  /** Ends the wait, if the lease is fresh enough. `counter` is that of a version which begins with this very ticket. */
  grant(counter: number, nowMs: number): Holder | undefined {
    if (nowMs >= this.#lease.msAt(FRESH_SHARE) || !this.#end()) return undefined;
    const holder = new Holder(this.#host, this.#lease, counter);
    this.#resolve(holder);
    return holder;
  }

  abort(): void {
    this.#patience.abort();
  }

  review(plan: Plan): void {
    const { view } = this.#host;
    const place = view.placeOf(this.#lease.ticket);
    if (this.#patience.runsOut(plan)) return;
    if (this.#claim.queues && !this.#queues(plan)) return;
    if (this.#state === 'inside' && (place === undefined || plan.isDue(this.#turnEndMs))) this.#beginAnew();
    if (this.#state === 'outside' && view.first === undefined) this.#beginAnew();
    if (this.#state === 'new') this.#enter(plan);
    else if (place === 0) this.#takeTurn(plan);
    else if (place !== undefined) plan.outwait(this, place);
    else if (view.first === undefined || !this.#signs.areShownBy(view.first)) plan.outwait(this, 1);
    else if (this.#end()) this.#resolve(undefined);
  }

  onSent(): void {
    this.#isEntering = this.#state === 'new';
  }

  onFailure(error: MemDbError, isFinal: boolean): void {
    if (this.#isEntering) this.#onEntryEnded(error.outcome === 'unknown');
    this.#patience.onFailure(error, isFinal);
  }

  onClientClosed(): void {
    this.#giveUp(closedError());
  }

  #onEntryEnded(mayHaveEffect: boolean): void {
    this.#isEntering = false;
    this.#mayHaveEntered ||= mayHaveEffect;
  }

  /** Returns false while it is held back. */
  #queues(plan: Plan): boolean {
    if (plan.holdsBack && !this.#isEntering && !this.#mayHaveEntered) {
      this.#state = 'held-back';
      this.#arrivalMs ??= plan.nowMs;
      return false;
    }
    if (this.#state === 'held-back') this.#beginAnew(this.#arrivalMs);
    plan.queued.push(this.ticket);
    this.#host.reports.add(this);
    return true;
  }

  #enter(plan: Plan): void {
    const { edit, done } = this.entry;
    if (this.#arrivalMs === undefined) plan.send(this, edit, done);
    else {
      const waitedMs = Math.floor(plan.nowMs - this.#arrivalMs);
      plan.send(this, { verb: 'insert', ticket: edit.ticket, waitedMs, behind: plan.queued.at(-2)?.holder }, done);
    }
  }

  #takeTurn(plan: Plan): void {
    const lease = this.#lease;
    const { view } = this.#host;
    const holder = view.beginsWith(lease.ticket) ? this.grant(view.counter, plan.nowMs) : undefined;
    if (holder !== undefined) {
      this.#host.add(holder);
      return;
    }
    this.#turnEndMs = Math.min(this.#turnEndMs, plan.nowMs + lease.ticket.leaseMs);
    lease.renew(plan, this, (extend) => void extend());
  }

  #beginAnew(arrivalMs?: number): void {
    this.#arrivalMs = arrivalMs;
    if (this.#host.view.placeOf(this.#lease.ticket) !== undefined) void this.#host.leave(this.#lease.ticket);
    this.#lease = new Lease(this.#host, this.#claim.leaseMs, this.#claim.value);
    this.#state = 'new';
    this.#turnEndMs = Number.POSITIVE_INFINITY;
  }

  #giveUp(error: MemDbError): void {
    if (!this.#end()) return;
    const mayBeInLine = this.#isEntering || this.#mayHaveEntered;
    if (mayBeInLine) void this.#host.leave(this.#lease.ticket);
    this.#reject(mayBeInLine && error.outcome !== 'unknown' ? withUnknownOutcome(error) : error);
  }

  /** Returns false if it had ended before. */
  #end(): boolean {
    if (this.#state === 'ended') return false;
    this.#state = 'ended';
    this.#patience.end();
    this.#host.reports.remove(this);
    this.#host.remove(this);
    return true;
  }
}

/** Until its ticket has left the line, others may see a caller that has given up as the holder. */
function withUnknownOutcome({ code, message, cause, retryable, node, isLasting }: MemDbError): MemDbError {
  const text = `${message} The caller does not hold the lock, and its place in the queue is being given up.`;
  return new MemDbError(code, text, { outcome: 'unknown', cause, retryable, node, isLasting });
}
