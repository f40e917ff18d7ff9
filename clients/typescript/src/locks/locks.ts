import { Buffer } from 'node:buffer';
import { LOCK_LEASE_MS_MIN, NameMap } from '@memdb/protocol';
import { checkedKeyBytes } from '../calls/arguments.js';
import { checkOptions } from '../calls/call-options.js';
import type { Calls } from '../calls/calls.js';
import { millisecondsInRange } from '../calls/settings.js';
import { Alarm } from '../connection/alarm.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { CasOptions, Duration, Key, LockOptions, OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { badArgument, closedError } from '../request/failures.js';
import { byteTextOf } from '../request/text.js';
import { JoinGate } from './join-gate.js';
import { Line } from './line.js';
import type { Sighting } from './line-view.js';
import type { Lock } from './lock.js';
import { LockHost, type LockTable } from './lock-host.js';
import { type LeaderListener, Observer } from './observer.js';
import type { WaitLimits } from './patience.js';
import { claimPeriod } from './period.js';
import { Waiter } from './waiter.js';
import { WaiterReports } from './waiter-reports.js';

const [LEASE_MS_DEFAULT, LEASE_MS_MAX] = [10_000, 1_000_000_000];
/** The share of its lease after which a call is no longer alone. A waiter's first report is due a quarter later, and a renewal at a third. */
const ALONE_SHARE: number = 1 / 8;
const SIGHTINGS_MAX = 1024;
const NEVER = Number.POSITIVE_INFINITY;

/** The locks of one client. Each that is in use has a `Line`, or a call that is alone. */
export class Locks implements LockTable {
  readonly calls: Calls;
  readonly ports: ClientPorts;
  readonly reports: WaiterReports;
  readonly gate: JoinGate;
  readonly lines: Map<string, Line> = new Map();
  readonly loners: NameMap<LockHost> = new NameMap();
  readonly #alarm: Alarm;
  #dueMs = 0;
  /** The holders last seen of locks that have no line, the oldest first. So repeated tries outwait a dead one. */
  readonly #sightings: Map<string, Sighting> = new Map();
  #isClosed = false;

  constructor(calls: Calls, dispatcher: Dispatcher, ports: ClientPorts) {
    this.reports = new WaiterReports(dispatcher, ports);
    this.gate = new JoinGate(ports.clock);
    this.#alarm = new Alarm(ports.timers);
    this.calls = calls;
    this.ports = ports;
  }

  /** `onWaiter` is given the means to abort the wait. */
  lock(name: Key, options: LockOptions, value?: string, onWaiter?: (waiter: Waiter) => void): Promise<Lock> {
    return this.#wait(name, options, true, value, onWaiter) as Promise<Lock>;
  }

  tryLock(name: Key, options: LockOptions): Promise<Lock | undefined> {
    return this.#wait(name, options, false, undefined);
  }

  async claimPeriod(name: Key, periodMs: number | Duration, options: OperationOptions): Promise<boolean> {
    checkOptions('this call', options);
    return claimPeriod(this.calls, this.ports, name, periodMs, options);
  }

  /** With `isBrief` a cluster that does not answer is an error. Throws MemDbError for invalid arguments. */
  observe(name: Key, options: LockOptions, isBrief: boolean, listener: LeaderListener): Observer {
    const host = this.#hostOf(name);
    const observer = new Observer(host, this.#limitsOf(options, isBrief), listener);
    host.add(observer);
    return observer;
  }

  /** Releases the locks that are held, and ends all waits. */
  close(): void {
    if (this.#isClosed) return;
    this.#alarm.stop();
    this.#openLines();
    this.#isClosed = true;
    for (const [text, line] of this.lines) {
      line.close();
      this.lines.delete(text);
    }
  }

  #wait(
    name: Key,
    options: LockOptions,
    queues: boolean,
    value: string | undefined,
    onWaiter?: (waiter: Waiter) => void,
  ): Promise<Lock | undefined> {
    return new Promise((resolve, reject) => {
      const leaseMs = leaseMsOf(options);
      const { timeoutMs, retriesMs, signal } = this.#limitsOf(options, !queues);
      const host = this.#hostOf(name);
      const waiter = new Waiter(host, { leaseMs, timeoutMs, retriesMs, signal, value, queues }, resolve, reject);
      onWaiter?.(waiter);
      const isInUse = (this.lines.size !== 0 && this.lines.has(host.name)) || this.loners.has(host.name);
      if (isInUse || (queues && !this.gate.take())) host.add(waiter);
      else {
        host.enterAlone(waiter);
        this.#openLinesWithin(Math.min(timeoutMs, Math.floor(leaseMs * ALONE_SHARE)));
      }
    });
  }

  #limitsOf(options: LockOptions, isBrief: boolean): WaitLimits {
    if (this.#isClosed) throw closedError();
    checkOptions('a lock', options);
    const timeoutMs = this.calls.timeoutOf(options as OperationOptions);
    const { signal } = options;
    return {
      timeoutMs: options.timeoutMs === undefined ? NEVER : timeoutMs,
      retriesMs: isBrief ? timeoutMs : NEVER,
      signal,
    };
  }

  #hostOf(name: Key): LockHost {
    const stored = this.calls.prefix.stored(name);
    const key = checkedKeyBytes(stored);
    return new LockHost(this, typeof name === 'string' ? key : Buffer.from(key), byteTextOf(stored, key));
  }

  lineOf({ key, name }: LockHost): Line | undefined {
    return this.lines.get(name) ?? (this.#isClosed ? undefined : this.#openLine(key, name));
  }

  /** One timer serves all calls that are alone: it opens their lines, which then time their limits, reports and renewals. */
  #openLinesWithin(delayMs: number): void {
    const dueMs = this.ports.clock.monotonicMs() + delayMs;
    if (this.#alarm.isRunning && this.#dueMs <= dueMs) return;
    this.#dueMs = dueMs;
    this.#alarm.start(delayMs, () => this.#openLines());
  }

  #openLines(): void {
    for (const host of this.loners.values()) this.lineOf(host);
  }

  #openLine(key: Uint8Array, text: string): Line {
    const sightings = this.#sightings;
    const line = new Line(this, key, sightings.get(text), () => {
      this.lines.delete(text);
      if (line.view.first !== undefined) sightings.set(text, line.view.first);
      if (sightings.size > SIGHTINGS_MAX) sightings.delete(sightings.keys().next().value as string);
    });
    sightings.delete(text);
    this.lines.set(text, line);
    this.loners.get(text)?.moveInto(line);
    return line;
  }
}

/** Throws MemDbError for an invalid lease. */
export function leaseMsOf(options: LockOptions & Pick<CasOptions, 'ttlMs' | 'expiresAt'>): number {
  if (options.ttlMs !== undefined || options.expiresAt !== undefined)
    throw badArgument('a lock has no expiry, but a lease that renews itself: pass leaseMs.');
  return millisecondsInRange('leaseMs', options.leaseMs, LEASE_MS_DEFAULT, LOCK_LEASE_MS_MIN, LEASE_MS_MAX);
}
