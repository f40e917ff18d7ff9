import { byteText, LOCK_LEASE_MS_MIN, lockTag } from '@memdb/protocol';
import { checkedKeyBytes } from '../calls/arguments.js';
import { checkOptions } from '../calls/call-options.js';
import type { Calls } from '../calls/calls.js';
import { integerOptionInRange } from '../calls/settings.js';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { CasOptions, Key, LockOptions, OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { badArgument, closedError } from '../request/failures.js';
import { Line } from './line.js';
import { LineView, type Sighting } from './line-view.js';
import type { Lock } from './lock.js';
import { type LeaderListener, Observer } from './observer.js';
import type { WaitLimits } from './patience.js';
import { claimPeriod } from './period.js';
import type { Host } from './plan.js';
import { Waiter } from './waiter.js';
import { WaiterReports } from './waiter-reports.js';

const [LEASE_MS_DEFAULT, LEASE_MS_MAX] = [10_000, 1_000_000_000];
const SIGHTINGS_MAX = 1024;
const NEVER = Number.POSITIVE_INFINITY;

/** The locks of one client. It has a `Line` for each that is in use. */
export class Locks {
  readonly #calls: Calls;
  readonly #ports: ClientPorts;
  readonly #reports: WaiterReports;
  readonly #lines: Map<string, Line> = new Map();
  /** The holders last seen of locks that have no line, the oldest first. So repeated tries outwait a dead one. */
  readonly #sightings: Map<string, Sighting> = new Map();
  #isClosed = false;

  constructor(calls: Calls, dispatcher: Dispatcher, ports: ClientPorts) {
    this.#reports = new WaiterReports(dispatcher, ports);
    this.#calls = calls;
    this.#ports = ports;
  }

  lock(name: Key, options: LockOptions, value?: string): Promise<Lock> {
    return this.#wait(name, options, true, value) as Promise<Lock>;
  }

  tryLock(name: Key, options: LockOptions): Promise<Lock | undefined> {
    return this.#wait(name, options, false, undefined);
  }

  async claimPeriod(name: Key, periodMs: number, options: OperationOptions): Promise<boolean> {
    checkOptions('this call', options);
    return claimPeriod(this.#calls, this.#ports, name, periodMs, options);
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
    this.#isClosed = true;
    for (const [text, line] of this.#lines) {
      line.close();
      this.#lines.delete(text);
    }
  }

  #wait(name: Key, options: LockOptions, queues: boolean, value: string | undefined): Promise<Lock | undefined> {
    return new Promise((resolve, reject) => {
      const claim = { leaseMs: leaseMsOf(options), ...this.#limitsOf(options, !queues), value, queues };
      const host = this.#hostOf(name);
      host.add(new Waiter(host, claim, resolve, reject));
    });
  }

  #limitsOf(options: LockOptions, isBrief: boolean): WaitLimits {
    if (this.#isClosed) throw closedError();
    checkOptions('a lock', options);
    const timeoutMs = this.#calls.timeoutOf(options as OperationOptions);
    const { signal } = options;
    return { timeoutMs: options.timeoutMs ?? NEVER, retriesMs: isBrief ? timeoutMs : NEVER, signal };
  }

  /** A lock that was lost may be released long after its line has gone, so a party finds the line anew for each use. */
  #hostOf(name: Key): Host {
    const key = Uint8Array.from(checkedKeyBytes(this.#calls.prefix.stored(name)));
    const text = byteText(key);
    const lines = this.#lines;
    const ports = this.#ports;
    return {
      ports,
      reports: this.#reports,
      tag: lockTag(key),
      get view(): LineView {
        return lines.get(text)?.view ?? new LineView(ports.clock, undefined);
      },
      add: (party) => {
        const line = lines.get(text) ?? (this.#isClosed ? undefined : this.#openLine(key, text));
        if (line === undefined) party.onFailure(closedError(), true);
        else line.add(party);
      },
      remove: (party) => lines.get(text)?.remove(party),
    };
  }

  #openLine(key: Uint8Array, text: string): Line {
    const sightings = this.#sightings;
    const line = new Line(this.#calls, this.#ports, key, sightings.get(text), () => {
      this.#lines.delete(text);
      if (line.view.first !== undefined) sightings.set(text, line.view.first);
      if (sightings.size > SIGHTINGS_MAX) sightings.delete(sightings.keys().next().value as string);
    });
    sightings.delete(text);
    this.#lines.set(text, line);
    return line;
  }
}

/** Throws MemDbError for an invalid lease. */
export function leaseMsOf(options: LockOptions & Pick<CasOptions, 'ttlMs' | 'expiresAt'>): number {
  if (options.ttlMs !== undefined || options.expiresAt !== undefined)
    throw badArgument('a lock has no expiry, but a lease that renews itself: pass leaseMs.');
  return integerOptionInRange('leaseMs', options.leaseMs, LEASE_MS_DEFAULT, LOCK_LEASE_MS_MIN, LEASE_MS_MAX);
}
