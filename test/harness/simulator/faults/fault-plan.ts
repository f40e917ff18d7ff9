import { CLOCKS_AGREE_MS } from '../../../../src/cluster/links/majority-clock.js';
import { DiskError } from '../../../../src/ports/disk.js';
import { StorageError } from '../../../../src/storage/log/storage-error.js';
import type { ClockErrors } from '../checks/check-expiry.js';
import type { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimDiskBehaviour } from '../world/sim-disk-image.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimCrashOptions, SimWorld } from '../world/sim-world.js';
import type { BitRot } from './bit-rot.js';
import type { OlderNodes } from './older-nodes.js';
import { startSecondProcess } from './second-process.js';
import type { SimFault } from './sim-faults.js';

export type FaultKind =
  | 'power-loss'
  | 'kill'
  | 'all-lose-power'
  | 'machine-down'
  | 'restart'
  | 'pause'
  | 'cut'
  | 'one-way-cut'
  | 'cut-off'
  | 'dial-cut'
  | 'flapping-cut'
  | 'lossy'
  | 'hung-disk'
  | 'reset'
  | 'clog'
  | 'detour'
  | 'spikes'
  | 'slow-disk'
  | 'sync-error'
  | 'write-error'
  | 'disk-full'
  | 'clock-jump'
  | 'clock-drift'
  | 'bit-rot'
  | 'mixed-versions';

/**
 * The fault kinds, each with the counters that prove that it took effect. A run uses only some kinds, so that each also
 * gets tested without the others (swarm testing: Groce and others, 2012). The network loses only what TCP would: a lost
 * packet is a latency spike, and bytes are lost only with their connection.
 */
export const FAULTS: Readonly<Record<FaultKind, readonly SimFault[]>> = {
  'power-loss': ['sector-lost', 'sector-torn'],
  kill: ['crash'],
  'all-lose-power': ['sector-lost', 'sector-torn'],
  'machine-down': ['half-open'],
  restart: ['orderly-stop'],
  pause: ['pause'],
  cut: ['bytes-held-by-cut'],
  'one-way-cut': ['bytes-held-by-cut'],
  'cut-off': ['bytes-held-by-cut'],
  'dial-cut': ['bytes-held-by-cut'],
  'flapping-cut': ['bytes-held-by-cut'],
  lossy: ['packet-lost'],
  'hung-disk': ['sync-hung'],
  reset: ['connection-reset', 'bytes-lost'],
  clog: ['bytes-clogged'],
  detour: ['bytes-delayed'],
  spikes: ['latency-spike'],
  'slow-disk': ['sync-slow'],
  'sync-error': ['sync-failed'],
  'write-error': ['write-failed'],
  'disk-full': ['disk-full'],
  'clock-jump': ['clock-jump'],
  'clock-drift': ['clock-drift'],
  'bit-rot': ['bit-flipped'],
  'mixed-versions': ['older-member'],
};
/**
 * Kinds that are never drawn here. A load must ask for flipped bits, which excuse too many failures, for detours that
 * outlast an anti-entropy cycle, and for a node that is cut off from all others. `OlderNodes` draws mixed versions
 * before the nodes start.
 */
const APART: readonly FaultKind[] = ['bit-rot', 'detour', 'cut-off', 'mixed-versions'];
/** They last for seconds, so only one is in force at a time. */
const HALF_FAILURES: readonly FaultKind[] = ['dial-cut', 'flapping-cut', 'lossy', 'hung-disk'];
const DRAWN = (Object.keys(FAULTS) as FaultKind[]).filter((kind) => ![...APART, ...HALF_FAILURES].includes(kind));

const CLOCK_KINDS: readonly FaultKind[] = ['clock-jump', 'clock-drift'];

/** Resets the faults of a disk, but not its speed. */
const HEALTHY_DISK: Partial<SimDiskBehaviour> = {
  slowChance: 0,
  isHung: false,
  failSyncs: 0,
  failWrites: 0,
  capacityBytes: Number.POSITIVE_INFINITY,
};
const LENGTHS_MS = [50, 300, 1000, 2500];
/** Long enough for anti-entropy (`ANTI_ENTROPY_CYCLE_MS`) to overtake delayed messages, too short to end a session. */
const DETOUR_MS_MIN = 1500;
const DETOUR_MS_MAX = 4000;
/** Mostly too short for links to be reset, so that what was held back arrives late. */
const CUT_OFF_MS_MIN = 1000;
const CUT_OFF_MS_MAX = 5000;
const CLOCK_JUMPS_MS = [-86_400_000, -7_200_000, -300_000, 300_000, 7_200_000, 86_400_000];
/** How long a clock is wrong. */
const CLOCK_WRONG_MS_MIN = 500;
const CLOCK_WRONG_MS_MAX = 8000;
/** Pause between two wrong clocks. By then all nodes know that the first is right again, or ignore it. */
const CLOCK_REST_MS = 6000;
/** A clock that drifts does not gain or lose more than this share. */
const DRIFT_MAX = 0.1;
/** A node that could not start is started again after this time. */
const START_AGAIN_MS = 200;
/** The part of the load in which older nodes are upgraded, so that clients work both before and after that. */
const UPGRADES_FROM = 0.15;
const UPGRADES_UNTIL = 0.7;
/** How often a power cut is postponed while the disk has nothing to lose. */
const DIRTY_TRIES = 100;

export interface FaultPlanOptions {
  /** Whether faults that lose unsynced data are allowed. */
  readonly powerLoss: boolean;
  /** Whether members come and go, and an operator kills some. */
  readonly hasMoves: boolean;
  /** Whether the cluster may have a single server, whose clock no other would correct. */
  readonly mayHaveOneClock: boolean;
  /** Whether a node may lose all its links while its clock is wrong, in a run that cuts nodes off. */
  readonly isolatesWrongClocks?: boolean;
  /** Mean time between two faults. */
  readonly intervalMs: number;
  /** Fault kinds that every run has, and whether more are drawn. Undefined: all kinds are drawn. */
  readonly kinds: { readonly always: readonly FaultKind[]; readonly others: boolean } | undefined;
  readonly bitRot: BitRot;
  readonly older: OlderNodes;
}

/** Injects faults at random moments, and heals each after a while. */
export class FaultPlan {
  readonly kinds: readonly FaultKind[];
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #options: FaultPlanOptions;
  readonly #journal: Journal;
  readonly #random: SimRandom;
  /** The one clock that is wrong now, and when the next one may be. */
  #wrongClock: { readonly name: string; readonly byMs: number } | undefined;
  #clocksRestMs = 0;
  #untilMs = 0;
  #cutOffRestMs = 0;
  #halfFailureEndMs = 0;

  constructor(world: SimWorld, cluster: SimCluster, options: FaultPlanOptions, journal: Journal) {
    this.#world = world;
    this.#cluster = cluster;
    this.#options = options;
    this.#journal = journal;
    this.#random = world.random.fork('faults');
    const chosen = this.#choose().filter((kind) => kind !== 'mixed-versions');
    this.kinds = options.older.isMixed ? [...chosen, 'mixed-versions'] : chosen;
  }

  /** A disk that fails to sync or to write ends its node. */
  static isExpectedEnd(error: Error): boolean {
    return (
      (error instanceof StorageError && error.code === 'io') || (error instanceof DiskError && error.kind === 'io')
    );
  }

  /** An I/O error or a full disk keeps a node from starting. */
  static isExpectedRefusal(error: Error): boolean {
    if (error instanceof DiskError) return error.kind === 'io' || error.kind === 'full';
    return error instanceof StorageError && (error.code === 'io' || error.code === 'full');
  }

  /** Whether a fault of this run may delay the answer of a healthy node. */
  get delaysAnswers(): boolean {
    return this.kinds.some((kind) => /cut|lossy|hung|clog|detour|spikes|pause|down|clock/.test(kind));
  }

  get movesClocks(): boolean {
    return this.kinds.some((kind) => CLOCK_KINDS.includes(kind));
  }

  /**
   * How much too early or too late a value may expire in a run of `loadMs`. Only one clock is wrong at a time, which
   * has no effect while the other nodes are reachable. With only two clocks left, values live longer.
   */
  clockErrors(loadMs: number): ClockErrors {
    const driftMs = this.kinds.includes('clock-drift') ? 2 * DRIFT_MAX * loadMs : 0;
    if (!this.kinds.includes('clock-jump')) return { soonMs: driftMs, lateMs: driftMs };
    // Nodes tolerate a small clock difference twice: when the expiry is set, and when it is checked.
    const soonMs = driftMs + 2 * CLOCKS_AGREE_MS;
    const isAlone = !this.#options.hasMoves && this.kinds.every((kind) => CLOCK_KINDS.includes(kind));
    return { soonMs, lateMs: isAlone ? soonMs : Number.POSITIVE_INFINITY };
  }

  run(untilMs: number): void {
    this.#untilMs = untilMs;
    const world = this.#world;
    const random = this.#random;
    const kinds = this.kinds.filter((kind) => kind !== 'mixed-versions');
    if (kinds.length > 0)
      world.repeat(random, this.#options.intervalMs, untilMs, () => this.#inject(random.pick(kinds)));
    for (const _ of this.#options.older.names) {
      const delayMs = random.between(UPGRADES_FROM, UPGRADES_UNTIL) * (untilMs - world.nowMs);
      this.#later(delayMs, () => this.#inject('mixed-versions'));
    }
  }

  #choose(): FaultKind[] {
    const random = this.#random;
    const { powerLoss, mayHaveOneClock, kinds } = this.#options;
    const allowed = (kind: FaultKind): boolean =>
      kind === 'clock-jump' ? !mayHaveOneClock : powerLoss || !/power|down|error/.test(kind);
    const always = (kinds?.always ?? []).filter(allowed);
    if (kinds?.others === false) return always;
    const possible = DRAWN.filter((kind) => allowed(kind) && !always.includes(kind));
    const share = random.pick([0.15, 0.3, 0.5]);
    const chosen = possible.filter(() => random.chance(share));
    const half = random.fork('half failures');
    const all = [...always, ...chosen, ...HALF_FAILURES.filter(() => half.chance(share / 2))];
    return all.length === 0 ? [random.pick(possible)] : all;
  }

  /** Ends every fault: heals links, disks and clocks, and resumes or starts all nodes. */
  heal(): void {
    const world = this.#world;
    this.#journal.note(undefined, () => 'everything heals');
    world.heal();
    Object.assign(world.network.behaviour, { spikeChance: 0, resetChance: 0 });
    while (this.#upgradeOne(0));
    this.#rightClock();
    for (const name of this.#cluster.names) {
      Object.assign(world.disk(name).behaviour, HEALTHY_DISK);
      world.clock(name).setRate(1);
      if (world.isRunning(name)) world.resume(name);
      else this.#cluster.start([name]);
    }
  }

  #inject(kind: FaultKind): void {
    const world = this.#world;
    const random = this.#random;
    const { names } = this.#cluster;
    const victim = random.pick(names);
    const other = random.pick(names.filter((name) => name !== victim));
    const lengthMs = random.pick(LENGTHS_MS) * random.between(0.5, 1.5);
    this.#journal.note(undefined, () => `fault: ${kind} at ${victim} (${other}) for ${lengthMs.toFixed(0)} ms`);
    switch (kind) {
      case 'power-loss':
        this.#whenDirty(victim, DIRTY_TRIES, () => this.#crash(victim, lengthMs, { powerLoss: true }));
        break;
      case 'kill':
        this.#crash(victim, lengthMs, { powerLoss: false });
        break;
      case 'machine-down':
        this.#whenDirty(victim, DIRTY_TRIES, () => {
          this.#crash(victim, lengthMs, { powerLoss: true, machineDown: true });
        });
        break;
      case 'all-lose-power':
        this.#whenDirty(victim, DIRTY_TRIES, () => {
          for (const name of names) this.#crash(name, random.between(10, 400), { powerLoss: true });
        });
        break;
      case 'restart':
        this.#restart(victim, lengthMs / 10);
        break;
      case 'pause':
        if (!world.isRunning(victim)) break;
        world.pause(victim);
        this.#later(lengthMs, () => {
          if (world.isRunning(victim)) world.resume(victim);
        });
        break;
      case 'cut':
      case 'one-way-cut':
        world.cut(victim, other, { oneWay: kind === 'one-way-cut' });
        this.#later(lengthMs, () => world.heal(victim, other));
        break;
      case 'cut-off':
        this.#cutOff(victim);
        break;
      case 'dial-cut':
      case 'flapping-cut':
      case 'lossy':
      case 'hung-disk':
        this.#halfFail(kind, victim, other);
        break;
      case 'reset':
        world.reset(victim, other);
        break;
      case 'clog':
        world.network.link(victim, other).clog(random.pick([2, 20, 200]));
        this.#later(lengthMs, () => world.heal(victim, other));
        break;
      case 'detour':
        world.network.link(victim, other).detour(random.between(DETOUR_MS_MIN, DETOUR_MS_MAX));
        this.#later(lengthMs, () => world.heal(victim, other));
        break;
      case 'spikes':
        Object.assign(world.network.behaviour, { spikeChance: random.between(0.01, 0.2), spikeMs: lengthMs / 10 });
        this.#later(lengthMs, () => Object.assign(world.network.behaviour, { spikeChance: 0 }));
        break;
      case 'slow-disk':
        this.#disk(victim, lengthMs, { slowChance: random.between(0.1, 0.9), slowMs: lengthMs / 5 });
        break;
      case 'sync-error':
        this.#disk(victim, lengthMs, { failSyncs: 1 });
        break;
      case 'write-error':
        this.#disk(victim, lengthMs, { failWrites: 1 });
        break;
      case 'disk-full':
        this.#disk(victim, lengthMs, { capacityBytes: world.disk(victim).usedBytes() + random.below(65_536) });
        break;
      case 'clock-jump':
        this.#wrongClockOf(victim);
        break;
      case 'clock-drift':
        world.setClockRate(victim, random.pick([1 - DRIFT_MAX, 0.999, 1.001, 1 + DRIFT_MAX]));
        break;
      case 'bit-rot':
        this.#options.bitRot.inject();
        break;
      case 'mixed-versions':
        this.#upgradeOne(lengthMs / 10);
        break;
    }
  }

  /** Cuts all links of one node at a time, both ways or only those on which it sends. Its clients still reach it. */
  #cutOff(victim: string): void {
    const world = this.#world;
    if (world.nowMs < this.#cutOffRestMs) return;
    const others = this.#cluster.names.filter((name) => name !== victim);
    const lengthMs = this.#random.between(CUT_OFF_MS_MIN, CUT_OFF_MS_MAX);
    const oneWay = this.#random.chance(0.3);
    this.#cutOffRestMs = world.nowMs + lengthMs + CUT_OFF_MS_MIN;
    for (const other of others) {
      world.cut(victim, other, { oneWay });
      this.#later(lengthMs, () => world.heal(victim, other));
    }
  }

  #halfFail(kind: FaultKind, victim: string, other: string): void {
    const world = this.#world;
    const { network } = world;
    if (world.nowMs < this.#halfFailureEndMs) return;
    const lengthMs = Math.min(this.#random.between(1000, 9000), this.#untilMs - world.nowMs);
    const others = this.#random.chance(0.5) ? [other] : this.#cluster.names.filter((name) => name !== victim);
    const isOutgoing = this.#random.chance(0.5);
    this.#halfFailureEndMs = world.nowMs + lengthMs;
    if (kind === 'hung-disk') this.#disk(victim, lengthMs, { isHung: true });
    else if (kind === 'flapping-cut') flap(world, this.#random, [victim, other], this.#halfFailureEndMs);
    else
      for (const name of others) {
        const [from, to] = isOutgoing ? [victim, name] : [name, victim];
        const link = kind === 'lossy' ? network.link(from, to) : network.dials(from, to);
        if (kind === 'lossy') link.lose(0.2);
        else link.cut();
        this.#later(lengthMs, () => network.healLink(link));
      }
  }

  #wrongClockOf(name: string): void {
    const world = this.#world;
    if (this.#wrongClock !== undefined || world.nowMs < this.#clocksRestMs) return;
    const byMs = this.#random.pick(CLOCK_JUMPS_MS);
    const wrong = { name, byMs };
    this.#wrongClock = wrong;
    world.jumpWallClock(name, byMs);
    if (this.#options.isolatesWrongClocks === true && this.kinds.includes('cut-off') && this.#random.chance(0.6)) {
      this.#cutOffRestMs = 0;
      for (const other of this.#cluster.names) if (other !== name) world.reset(name, other);
      this.#cutOff(name);
    }
    this.#later(this.#random.between(CLOCK_WRONG_MS_MIN, CLOCK_WRONG_MS_MAX), () => {
      if (this.#wrongClock === wrong) this.#rightClock();
    });
  }

  #rightClock(): void {
    const wrong = this.#wrongClock;
    if (wrong === undefined) return;
    this.#wrongClock = undefined;
    this.#world.jumpWallClock(wrong.name, -wrong.byMs);
    this.#clocksRestMs = this.#world.nowMs + CLOCK_REST_MS;
    this.#journal.note(undefined, () => `the clock of ${wrong.name} is right again`);
  }

  /** Makes a disk misbehave for `lengthMs`. A node that ends because of it is restarted afterwards. */
  #disk(name: string, lengthMs: number, behaviour: Partial<SimDiskBehaviour>): void {
    const world = this.#world;
    Object.assign(world.disk(name).behaviour, behaviour);
    this.#later(lengthMs, () => {
      Object.assign(world.disk(name).behaviour, HEALTHY_DISK);
      this.#start(name);
    });
  }

  #crash(name: string, downMs: number, options: SimCrashOptions): void {
    if (!this.#world.isRunning(name)) return;
    this.#cluster.crash(name, options);
    this.#later(downMs, () => this.#start(name));
  }

  /** Waits until the disk has unsynced data, because a power cut at a random moment would mostly lose nothing. */
  #whenDirty(name: string, tries: number, call: () => void): void {
    if (tries === 0 || this.#world.disk(name).isDirty) call();
    else this.#later(this.#random.between(0, 2), () => this.#whenDirty(name, tries - 1, call));
  }

  /** Restarts a node gracefully, as after SIGTERM. First a successor is started too early, and must be refused. */
  #restart(name: string, downMs: number): void {
    const world = this.#world;
    if (!world.isRunning(name)) return;
    if (this.#cluster.durability !== 'none') startSecondProcess(this.#cluster, name);
    const node = this.#cluster.node(name);
    node.drain((error) => {
      if (error !== undefined && !FaultPlan.isExpectedRefusal(error)) throw error;
      if (this.#cluster.node(name) !== node || !world.isRunning(name)) return;
      world.faults.bump('orderly-stop');
      this.#cluster.stop(name);
      this.#later(downMs, () => this.#start(name));
    });
  }

  /** Restarts one node of an older release with the newest one. False if there is none. */
  #upgradeOne(downMs: number): boolean {
    const name = this.#options.older.upgradeOne();
    if (name === undefined) return false;
    this.#journal.note(undefined, () => `${name} is upgraded`);
    this.#restart(name, downMs);
    return true;
  }

  #start(name: string): void {
    if (this.#world.isRunning(name)) return;
    const error = this.#cluster.tryStart(name);
    if (error === undefined) return;
    this.#journal.note(undefined, () => `${name} cannot start: ${error.message}`);
    this.#later(START_AGAIN_MS, () => this.#start(name));
  }

  #later(delayMs: number, call: () => void): void {
    this.#world.at(this.#world.nowMs + delayMs, call);
  }
}

/** Cuts and heals a link in turns, and leaves it healed at `untilMs`. */
export function flap(world: SimWorld, random: SimRandom, [one, other]: readonly string[], untilMs: number): void {
  for (let atMs = world.nowMs; atMs < untilMs; atMs += random.between(200, 1500)) {
    world.at(atMs, () => world.cut(one, other));
    atMs = Math.min(untilMs, atMs + random.between(500, 2500));
    world.at(atMs, () => world.heal(one, other));
  }
}
