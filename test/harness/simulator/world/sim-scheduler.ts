import { SIM_EVENT, SimCall, type SimEvent } from './sim-event.js';
import type { SimHost } from './sim-host.js';
import type { SimTrace } from './sim-trace.js';

/** Cancelled events are removed from the heap when they exceed both this number and half of the heap. */
const CANCELLED_MIN = 1024;

interface Entry {
  readonly atMs: number;
  readonly sequence: number;
  readonly event: SimEvent;
}

/**
 * Virtual time: a binary heap of events, ordered by time and then by when they were scheduled. Time stands still
 * while an event runs. After each event comes the end of its turn, as in a real event loop.
 */
export class SimScheduler {
  nowMs = 0;
  eventsRun = 0;
  /** The host of the event that ran last; undefined for an event of the world. */
  lastHost: SimHost | undefined;
  readonly #trace: SimTrace;
  #heap: Entry[] = [];
  #nextSequence = 0;
  #cancelled = 0;
  #endOfTurn: (() => void)[] = [];
  #endOfTurnHosts: SimHost[] = [];

  constructor(trace: SimTrace) {
    this.#trace = trace;
  }

  /** Runs `event` at `atMs`, or now if that has passed, after what is already scheduled for that moment. */
  schedule(event: SimEvent, atMs: number): void {
    if (event.scheduled) throw new Error('the event is scheduled already');
    event.scheduled = true;
    this.#push({ atMs: Math.max(atMs, this.nowMs), sequence: this.#nextSequence++, event });
  }

  cancel(event: SimEvent): void {
    if (event.cancelled) return;
    event.cancelled = true;
    if (!event.scheduled) return;
    this.#cancelled++;
    if (this.#cancelled > CANCELLED_MIN && this.#cancelled * 2 > this.#heap.length) this.#sweep();
  }

  endOfTurn(host: SimHost, callback: () => void): void {
    this.#endOfTurn.push(callback);
    this.#endOfTurnHosts.push(host);
  }

  /** Makes `host` busy for `ms` more. */
  compute(host: SimHost, ms: number): void {
    host.busyUntilMs = Math.max(host.busyUntilMs, this.nowMs) + ms;
  }

  /** Runs the next event and its end of turn. False when there is none at or before `untilMs`. */
  step(untilMs: number): boolean {
    // Ends the turn of code that a test called outside of any event.
    if (this.#endOfTurn.length > 0) this.#finishTurn();
    if (this.#heap.length === 0 || this.#heap[0].atMs > untilMs) return false;
    const { atMs, event } = this.#pop();
    this.nowMs = atMs;
    event.scheduled = false;
    if (event.cancelled) {
      this.#cancelled--;
      return true;
    }
    const host = event.host;
    if (host !== undefined) {
      if (!host.alive) return true;
      if (host.paused) {
        host.postponed.push(event);
        event.scheduled = true;
        return true;
      }
      if (host.busyUntilMs > this.nowMs) {
        this.#postpone(host, event);
        return true;
      }
    }
    this.eventsRun++;
    this.lastHost = host;
    this.#trace.number(this.nowMs);
    this.#trace.word((event.kind << 16) | (host === undefined ? 0 : host.number));
    run(host, () => event.run());
    if (this.#endOfTurn.length > 0) this.#finishTurn();
    this.#charge(this.lastHost);
    return true;
  }

  #charge(host: SimHost | undefined): void {
    if (host !== undefined && host.slowness !== 0) this.compute(host, host.takeCostMs());
  }

  /** Resumes a paused host. Its postponed events run now, in order. */
  resume(host: SimHost): void {
    host.paused = false;
    for (const event of host.postponed.splice(0)) {
      event.scheduled = false;
      if (!event.cancelled) this.schedule(event, this.nowMs);
      else this.#cancelled--;
    }
  }

  /** Drops the postponed events of a dead host, except those that its kernel must still answer. */
  abandon(host: SimHost): void {
    for (const event of host.postponed.splice(0)) {
      event.scheduled = false;
      if (event.host !== host && !event.cancelled) this.schedule(event, this.nowMs);
    }
  }

  #finishTurn(): void {
    let index = 0;
    let turnEnd = this.#endOfTurn.length;
    try {
      while (index < this.#endOfTurn.length) {
        // What a callback adds belongs to the next turn, as the slices of a replay do.
        if (index === turnEnd) {
          turnEnd = this.#endOfTurn.length;
          this.#charge(this.#endOfTurnHosts[index]);
        }
        const callback = this.#endOfTurn[index];
        const host = this.#endOfTurnHosts[index++];
        if (!host.alive) continue;
        if (host.busyUntilMs <= this.nowMs) run(host, callback);
        else this.#postpone(host, new SimCall(host, SIM_EVENT.timer, () => this.endOfTurn(host, callback)));
      }
    } finally {
      // After an exception that a test expects, the callbacks that ran must not run again.
      this.#endOfTurn.splice(0, index);
      this.#endOfTurnHosts.splice(0, index);
    }
  }

  /** Holds `event` back until the busy host is done, together with all other events that come due meanwhile. */
  #postpone(host: SimHost, event: SimEvent): void {
    event.scheduled = true;
    if (host.postponed.push(event) > 1) return;
    const { busyUntilMs } = host;
    this.schedule(new SimCall(undefined, SIM_EVENT.world, () => this.#catchUp(host)), busyUntilMs);
  }

  /** Runs the postponed events of a host that was busy, in one turn. */
  #catchUp(host: SimHost): void {
    if (!host.alive || host.paused) return;
    this.lastHost = host;
    for (const event of host.postponed.splice(0)) {
      event.scheduled = false;
      if (event.cancelled) this.#cancelled--;
      else if (host.alive) run(host, () => event.run());
    }
  }

  #push(entry: Entry): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(heap[parent], entry)) break;
      heap[at] = heap[parent];
      at = parent;
    }
    heap[at] = entry;
  }

  #pop(): Entry {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap[heap.length - 1];
    heap.pop();
    if (last === first) return first;
    let at = 0;
    for (let child = 1; child < heap.length; child = at * 2 + 1) {
      if (child + 1 < heap.length && isBefore(heap[child + 1], heap[child])) child++;
      if (isBefore(last, heap[child])) break;
      heap[at] = heap[child];
      at = child;
    }
    heap[at] = last;
    return first;
  }

  /** Removes the events that will never run: cancelled ones (mostly request timers), and those of dead processes. */
  #sweep(): void {
    const entries = this.#heap;
    this.#heap = [];
    for (const entry of entries) {
      const { event } = entry;
      if (!event.cancelled && event.host?.alive !== false) this.#push(entry);
      else event.scheduled = false;
    }
    this.#cancelled = 0;
  }
}

function isBefore(one: Entry, other: Entry): boolean {
  return one.atMs < other.atMs || (one.atMs === other.atMs && one.sequence < other.sequence);
}

/** Runs code of a process, and passes an exception to its `onUncaught`. */
function run(host: SimHost | undefined, call: () => void): void {
  try {
    call();
  } catch (error) {
    if (host === undefined) throw error;
    host.onUncaught(error);
  }
}
