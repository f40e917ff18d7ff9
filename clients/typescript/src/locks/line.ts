import { decodeLockLine, type MemDbError } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { TIMER_DELAY_MS_MAX } from '../calls/settings.js';
import { Alarm } from '../connection/alarm.js';
import type { ClientPorts } from '../ports.js';
import { backoffMs, RETRY_FIRST_MS, RETRY_MAX_MS } from '../request/retry.js';
import { editLine, type LineVersion } from './edit-line.js';
import type { Joiner, JoinGate } from './join-gate.js';
import { LineView, type Sighting } from './line-view.js';
import { watchLine } from './line-watch.js';
import { type Party, Plan, type Wish } from './plan.js';

/** A watch stays for this long after its last waiter, since a program that has had its turn often asks again. */
const WATCH_LINGER_MS = 1000;
/** A waiter far behind takes the changes of the key less often: it pauses this long for each waiter before it. */
const PAUSE_MS_PER_PLACE = 1;
/** These errors say only that a reply was lost. Edits may be repeated, so the next attempt tells. */
const LOST_REPLY_CODES: ReadonlySet<string> = new Set(['operation-forgotten', 'aborted', 'connection-lost']);

export interface LineContext {
  readonly calls: Calls;
  readonly ports: ClientPorts;
  readonly gate: JoinGate;
}

/**
 * All that one client does about one lock. Its parties share a view of the key, a watch, and one request at a time. So
 * their edits keep their order, and a burst of them is one operation.
 */
export class Line implements Joiner {
  readonly view: LineView;
  readonly #ports: ClientPorts;
  readonly #calls: Calls;
  readonly #gate: JoinGate;
  readonly #key: Uint8Array;
  readonly #onIdle: () => void;
  readonly #parties: Set<Party> = new Set();
  readonly #alarm: Alarm;
  #plan: Plan;
  #isReviewPlanned = false;
  #isSending = false;
  #isClosed = false;
  /** Whether the gate has given it a place that no request uses yet. */
  #isAdmitted = false;
  #failures = 0;
  #retryMs = 0;
  #watch: AbortController | undefined;
  #watchedMs = 0;
  /** Whether the view may be outdated although no watch will say so. */
  #isInDoubt = false;
  /** The counter of the last version that the watch has shown while a request was in flight. */
  #watchedCounter = -1;

  /** `onIdle` is called when it has no party and does nothing; it must not be used afterwards. */
  constructor({ calls, ports, gate }: LineContext, key: Uint8Array, earlier: Sighting | undefined, onIdle: () => void) {
    this.#ports = ports;
    this.view = new LineView(ports.clock, earlier);
    this.#calls = calls;
    this.#gate = gate;
    this.#key = key;
    this.#onIdle = onIdle;
    this.#alarm = new Alarm(ports.timers);
    this.#plan = new Plan(this.view, 0, false);
  }

  add(party: Party): void {
    this.#parties.add(party);
    this.#planReview();
  }

  remove(party: Party): void {
    this.#parties.delete(party);
    this.#planReview();
  }

  onAdmitted(): void {
    this.#isAdmitted = true;
    this.#planReview();
  }

  /** Awaits a request for these wishes that was sent before the line was opened. */
  takeOver(request: Promise<LineVersion>, wishes: readonly Wish[]): void {
    void this.#await(request, wishes);
  }

  /** Ends all parties, and sends what they leave behind before the client refuses it. */
  close(): void {
    this.#isClosed = true;
    this.#alarm.stop();
    this.#watch?.abort();
    for (const party of this.#parties) party.onClientClosed();
    const plan = this.#makePlan();
    this.#send(plan, false);
  }

  #planReview(): void {
    if (this.#isReviewPlanned || this.#isClosed) return;
    this.#isReviewPlanned = true;
    this.#ports.timers.endOfTurn(this.#review);
  }

  #makePlan(): Plan {
    this.#plan = new Plan(this.view, this.#ports.clock.monotonicMs(), this.#calls.can.insertsTickets);
    for (const party of this.#parties) party.review(this.#plan);
    return this.#plan;
  }

  readonly #review = (): void => {
    // The plan includes the parties that others add meanwhile.
    this.#isReviewPlanned = true;
    const plan = this.#isClosed ? undefined : this.#makePlan();
    this.#isReviewPlanned = false;
    if (plan === undefined || this.#isClosed) return;
    const isWatched = plan.watchers.length !== 0;
    if (isWatched) this.#watchedMs = plan.nowMs;
    if (isWatched) this.#watch ??= this.#startWatch();
    else if (this.#watch !== undefined && plan.isDue(this.#watchedMs + WATCH_LINGER_MS)) this.#stopWatch();
    const mustRead = isWatched && this.#isInDoubt;
    if (!plan.wishes.some(joins)) this.#leaveGate();
    const hasWork = plan.wishes.length !== 0 || mustRead;
    if (hasWork && !this.#isSending && plan.isDue(this.#retryMs)) this.#send(plan, mustRead);
    if (plan.wakeMs === Number.POSITIVE_INFINITY) this.#alarm.stop();
    else this.#alarm.start(Math.min(Math.ceil(plan.wakeMs - plan.nowMs), TIMER_DELAY_MS_MAX), this.#review);
    if (this.#parties.size !== 0 || this.#watch !== undefined || this.#isSending) return;
    this.#isClosed = true;
    this.#onIdle();
  };

  /** A new ticket may be refused for its size. That must not fail the others, so after a failure they go first. */
  #send({ wishes, shortestLeaseMs, nowMs }: Plan, mustRead: boolean): void {
    const others = wishes.filter((wish) => !addsTicket(wish));
    const due = this.#failures !== 0 && others.length !== 0 ? others : wishes;
    // A try does not wait at the gate, and must not pass the joins before it.
    const isGated = due.some(joins) && !due.some(({ edit }) => edit?.verb === 'take');
    if (!isGated) this.#leaveGate();
    const hasPlace = isGated && (this.#isAdmitted || this.#gate.take(this));
    const sent = isGated && !hasPlace ? others : due;
    if (sent.length === 0 && !mustRead) return;
    for (const { party } of sent) party.onSent?.();
    const edits = sent.flatMap(({ edit }) => edit ?? []);
    const limit = limitOfRequest(this.#calls, shortestLeaseMs);
    const request = editLine(this.#calls, this.#key, edits, limit);
    void this.#await(request, sent);
    if (!hasPlace) return;
    this.#isAdmitted = false;
    this.#gate.freeAfter(request, nowMs, limit.timeoutMs);
  }

  #leaveGate(): void {
    this.#gate.cancel(this);
    if (this.#isAdmitted) this.#gate.free();
    this.#isAdmitted = false;
  }

  async #await(request: Promise<LineVersion>, sent: readonly Wish[]): Promise<void> {
    this.#isSending = true;
    this.#isInDoubt = false;
    this.#watchedCounter = -1;
    try {
      const { tickets, counter } = await request;
      if (counter > this.#watchedCounter) this.view.show(tickets, counter);
      this.#failures = 0;
      for (const { done } of sent) done();
    } catch (error) {
      const added = sent.filter(addsTicket).map(({ party }) => party);
      const pauseMs = backoffMs(this.#failures++, RETRY_FIRST_MS, RETRY_MAX_MS, this.#ports.random);
      this.#retryMs = this.#ports.clock.monotonicMs() + pauseMs;
      this.#isInDoubt = true;
      this.#fail(added.length === 0 ? [...this.#parties] : added, error as MemDbError);
    }
    this.#isSending = false;
    this.#planReview();
  }

  #fail(parties: readonly Party[], error: MemDbError): void {
    const isFinal = this.#isClosed || !(error.retryable || LOST_REPLY_CODES.has(error.code));
    for (const party of parties) party.onFailure(error, isFinal);
  }

  #startWatch(): AbortController {
    const stopper = new AbortController();
    const onDoubt = (): void => {
      this.#isInDoubt = true;
      this.#planReview();
    };
    void watchLine(this.#calls, this.#ports, this.#key, stopper.signal, {
      onDoubt,
      onValue: (value, counter) => {
        const { view } = this;
        // An empty view may have a purge watermark as its stamp.
        if (counter < view.counter && view.first !== undefined) return;
        const tickets = counter < view.counter ? undefined : decodeLockLine(value);
        if (tickets === undefined) return onDoubt();
        view.show(tickets, counter);
        this.#watchedCounter = counter;
        this.#review();
      },
      onFailure: (error) => {
        this.#stopWatch();
        this.#fail(this.#plan.watchers, error);
        this.#planReview();
      },
      pauseMs: () => (this.#plan.watchers.length === 0 ? 0 : (this.#plan.distance - 1) * PAUSE_MS_PER_PLACE),
    });
    return stopper;
  }

  #stopWatch(): void {
    this.#watch?.abort();
    this.#watch = undefined;
  }
}

/** A request must leave time to renew such a lease after it has hung. */
export function limitOfRequest(calls: Calls, leaseMs: number): { readonly timeoutMs: number } {
  return { timeoutMs: Math.min(calls.timeoutOf(undefined), Math.ceil(leaseMs / 2)) };
}

function joins({ edit }: Wish): boolean {
  return edit?.verb === 'join' || edit?.verb === 'insert';
}

function addsTicket(wish: Wish): boolean {
  return joins(wish) || wish.edit?.verb === 'take';
}
