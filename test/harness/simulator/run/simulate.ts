import { formatOf, type ServerPart } from '@memdb/protocol';
import { REPLAY_FUEL_MAX } from '../../../../src/collections/open-collections.js';
import { FORMAT_FIRST, FORMAT_HIGHEST, FORMAT_WHOLE_REDIS } from '../../../../src/model/cluster-format.js';
import { testUuid } from '../../support/test-keys.js';
import { CounterLoad } from '../actors/counter-load.js';
import { Mover } from '../actors/mover.js';
import { handOverAtRandom, proposeSettings } from '../actors/operator.js';
import { readRedisKeys } from '../actors/redis-actor.js';
import { SentinelFollower } from '../actors/sentinel-follower.js';
import { WatchActor } from '../actors/watch-actor.js';
import { BrokenPromises, errorText } from '../checks/broken-promise.js';
import { checkExpiry } from '../checks/check-expiry.js';
import { checkHistory, checkStamps } from '../checks/check-history.js';
import { PageCheck } from '../checks/check-pages.js';
import { checkRegular } from '../checks/check-regular.js';
import { checkScans } from '../checks/check-scans.js';
import { checkSerialStates, serialIsConverged } from '../checks/check-serial-states.js';
import { checkConverged, checkCursors, checkLogs, isConverged } from '../checks/check-state.js';
import { EpochWatch } from '../checks/epoch-watch.js';
import { readAll, readSerial } from '../checks/final-read.js';
import { Journal } from '../checks/journal.js';
import { OwedWatch } from '../checks/owed-watch.js';
import { PurgeWatch } from '../checks/purge-watch.js';
import { RecoveryWatch } from '../checks/recovery-watch.js';
import { isRedisKey, noteEvictions } from '../checks/redis-history.js';
import { checkSerial } from '../checks/serial-history.js';
import { SerialWatch } from '../checks/serial-watch.js';
import { watchStore } from '../checks/store-watch.js';
import { noteLogPages } from '../checks/watched-logs.js';
import { WatermarkWatch } from '../checks/watermark-watch.js';
import { BitRot } from '../faults/bit-rot.js';
import { FaultPlan } from '../faults/fault-plan.js';
import { LateEpochs } from '../faults/late-epochs.js';
import { NodeKeyFiles } from '../faults/node-key-files.js';
import { drawFormats, type FormatLimits, type Formats, OlderNodes } from '../faults/older-nodes.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimWorld } from '../world/sim-world.js';
import { SimZones } from '../world/sim-zones.js';
import { Activity } from './activity.js';
import { MUST_RISE, PROFILES, profileNameOf } from './profiles.js';
import { type Asked, askedBy, suffixesOf } from './run-names.js';
import { simulateAtomicClocks } from './simulate-atomic-clocks.js';
import { simulateBatons } from './simulate-batons.js';
import { simulateBursts } from './simulate-bursts.js';
import { simulateContest } from './simulate-contest.js';
import { simulateCounterexamples } from './simulate-counterexamples.js';
import { simulateDistantWrites } from './simulate-distant-writes.js';
import { simulateDuels } from './simulate-duels.js';
import { simulateFollow } from './simulate-follow.js';
import { simulateFormerSelves } from './simulate-former-selves.js';
import { simulateFullDisks } from './simulate-full-disks.js';
import { simulateGossip } from './simulate-gossip.js';
import { simulateHalfFailures } from './simulate-half-failures.js';
import { simulateHedges } from './simulate-hedges.js';
import { simulateInspection } from './simulate-inspection.js';
import { simulateJoins } from './simulate-joins.js';
import { simulateKeyRotations } from './simulate-key-rotations.js';
import { simulateMemory } from './simulate-memory.js';
import { simulateObsoleteRequests } from './simulate-obsolete-requests.js';
import { simulateOverload } from './simulate-overload.js';
import { simulatePipelines } from './simulate-pipelines.js';
import { simulateQuestions } from './simulate-questions.js';
import { simulateRanges } from './simulate-ranges.js';
import { simulateReconnects } from './simulate-reconnects.js';
import { simulateResets } from './simulate-resets.js';
import { simulateRestarts } from './simulate-restarts.js';
import { simulateRights } from './simulate-rights.js';
import { simulateRoundlessReads } from './simulate-roundless-reads.js';
import { simulateSentinel } from './simulate-sentinel.js';
import { simulateServers } from './simulate-servers.js';
import { simulateSpreading } from './simulate-spreading.js';
import { simulateStarts } from './simulate-starts.js';
import { simulateTurns } from './simulate-turns.js';
import { simulateWakeUps } from './simulate-wake-ups.js';
import { type Setup, setupOf } from './topologies.js';
import { busyShare, Workload } from './workload.js';

/** The load continues this long after all faults are healed, so that even the hardest run completes some work. */
const CALM_MS = 1000;
/** The calm phase is repeated up to this many times, until enough operations have succeeded. */
const CALM_MORE_MAX = 5;
/** The same with long links, where a client that waits for each answer does few operations in a second. */
const CALM_MORE_IN_ZONES_MAX = 30;
/** Time for the last answers. Requests time out after 1 s, and a sweep finds them soon after. */
const SETTLE_MS = 4000;
/** Time for the streams to deliver what peers have missed. */
const CATCH_UP_MS = 20_000;
const STREAMS_NOT_IDLE = `the streams are not idle ${CATCH_UP_MS / 1000} s after everything healed`;
/** Time for all replicas to become equal; checked every `STEP_MS`. */
const CONVERGE_MS = 30_000;
const STEP_MS = 250;
/** Time for the watchers to receive all changes. */
const WATCHED_MS = 90_000;
/** How often in a run the cursors are compared with what the peers hold. */
const CURSOR_CHECKS = 3;
/** Time for a pending reconfiguration to finish. */
const MOVED_MS = 60_000;
/** Time for the scrub to verify all records. */
const ROT_HEALED_MS = 60_000;
/** Time for pages whose root never came to be freed. */
const PAGES_FREED_MS = 20_000;
/** Allowed delay of an answer after its deadline, for the sweep, latency and queued callbacks. */
const LATE_MS_MAX = 300;
/** A run with fewer successful operations fails, because it proves nothing (docs/testing.md#the-simulator). */
const DONE_MIN = 300;
const UNKNOWN_SHARE_MAX = 0.2;
const KEY_BYTES_MAX = 4096;

export interface SimulateOptions {
  readonly seed: number;
  /** A load, a topology and formats (`askedBy`). What it does not name is drawn from the seed. */
  readonly workload?: string | undefined;
  /** Virtual minutes of load. */
  readonly minutes?: number | undefined;
  /** Records a readable trace: all of it, or the part around the first broken promise. */
  readonly trace?: 'all' | 'around' | undefined;
}

/** The result of one run. */
export interface RunReport {
  readonly seed: number;
  readonly workload: string;
  /** The topology and the formats, as in a name. A scenario has none. */
  readonly suffixes?: readonly string[];
  /** One message for each promise that did not hold. */
  readonly broken: readonly string[];
  /** The lines that the option `trace` asked for. */
  readonly trace: readonly string[];
  readonly virtualMs: number;
  readonly operations: number;
  /** Operations that succeeded. */
  readonly done: number;
  /** Writes whose outcome was unknown. */
  readonly unknown: number;
  readonly faultKinds: readonly string[];
  readonly faults: Readonly<Record<string, number>>;
  /** Totals of the metrics that this load must raise in some runs (`MUST_RISE`). */
  readonly activity: Readonly<Record<string, number>>;
  /** Equal for two runs with the same events. */
  readonly hash: string;
}

type Simulation = (options: SimulateOptions) => RunReport | Promise<RunReport>;

/** Loads with a script and checks of their own. They run only when named: `npm run sim -- --workload gossip`. */
export const SCENARIOS: ReadonlyMap<string, Simulation> = new Map<string, Simulation>([
  ['gossip', simulateGossip],
  ['contest', simulateContest],
  ['starts', simulateStarts],
  ['wishes', simulateObsoleteRequests],
  ['joins', simulateJoins],
  ['former-selves', simulateFormerSelves],
  ['servers', simulateServers],
  ['overload', simulateOverload],
  ['bursts', simulateBursts],
  ['duels', simulateDuels],
  ['half-failures', simulateHalfFailures],
  ['spreading', simulateSpreading],
  ['hedges', simulateHedges],
  ['key-rotations', simulateKeyRotations],
  ['resets', simulateResets],
  ['reconnects', simulateReconnects],
  ['pipelines', simulatePipelines],
  ['memory', simulateMemory],
  ['inspection', simulateInspection],
  ['turns', simulateTurns],
  ['wake-ups', simulateWakeUps],
  ['questions', simulateQuestions],
  ['restarts', simulateRestarts],
  ['full-disks', simulateFullDisks],
  ['rights', simulateRights],
  ['ranges', simulateRanges],
  ['follow', simulateFollow],
  ['atomic-clocks', simulateAtomicClocks],
  ['roundless-reads', simulateRoundlessReads],
  ['batons', simulateBatons],
  ['sentinel-incidents', simulateSentinel],
  ['counterexamples', simulateCounterexamples],
  ['distant-writes', simulateDistantWrites],
]);

/**
 * Runs real nodes and clients under a random load and random faults, all from one seed. Then it heals the faults, and
 * checks what the clients saw and what the nodes hold. An exception in a node counts as a broken promise.
 */
export async function simulate(options: SimulateOptions): Promise<RunReport> {
  const scenario = SCENARIOS.get(options.workload ?? '');
  if (scenario !== undefined) return scenario(options);
  const world = new SimWorld(options.seed);
  const broken = new BrokenPromises(world);
  const journal = new Journal(world, options.trace !== undefined);
  const asked = askedBy(options.workload);
  if (asked === undefined) throw new Error(`no workload ${options.workload}: ${Object.keys(PROFILES).join(', ')}`);
  const workload = profileNameOf(asked.load, world.random);
  const run = new Run(world, { ...asked, load: workload }, options, broken, journal);
  try {
    await run.execute();
  } catch (error) {
    run.reportFatal();
    broken.add(errorText(error));
  }
  const { load } = run;
  const unknown = load.history.writes.filter(({ outcome }) => outcome === 'unknown').length;
  if (broken.count === 0) checkShare(load, unknown, broken);
  return {
    seed: options.seed,
    workload,
    suffixes: run.suffixes,
    broken: broken.texts,
    trace: options.trace === 'all' ? journal.printAll() : journal.printAround(broken.all[0]),
    virtualMs: world.nowMs,
    operations: load.begun,
    done: load.done,
    unknown,
    faultKinds: run.faults.kinds,
    faults: world.faults.toJSON(),
    activity: run.activity(),
    hash: world.traceHash(),
  };
}

function checkShare(load: Workload, unknown: number, broken: BrokenPromises): void {
  if (load.done < DONE_MIN) broken.add(`only ${load.done} operations succeeded`);
  const share = unknown / Math.max(1, load.begun);
  if (share > UNKNOWN_SHARE_MAX) {
    broken.add(`${(share * 100).toFixed(0)} % of ${load.begun} operations have an unknown outcome`);
  }
}

class Run {
  readonly load: Workload;
  readonly suffixes: readonly string[];
  readonly #counters: CounterLoad;
  readonly faults: FaultPlan;
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  readonly #keys: readonly string[];
  readonly #loadMs: number;
  readonly #watermarks: WatermarkWatch;
  readonly #purges: PurgeWatch;
  readonly #serialWatch: SerialWatch | undefined;
  readonly #activity: Activity;
  readonly #evicts: boolean;
  /** Power cuts may lose what was acknowledged and not yet synced. */
  readonly #forgets: boolean;
  /** Durability is `sync`. Otherwise it is `interval`, and there are no power cuts unless `#forgets`. */
  readonly #lasting: boolean;
  readonly #journal: Journal;
  readonly #epochMs: number;
  readonly #mover: Mover | undefined;
  readonly #late: LateEpochs;
  readonly #keyFiles = new NodeKeyFiles();
  readonly #owed: OwedWatch;
  readonly #bitRot: BitRot;
  readonly #watchers: readonly WatchActor[];
  readonly #followers: readonly SentinelFollower[];
  readonly #pages: PageCheck | undefined;
  readonly #initialMembers: number;
  readonly #formats: Formats;
  #isUpgradedAmidLoad = false;

  constructor(
    world: SimWorld,
    asked: Asked & { readonly load: string },
    options: SimulateOptions,
    broken: BrokenPromises,
    journal: Journal,
  ) {
    const { random } = world;
    const profile = setupOf(PROFILES[asked.load](random), asked.topology, random.fork('topology'));
    const formatLimits = formatLimitsOf(profile);
    this.#formats = asked.formats ?? drawFormats(formatLimits, random.fork('formats'));
    this.suffixes = suffixesOf(profile, this.#formats);
    this.#initialMembers = profile.nodes;
    if (profile.zoneRoundTripsMs !== undefined) world.network.divideInto(new SimZones(profile.zoneRoundTripsMs));
    this.#world = world;
    this.#broken = broken;
    this.#journal = journal;
    this.#epochMs = profile.epochMs;
    this.#forgets = profile.forgets;
    this.#lasting = !random.chance(0.15) && !this.#forgets;
    this.#loadMs = options.minutes === undefined ? profile.loadMs : options.minutes * 60_000;
    this.#keys = keysOf(profile.keys, profile.keyBytes);
    this.#evicts = profile.eviction !== 'reject';
    this.#activity = new Activity([
      ...new Set([asked.load, ...this.suffixes].flatMap((name) => MUST_RISE[name] ?? [])),
    ]);
    const recovery = new RecoveryWatch(this.#keys, this.#forgets, broken);
    const epochs = new EpochWatch(broken);
    const { nodes, replicationFactor, spares, valueBytesMax, segmentBytes, partitions, compression } = profile;
    const { memoryBytesMax, entriesMax, eviction, serialOperationsMax } = profile;
    const names = Array.from({ length: nodes + spares }, (_, index) => `n${index + 1}`);
    const drops = random.fork('drops');
    const { collections } = profile;
    const { hasProcesses } = formatLimits;
    const older = new OlderNodes(world, names, nodes, { ...this.#formats, ...formatLimits }, broken);
    this.#pages = collections && new PageCheck(broken);
    this.#cluster = new SimCluster(world, {
      nodes: nodes + spares,
      initialMembers: nodes,
      replicationFactor,
      durability: this.#lasting ? 'sync' : 'interval',
      segmentBytes,
      valueBytesMax,
      partitions,
      compression,
      memoryBytesMax,
      entriesMax,
      eviction,
      serialOperationsMax,
      // Checkpoints all the time, in a few rounds or in many, or only when a key rests.
      replayFuelMax: random.fork('journals').pick([2000, 10_000, 60_000, REPLAY_FUEL_MAX]),
      redis: profile.redisClients > 0 || collections?.hasRedis === true,
      sentinel: profile.sentinel,
      awaits: collections !== undefined,
      watchLimits: profile.watch?.limits,
      purgePace: profile.purgePace,
      keysOf: this.#keyFiles.keysOf,
      features: older.features,
      formats: older.formats,
      dropMs: hasProcesses ? () => drops.pick([0, 100, 600]) : undefined,
      partOf: hasProcesses ? (name) => partOf(names.indexOf(name), profile) : undefined,
      onEnd: (name, node) => {
        bitRot.onEnd(name);
        recovery.onEnd(name, node);
        if (node.store !== undefined) this.#pages?.checkWhole(name, node.store, 'as it ends');
        this.load.custody.onEnd(name);
        this.#activity.onEnd(this.#cluster, name);
      },
      isRetired: (name) => this.#mover?.isRetired(name) === true,
      onStarting: (name) => this.#mover?.onStarting(name),
      onRecovered: (name, node) => {
        recovery.onStart(name, node);
        if (node.store !== undefined) this.#pages?.checkExact(name, node.store, 'after a restart');
        this.#serialWatch?.onStart(name, node);
      },
      isExpectedEnd: (error, name) => FaultPlan.isExpectedEnd(error) || bitRot.hasFlippedMemory(name),
      isExpectedRefusal: FaultPlan.isExpectedRefusal,
      onLine: (name, line): void => {
        const { level, event, fields } = line;
        older.onLine(name, line);
        if (event === 'collections-torn') broken.add(`${name} has read roots from its log that lack pages`);
        if (event === 'epoch') epochs.onEpoch(this.#cluster, name);
        if (event === 'epoch') this.#serialWatch?.onEpoch();
        if (event === 'epoch' || event === 'cluster-ready') this.#owed.onEpoch(name);
        if (event === 'cluster-ready') {
          this.#serialWatch?.listen(name, this.#cluster.node(name));
          this.#late.listen(name, this.#cluster.node(name));
          epochs.listen(name, this.#cluster.node(name));
          this.#purges.listen(name, this.#cluster.node(name));
          this.#owed.listen(this.#cluster.node(name));
          if (this.#evicts) noteEvictions(this.#cluster.node(name), () => this.load.redis);
          noteLogPages(this.#cluster.node(name));
          watchStore(name, this.#cluster.node(name), broken);
        }
        if (!journal.on || (level === 'debug' && options.trace !== 'all')) return;
        journal.note(undefined, () => `${name} logs ${level} ${event} ${JSON.stringify(fields)}`);
      },
    });
    this.#serialWatch = new SerialWatch(world, this.#cluster, broken, options.trace === 'all' ? journal : undefined);
    this.#late = new LateEpochs(world, this.#cluster);
    this.#owed = new OwedWatch(world, this.#cluster, broken);
    this.#purges = new PurgeWatch(world, this.#cluster, broken);
    this.#cluster.start();
    this.#cluster.awaitReady();
    const { syncMsMax, faultMs, faults } = profile;
    for (const name of names) world.disk(name).behaviour.syncMsMax = syncMsMax;
    const hardware = random.fork('hardware');
    world.equip(names, () => ({
      slowness: hardware.pick([0, 0, 1, 4]),
      linkBytesPerMs: hardware.pick([30_000, 125_000, 1_250_000]),
      diskBytesPerMs: hardware.pick([50_000, 500_000]),
    }));
    const bitRot = new BitRot(world, this.#cluster, journal);
    this.#bitRot = bitRot;
    const powerLoss = this.#lasting || this.#forgets;
    const hasMoves = profile.membership !== 'fixed';
    const mayHaveOneClock = nodes === 1 || profile.membersMin === 1;
    const faultOptions = { powerLoss, hasMoves, mayHaveOneClock, intervalMs: faultMs, kinds: faults, bitRot, older };
    this.faults = new FaultPlan(world, this.#cluster, faultOptions, journal);
    if (hasMoves) {
      const onWiped = (name: string): void => {
        recovery.forget(name);
        older.upgrade(name);
        bitRot.forget(name);
        this.#serialWatch?.forget(name);
      };
      this.#mover = new Mover(world, this.#cluster, journal, {
        replicationFactors: profile.replicationFactors,
        slowRates: profile.slowRates,
        intervalMs: profile.moveMs,
        servers: hasProcesses ? nodes : undefined,
        shrinksTo: profile.membership === 'shrinking' ? profile.membersMin : undefined,
        mayKill: (name) => !bitRot.hasDamagedFile(name),
        onWiped,
      });
    }
    const clients =
      profile.bareClients +
      profile.realClients +
      profile.serialClients +
      profile.redisClients +
      (collections?.clients ?? 0);
    const workloadOptions = {
      ...profile,
      keys: this.#keys,
      // One action makes about 1.4 operations, because of batches and bursts.
      intervalMs: (clients * profile.loadMs * 1.4 * busyShare(profile.silenceMs)) / profile.operations,
      keyBytesMax: KEY_BYTES_MAX,
      evicts: this.#evicts,
      movesClocks: this.faults.movesClocks,
      forgets: this.#forgets,
      lateMsMax: this.faults.delaysAnswers ? undefined : LATE_MS_MAX,
    };
    this.load = new Workload(world, this.#cluster, epochs, workloadOptions, broken, journal);
    this.load.serialWatch = this.#serialWatch;
    const { counters, counterMs, keyBytes } = profile;
    const counterOptions = {
      counters,
      nameBytes: keyBytes,
      intervalMs: counterMs,
      forgets: this.#forgets,
      watch: this.#serialWatch,
    };
    this.#counters = new CounterLoad(world, this.#cluster, counterOptions, broken, journal);
    this.#watermarks = new WatermarkWatch(world, this.#cluster, this.#keys, this.load.history, broken);
    this.#followers = Array.from({ length: profile.sentinel === true ? 6 : 0 }, (_, index) => {
      return new SentinelFollower(this.#cluster, `follower-${index}`, (text) => broken.add(text));
    });
    this.#watchers = Array.from({ length: profile.watch?.programs ?? 0 }, (_, index) => {
      return new WatchActor(this.load.context, `watcher-${index}`, this.#counters);
    });
  }

  activity(): Record<string, number> {
    const { made = 0, decided = 0 } = this.#serialWatch?.openings ?? {};
    return {
      ...this.#activity.total(this.#cluster),
      ...this.load.redis.activity,
      ...this.load.collections?.activity,
      members_lost: Math.max(0, this.#initialMembers - this.#cluster.members.length),
      upgraded_amid_load: Number(this.#isUpgradedAmidLoad),
      deep_trees: Number((this.#pages?.depth ?? 0) >= 3),
      backups: this.load.backups,
      sentinel_switches: this.#followers.reduce((sum, { switches }) => sum + switches, 0),
      serial_keys_purged: this.#purges.serialKeys,
      serial_openings_decided: decided,
      serial_openings_repeated: made - decided,
    };
  }

  async execute(): Promise<void> {
    const world = this.#world;
    // A Redis command goes through a longer promise chain than `play` waits for by default.
    if (this.load.context.options.redisClients > 0 || this.load.collections !== undefined) world.chains++;
    const endMs = world.nowMs + this.#loadMs;
    this.load.run(endMs + CALM_MS);
    this.#counters.run(endMs + CALM_MS);
    for (const watcher of this.#watchers) watcher.run(endMs + CALM_MS);
    this.faults.run(endMs);
    if (this.#epochMs !== 0) proposeSettings(this.#cluster, this.#journal, this.#epochMs, endMs);
    if (this.load.collections !== undefined) handOverAtRandom(this.#cluster, this.#journal, endMs);
    this.#mover?.run(endMs);
    // A rotation resets the links to nodes of older formats.
    if (this.faults.kinds.includes('reset')) this.#keyFiles.rotate(this.#cluster, this.#loadMs / 2);
    if (this.#mover !== undefined) this.#late.run(endMs);
    if (this.#mover !== undefined || this.#epochMs !== 0) this.load.custody.run(endMs + CALM_MS);
    this.#watermarks.run(endMs + CALM_MS);
    for (let check = 1; check <= CURSOR_CHECKS; check++) {
      await world.play(endMs - (this.#loadMs * (CURSOR_CHECKS - check)) / CURSOR_CHECKS);
      this.#checkCursors();
    }
    this.#isUpgradedAmidLoad = this.#formats.upgrades && this.#format === FORMAT_HIGHEST;
    this.faults.heal();
    // Below format 4 a proposer cannot tell the others to wait, so a slow thread is a fault, and heals with the rest.
    this.#cluster.hasSlowThreads = this.#formats.upgrades || this.#format > FORMAT_WHOLE_REDIS;
    await world.play(world.nowMs + CALM_MS);
    const moreMax = world.network.zones === undefined ? CALM_MORE_MAX : CALM_MORE_IN_ZONES_MAX;
    // A load begins nothing in its silences.
    const moreMs = CALM_MS + this.load.context.options.silenceMs;
    for (let more = 0; more < moreMax && !this.load.hasShown(DONE_MIN, UNKNOWN_SHARE_MAX / 2); more++) {
      this.load.run(world.nowMs + moreMs);
      await world.play(world.nowMs + moreMs);
    }
    await world.play(world.nowMs + SETTLE_MS);
    // Events that were scheduled before the end may have occurred since, such as a restart or a clock change.
    this.faults.heal();
    this.#endMoves(() => this.#mover?.isPaused === true);
    this.#cluster.awaitReady();
    await world.play(world.nowMs + SETTLE_MS / 2);
    this.#endMoves(() => this.#mover?.isAtRest === false);
    if (this.#mover?.isAtRest === false) {
      this.#broken.add(`owners still change, or a node is not admitted, ${MOVED_MS / 1000} s after everything healed`);
    }
    this.#cluster.awaitReady();
    await this.#judgeFormat();
    await this.#judgeSentinels();
    await this.#judgeWatchers();
    await this.#judgeBitRot();
    await this.#judgeRedis();
    await this.load.collections?.judgeIncidents();
    await this.load.collections?.readAll();
    this.#judge();
    await this.#judgeCollections();
  }

  get #format(): number {
    const { topology } = this.#cluster;
    return topology === undefined ? 0 : formatOf(topology);
  }

  /**
   * The scrub must find every flipped bit. That may end a node, so it comes before the final reads. It comes after the
   * checks with a time limit, because its wait would extend theirs.
   */
  async #judgeBitRot(): Promise<void> {
    const world = this.#world;
    if (!this.#bitRot.isHealed) {
      for (let waitedMs = 0; waitedMs < CATCH_UP_MS && !this.#areStreamsIdle(); waitedMs += STEP_MS) {
        await world.play(world.nowMs + STEP_MS);
      }
      if (!this.#areStreamsIdle()) this.#broken.add(STREAMS_NOT_IDLE);
    }
    for (let waitedMs = 0; waitedMs < ROT_HEALED_MS && !this.#bitRot.isHealed; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    if (!this.#bitRot.isHealed)
      this.#broken.add(`a flipped bit is still there ${ROT_HEALED_MS / 1000} s after everything healed`);
    this.#cluster.awaitReady();
  }

  #areStreamsIdle(): boolean {
    const cluster = this.#cluster;
    return cluster.members.every(
      (name) => cluster.node(name).replication?.streams.every((stream) => stream?.idle !== false) === true,
    );
  }

  /** Once all nodes are upgraded the format is the highest, unless `cluster.format` holds it. */
  async #judgeFormat(): Promise<void> {
    const world = this.#world;
    const expected = this.#formats.upgrades ? FORMAT_HIGHEST : this.#formats.first;
    for (let waitedMs = 0; waitedMs < SETTLE_MS && this.#format < expected; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    if (this.#format !== expected) this.#broken.add(`the cluster ends in format ${this.#format}, not ${expected}`);
    this.#cluster.awaitReady();
  }

  /** Nodes at rest hold exactly the pages of their roots. The collections are the same after a restart of all nodes. */
  async #judgeCollections(): Promise<void> {
    const { collections } = this.load;
    if (collections === undefined) return;
    const world = this.#world;
    const cluster = this.#cluster;
    const running = (): string[] => cluster.names.filter((name) => world.isRunning(name));
    const isSettling = (): boolean =>
      running().some((name) => cluster.node(name).store?.pages.hasPinnedOrUnfreedPages === true);
    for (let waitedMs = 0; waitedMs < PAGES_FREED_MS && isSettling(); waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    const names = running();
    for (const name of names) {
      const { store } = cluster.node(name);
      if (store !== undefined) this.#pages?.checkExact(name, store, 'at the end');
      cluster.crash(name, { powerLoss: this.#lasting });
    }
    cluster.start(names);
    cluster.awaitReady();
    await collections.readAll();
    collections.check(this.faults.clockErrors(world.nowMs));
    this.reportFatal();
  }

  /** Once the cluster is quiet, all sentinels name the node that a client has got from their messages. */
  async #judgeSentinels(): Promise<void> {
    if (this.#followers.length === 0) return;
    const cluster = this.#cluster;
    const world = this.#world;
    const doomed = cluster.members.find((name) => this.#bitRot.hasFlippedMemory(name));
    await world.play(world.nowMs + SETTLE_MS);
    if (doomed !== undefined && !this.#bitRot.hasFlippedMemory(doomed)) {
      // The scrub has ended a node meanwhile. That is a new fault, after which the sentinels have the same time.
      cluster.awaitReady();
      await world.play(world.nowMs + SETTLE_MS);
    }
    // A node that plays an older release may lack the feature.
    if (cluster.members.some((name) => cluster.isOlder(name))) return;
    for (const follower of this.#followers) follower.checkAgreement(cluster.members, 'at the end');
  }

  /** Once the cluster is quiet, each watcher's copy must equal what the replicas hold. */
  async #judgeWatchers(): Promise<void> {
    const world = this.#world;
    const differences = (): string[] => this.#watchers.flatMap((watcher) => watcher.differences());
    for (let waitedMs = 0; waitedMs < WATCHED_MS && differences().length > 0; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    for (const difference of differences()) this.#broken.add(difference);
    for (const watcher of this.#watchers) watcher.stop();
  }

  /** Reads every key of the Redis clients once more, and checks their histories. */
  async #judgeRedis(): Promise<void> {
    const { redis, context } = this.load;
    if (redis.keys.length === 0) return;
    await readRedisKeys(context);
    redis.check(this.faults.clockErrors(this.#world.nowMs), this.#broken);
  }

  /** Reports the nodes that ended unexpectedly. */
  reportFatal(): void {
    for (const text of this.#cluster.fatalTexts()) this.#broken.add(text);
  }

  /** Keeps advancing the pending reconfiguration while `shouldContinue` is true. */
  #endMoves(shouldContinue: () => boolean): void {
    const world = this.#world;
    for (let waitedMs = 0; waitedMs < MOVED_MS && shouldContinue(); waitedMs += STEP_MS) {
      this.#mover?.finish();
      world.run(world.nowMs + STEP_MS);
    }
  }

  #checkCursors(): void {
    // A peer may lose what it has acknowledged.
    if (!this.#forgets) checkCursors(this.#cluster, this.#owed, this.#evicts, this.#broken);
  }

  #converge(isEqual: () => boolean): void {
    const world = this.#world;
    for (let waitedMs = 0; waitedMs < CONVERGE_MS && !isEqual(); waitedMs += STEP_MS) world.run(world.nowMs + STEP_MS);
  }

  #judge(): void {
    const world = this.#world;
    const cluster = this.#cluster;
    const broken = this.#broken;
    const { history } = this.load;
    for (const what of this.load.unanswered()) broken.add(`never answered: ${what}`);
    this.reportFatal();
    if (!world.runUntil(() => this.#areStreamsIdle(), world.nowMs + CATCH_UP_MS)) broken.add(STREAMS_NOT_IDLE);
    this.#checkCursors();
    // Streams and anti-entropy must repair everything, without any read by a client.
    this.#converge(() => isConverged(cluster, this.#keys) && this.#counters.isConverged);
    checkConverged(cluster, this.#keys, broken);
    this.#counters.judge(this.#mover?.hasRemovedDead !== true);
    this.#watermarks.checkRisen();
    for (const use of this.#keyFiles.usesOfRemovedKeys(cluster)) broken.add(use);
    const expiring = this.faults.movesClocks ? history.writes.filter(({ ttlMs }) => ttlMs > 0) : [];
    const final = readAll(cluster, this.#keys, new Set(expiring.map(({ key }) => key)), broken);
    readSerial(cluster, this.load.serial, broken);
    world.run(world.nowMs + 500);
    // The final reads may have made a key serial or decided a value. Anti-entropy spreads that.
    const decided = [...this.load.serial.keys, ...this.load.redis.sharedKeys, ...(this.load.collections?.keys ?? [])];
    this.#converge(() => serialIsConverged(cluster, decided));
    checkSerialStates(cluster, decided, broken);
    checkConverged(cluster, this.#keys, broken);
    const evicts = this.#evicts;
    const clocks = this.faults.clockErrors(world.nowMs);
    const serialKeys = new Set(this.load.serial.keys);
    const isSerial = (key: string): boolean => serialKeys.has(key) || isRedisKey(key);
    checkLogs(cluster, history, isSerial, evicts, broken);
    checkStamps(history, final, evicts, broken);
    checkSerial(this.load.serial, cluster, clocks, broken);
    if (this.#forgets) return;
    checkRegular(history, { soonMs: clocks.soonMs, evicts }, broken);
    checkExpiry(history, clocks, broken);
    checkScans(history, isSerial, evicts, broken);
    const lasting = this.#lasting && this.#mover?.hasRemovedDead !== true;
    checkHistory(history, final, lasting, evicts, broken);
  }
}

/** Assigns the spare nodes to the servers of the initial members, round robin. */
function partOf(index: number, { nodes, spares }: Setup): ServerPart {
  const server = index % nodes;
  const processes = Math.ceil((nodes + spares - server) / nodes);
  return { sibling: testUuid(server), process: Math.floor(index / nodes) + 1, processes };
}

function formatLimitsOf({ faults, formatMin = FORMAT_FIRST, membership }: Setup): FormatLimits {
  // An upgrade restarts nodes, which a load with a closed list of faults has not asked for.
  const isMixed = faults?.always.includes('mixed-versions') === true || (faults?.others === false ? false : undefined);
  return { formatMin, isMixed, hasProcesses: membership === 'processes' };
}

/** Keys padded to `bytes`. One key has the maximum length, and one is not ASCII. */
function keysOf(count: number, bytes: number): string[] {
  return Array.from({ length: count }, (_, index) => {
    if (index === 7) return 'k'.repeat(KEY_BYTES_MAX);
    return index === 5 ? 'schlüssel-☃-5' : `key-${index}`.padEnd(bytes, '.');
  });
}
