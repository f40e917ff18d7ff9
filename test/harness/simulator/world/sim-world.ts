import type { Clock } from '../../../../src/ports/clock.js';
import type { Disk } from '../../../../src/ports/disk.js';
import type { Random } from '../../../../src/ports/random.js';
import type { Timers } from '../../../../src/ports/timers.js';
import type { Transport } from '../../../../src/ports/transport.js';
import { SimFaultCounters } from '../faults/sim-faults.js';
import { SimClock } from './sim-clock.js';
import { useFastCrypto } from './sim-crypto.js';
import { SimDisk } from './sim-disk.js';
import { SimDiskImage } from './sim-disk-image.js';
import { SIM_EVENT, SimCall } from './sim-event.js';
import { SimHost } from './sim-host.js';
import { SimNetwork } from './sim-network.js';
import { SimRandom } from './sim-random.js';
import { SimScheduler } from './sim-scheduler.js';
import { RecordingTelemetry } from './sim-telemetry.js';
import { SimTimers } from './sim-timers.js';
import { SimTrace } from './sim-trace.js';
import { SimTransport } from './sim-transport.js';

/** Microtask turns that a settled promise needs to reach its caller through an async function. */
const PROMISE_HOPS = 6;

/** What `createNode` needs of the world. */
export interface SimPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  readonly transport: Transport;
  readonly telemetry: RecordingTelemetry;
  /** Makes the process busy for `ms` of virtual time. */
  readonly compute: (ms: number) => void;
  /** Tells the world how much fuel the commands of the process have taken. */
  readonly meter: (fuel: () => number) => void;
  /** Sets the handler for uncaught exceptions of the process. */
  readonly onUncaught: (handler: (error: unknown) => void) => void;
}

export interface Hardware {
  /** See `SimHost`. */
  readonly slowness: number;
  readonly linkBytesPerMs: number;
  readonly diskBytesPerMs: number;
}

export interface SimCrashOptions {
  /** True (default): unsynced data is lost at random. False: only the process dies, as by kill -9. */
  readonly powerLoss?: boolean;
  /** True: the machine vanishes, and peers hear nothing until it is back. False (default): connections break. */
  readonly machineDown?: boolean;
}

/**
 * A set of machines, their disks and the network between them, on virtual time. All that happens follows from the
 * seed; nothing reads a real clock.
 *
 * ```ts
 * const world = new SimWorld(42);
 * const node = createNode({ ...world.createPorts('n1'), config });
 * world.cut('n1', 'n2', { oneWay: true });
 * world.run(world.nowMs + 5_000);
 * world.crash('n1');
 * ```
 */
export class SimWorld {
  readonly seed: number;
  /** Counts the faults that took effect. */
  readonly faults: SimFaultCounters = new SimFaultCounters();
  /** For decisions of the test itself: which fault comes when. */
  readonly random: SimRandom;
  readonly network: SimNetwork;
  /** Number of long promise chains in progress. Above 0, `play` waits for a whole turn of the real event loop. */
  chains = 0;
  /** Since when no fault has begun, ended, or struck. */
  stillSinceMs = 0;
  readonly #trace: SimTrace = new SimTrace();
  readonly #scheduler: SimScheduler = new SimScheduler(this.#trace);
  readonly #root: SimRandom;
  readonly #hosts: Map<string, SimHost> = new Map();
  readonly #disks: Map<string, SimDiskImage> = new Map();
  readonly #clocks: Map<string, SimClock> = new Map();
  #hostsMade = 0;

  constructor(seed: number) {
    useFastCrypto();
    this.seed = seed;
    this.#root = new SimRandom(seed);
    this.random = this.#root.fork('world');
    this.network = new SimNetwork(this.#scheduler, this.#trace, this.#root.fork('network'), this.faults);
    this.faults.onChange = (): void => {
      this.stillSinceMs = this.nowMs;
    };
  }

  get nowMs(): number {
    return this.#scheduler.nowMs;
  }

  get eventsRun(): number {
    return this.#scheduler.eventsRun;
  }

  /**
   * Starts a process on the machine `name`, with the disk that earlier processes of that name left. Set `awaits` if its
   * code uses promises, so that `play` runs their continuations.
   */
  createPorts(name: string, awaits = false, image: SimDiskImage = this.disk(name)): SimPorts {
    if (this.#hosts.get(name)?.alive) throw new Error(`${name} runs already: crash or stop it first`);
    const host = new SimHost(name, ++this.#hostsMade);
    host.awaits = awaits;
    host.slowness = this.#hosts.get(name)?.slowness ?? 0;
    this.#hosts.set(name, host);
    this.network.started(name);
    const random = this.#root.fork(`${name}/${host.number}`);
    const clock = this.clock(name);
    const telemetry = new RecordingTelemetry(clock);
    return {
      clock,
      timers: new SimTimers(this.#scheduler, host, clock),
      random: random.fork('random'),
      disk: new SimDisk({
        scheduler: this.#scheduler,
        trace: this.#trace,
        random: random.fork('disk'),
        faults: this.faults,
        host,
        image,
      }),
      transport: new SimTransport(this.network, host),
      telemetry,
      compute: (ms) => this.#scheduler.compute(host, ms),
      meter: (fuel) => {
        host.fuel = fuel;
      },
      onUncaught: (handler) => {
        host.onUncaught = handler;
      },
    };
  }

  /** Gives machines a speed, and their disks and the links between them a bandwidth. It outlasts restarts and `heal`. */
  equip(names: readonly string[], draw: () => Hardware): void {
    for (const name of names) {
      const { slowness, linkBytesPerMs, diskBytesPerMs } = draw();
      const host = this.#hosts.get(name);
      host?.takeCostMs();
      if (host !== undefined) host.slowness = slowness;
      this.disk(name).behaviour.bytesPerMs = diskBytesPerMs;
      for (const other of names) this.network.link(name, other).bytesPerMs = linkBytesPerMs;
    }
  }

  isRunning(name: string): boolean {
    return this.#hosts.get(name)?.alive ?? false;
  }

  isPaused(name: string): boolean {
    return this.#hosts.get(name)?.paused ?? false;
  }

  /** Ends a process at once: its timers, callbacks and connections are gone, its disk lock is free. */
  crash(name: string, options: SimCrashOptions = {}): void {
    const host = this.#running(name);
    this.faults.bump('crash');
    this.#end(host, options.machineDown ?? false);
    if (options.powerLoss ?? true) this.disk(name).losePower();
  }

  /** Ends a process that has shut down by itself. */
  stop(name: string): void {
    this.#end(this.#running(name), false);
  }

  /** Stops a process as SIGSTOP does: nothing that concerns it happens until `resume`. */
  pause(name: string): void {
    this.faults.bump('pause');
    this.#running(name).paused = true;
  }

  resume(name: string): void {
    this.faults.onChange();
    this.#scheduler.resume(this.#running(name));
  }

  /** Cuts the link between two nodes: bytes wait until it heals or the connection times out. */
  cut(one: string, other: string, options: { readonly oneWay?: boolean } = {}): void {
    this.network.link(one, other).cut();
    if (options.oneWay !== true) this.network.link(other, one).cut();
  }

  /** Heals every link, or the one between two nodes. */
  heal(one?: string, other?: string): void {
    if (one === undefined || other === undefined) {
      this.network.heal();
      return;
    }
    this.network.healLink(this.network.link(one, other));
    this.network.healLink(this.network.link(other, one));
  }

  /** Breaks every connection between two nodes. */
  reset(one: string, other: string): void {
    this.network.resetBetween(one, other);
    this.network.resetBetween(other, one);
  }

  /** The disk of a node, running or not: its behaviour and its faults. */
  disk(name: string): SimDiskImage {
    return this.#disks.getOrInsertComputed(name, () => new SimDiskImage(this.#root.fork(`${name}/image`), this.faults));
  }

  /** The clock of a node's machine. */
  clock(name: string): SimClock {
    return this.#clocks.getOrInsertComputed(
      name,
      () => new SimClock(this.#scheduler, this.#root.fork(`${name}/clock`).below(1_000_000)),
    );
  }

  jumpWallClock(name: string, byMs: number): void {
    this.faults.bump('clock-jump');
    this.clock(name).jumpWall(byMs);
  }

  setClockRate(name: string, rate: number): void {
    this.faults.bump('clock-drift');
    this.clock(name).setRate(rate);
  }

  /** Calls `call` at the virtual time `atMs`, regardless of which processes are alive. */
  at(atMs: number, call: () => void): void {
    this.#scheduler.schedule(new SimCall(undefined, SIM_EVENT.world, call), atMs);
  }

  /** Calls `act` at random times, `meanMs` apart on average, until the virtual time `untilMs`. */
  repeat(random: SimRandom, meanMs: number, untilMs: number, act: () => void): void {
    const atMs = this.nowMs + random.exponential(meanMs);
    if (atMs > untilMs) return;
    this.at(atMs, () => {
      act();
      this.repeat(random, meanMs, untilMs, act);
    });
  }

  /** Runs all events up to `untilMs`, and advances the time to it. */
  run(untilMs: number): void {
    while (this.#scheduler.step(untilMs));
    if (untilMs > this.#scheduler.nowMs) this.#scheduler.nowMs = untilMs;
  }

  /** Like `run`, for code that uses promises: their continuations run before the next event. */
  async play(untilMs: number): Promise<void> {
    const scheduler = this.#scheduler;
    while (scheduler.step(untilMs)) {
      const host = scheduler.lastHost;
      if (host !== undefined && !host.awaits) continue;
      if (this.chains > 0) await turn();
      else for (let hop = 0; hop < PROMISE_HOPS; hop++) await undefined;
    }
    if (untilMs > scheduler.nowMs) scheduler.nowMs = untilMs;
  }

  /** Runs until `predicate` holds after an event (true), or until `deadlineMs` (false). */
  runUntil(predicate: () => boolean, deadlineMs: number): boolean {
    for (;;) {
      if (predicate()) return true;
      if (!this.#scheduler.step(deadlineMs)) break;
    }
    if (deadlineMs > this.#scheduler.nowMs) this.#scheduler.nowMs = deadlineMs;
    return predicate();
  }

  /**
   * Runs until a promise settles, and returns its result. The continuations of all promises run before each next event.
   * Throws when `deadlineMs` passes.
   */
  async settle<T>(promise: Promise<T>, deadlineMs: number): Promise<T> {
    let settled = false;
    const watched = promise.finally(() => {
      settled = true;
    });
    watched.catch(() => {});
    await turn();
    while (!settled && this.#scheduler.step(deadlineMs)) await turn();
    if (!settled) throw new Error(`not settled by ${deadlineMs} ms of the world`);
    return watched;
  }

  /** Equal for two runs with the same events. */
  traceHash(): string {
    return this.#trace.digest();
  }

  #running(name: string): SimHost {
    const host = this.#hosts.get(name);
    if (host === undefined || !host.alive) throw new Error(`${name} does not run`);
    return host;
  }

  #end(host: SimHost, machineDown: boolean): void {
    host.alive = false;
    this.faults.onChange();
    this.network.died(host, machineDown);
    this.#scheduler.abandon(host);
  }
}

/** Waits until the microtask queue is empty. */
function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
