import { FORMAT_HIGHEST } from '../../../../src/model/cluster-format.js';
import { isEventKey } from '../actors/client/recipes.js';
import { isTenantKey } from '../actors/client/tenants.js';
import { readRedisKeys } from '../actors/redis-actor.js';
import { isFillerKey } from '../actors/tenancy.js';
import { checkExpiry } from '../checks/check-expiry.js';
import { checkHistory, checkStamps } from '../checks/check-history.js';
import { checkNameTrees } from '../checks/check-name-trees.js';
import { checkOnce } from '../checks/check-once.js';
import { checkRegular } from '../checks/check-regular.js';
import { checkScans } from '../checks/check-scans.js';
import { checkSerialStates, serialIsConverged } from '../checks/check-serial-states.js';
import { hasPins } from '../checks/check-spaces.js';
import { checkConverged, checkLogs, isConverged } from '../checks/check-state.js';
import { readAll, readSerial } from '../checks/final-read.js';
import { isRedisKey } from '../checks/redis-history.js';
import { checkSerial } from '../checks/serial-history.js';
import { SETTLE_MS, STEP_MS } from './play-load.js';
import type { Stage } from './stage.js';

/** Time for the streams to deliver what peers have missed. */
const CATCH_UP_MS = 20_000;
const STREAMS_NOT_IDLE = `the streams are not idle ${CATCH_UP_MS / 1000} s after everything healed`;
/** Time for all replicas to become equal; checked every `STEP_MS`. */
const CONVERGE_MS = 30_000;
/** Time for the watchers to receive all changes. */
const WATCHED_MS = 90_000;
/** Time for the scrub to verify all records. */
const ROT_HEALED_MS = 60_000;
/** Time for pages whose root never came, or whose reader has gone, to be freed. */
const PAGES_FREED_MS = 40_000;

/** Checks what the clients of a run have seen, and what its nodes hold, once all faults are healed. */
export class Judge {
  readonly #stage: Stage;

  constructor(stage: Stage) {
    this.#stage = stage;
  }

  async judgeAll(): Promise<void> {
    await this.#judgeFormat();
    await this.#judgeSentinels();
    await this.#judgeWatchers();
    await this.#judgeBitRot();
    await this.#judgeRedis();
    await this.#stage.load.collections?.judgeIncidents();
    await this.#stage.load.collections?.readAll();
    await this.#judge();
    await this.#judgeCollections();
    await this.#judgeApplications();
  }

  /**
   * The scrub must find every flipped bit. That may end a node, so it comes before the final reads. It comes after the
   * checks with a time limit, because its wait would extend theirs.
   */
  async #judgeBitRot(): Promise<void> {
    const { world } = this.#stage;
    if (!this.#stage.bitRot.isHealed) {
      for (let waitedMs = 0; waitedMs < CATCH_UP_MS && !this.#areStreamsIdle(); waitedMs += STEP_MS) {
        await world.play(world.nowMs + STEP_MS);
      }
      if (!this.#areStreamsIdle()) this.#stage.broken.add(STREAMS_NOT_IDLE);
    }
    for (let waitedMs = 0; waitedMs < ROT_HEALED_MS && !this.#stage.bitRot.isHealed; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    if (!this.#stage.bitRot.isHealed)
      this.#stage.broken.add(`a flipped bit is still there ${ROT_HEALED_MS / 1000} s after everything healed`);
    this.#stage.cluster.awaitReady();
  }

  #areStreamsIdle(): boolean {
    const { cluster } = this.#stage;
    return cluster.members.every(
      (name) => cluster.node(name).replication?.streams.every((stream) => stream?.idle !== false) === true,
    );
  }

  /** Once all nodes are upgraded the format is the highest, unless `cluster.format` holds it. */
  async #judgeFormat(): Promise<void> {
    const { world } = this.#stage;
    const expected = this.#stage.formats.upgrades ? FORMAT_HIGHEST : this.#stage.formats.first;
    for (let waitedMs = 0; waitedMs < SETTLE_MS && this.#stage.format < expected; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    if (this.#stage.format !== expected)
      this.#stage.broken.add(`the cluster ends in format ${this.#stage.format}, not ${expected}`);
    this.#stage.cluster.awaitReady();
  }

  /** Nodes at rest hold exactly the pages of their roots. The collections are the same after a restart of all nodes. */
  async #judgeCollections(): Promise<void> {
    const { collections } = this.#stage.load;
    if (collections === undefined) return;
    const { world } = this.#stage;
    const { cluster } = this.#stage;
    const running = (): string[] => cluster.names.filter((name) => world.isRunning(name));
    const isSettling = (): boolean =>
      hasPins(cluster) || running().some((name) => cluster.node(name).store?.pages.hasPinnedOrUnfreedPages === true);
    for (let waitedMs = 0; waitedMs < PAGES_FREED_MS && isSettling(); waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    const names = running();
    for (const name of names) {
      const { store } = cluster.node(name);
      if (store !== undefined) this.#stage.pages?.checkExact(name, store, 'at the end');
      cluster.crash(name, { powerLoss: this.#stage.lasting });
    }
    cluster.start(names);
    cluster.awaitReady();
    await collections.readAll();
    collections.check(this.#stage.faults.clockErrors(world.nowMs));
    this.#stage.reportFatal();
  }

  async #judgeApplications(): Promise<void> {
    const { applications, broken } = this.#stage;
    if (applications === undefined || broken.count !== 0) return;
    await applications.judge();
    this.#stage.reportFatal();
  }

  /** Once the cluster is quiet, all sentinels name the node that a client has got from their messages. */
  async #judgeSentinels(): Promise<void> {
    if (this.#stage.followers.length === 0) return;
    const { cluster } = this.#stage;
    const { world } = this.#stage;
    const doomed = cluster.members.find((name) => this.#stage.bitRot.hasFlippedMemory(name));
    await world.play(world.nowMs + SETTLE_MS);
    if (doomed !== undefined && !this.#stage.bitRot.hasFlippedMemory(doomed)) {
      // The scrub has ended a node meanwhile. That is a new fault, after which the sentinels have the same time.
      cluster.awaitReady();
      await world.play(world.nowMs + SETTLE_MS);
    }
    for (const follower of this.#stage.followers) follower.checkAgreement(cluster.members, 'at the end');
  }

  /** Once the cluster is quiet, each watcher's copy must equal what the replicas hold. */
  async #judgeWatchers(): Promise<void> {
    const { world } = this.#stage;
    const differences = (): string[] => this.#stage.watchers.flatMap((watcher) => watcher.differences());
    for (let waitedMs = 0; waitedMs < WATCHED_MS && differences().length > 0; waitedMs += STEP_MS) {
      await world.play(world.nowMs + STEP_MS);
    }
    for (const difference of differences()) this.#stage.broken.add(difference);
    for (const watcher of this.#stage.watchers) watcher.stop();
  }

  /** Reads every key of the Redis clients once more, and checks their histories. */
  async #judgeRedis(): Promise<void> {
    const { redis, context } = this.#stage.load;
    if (redis.keys.length === 0) return;
    await readRedisKeys(context);
    redis.check(this.#stage.faults.clockErrors(this.#stage.world.nowMs), this.#stage.broken);
  }

  #converge(isEqual: () => boolean): void {
    const { world } = this.#stage;
    for (let waitedMs = 0; waitedMs < CONVERGE_MS && !isEqual(); waitedMs += STEP_MS) world.run(world.nowMs + STEP_MS);
  }

  async #judge(): Promise<void> {
    const { world } = this.#stage;
    const { cluster } = this.#stage;
    const { broken } = this.#stage;
    const { history } = this.#stage.load;
    for (const what of this.#stage.load.unanswered()) broken.add(`never answered: ${what}`);
    this.#stage.reportFatal();
    if (!world.runUntil(() => this.#areStreamsIdle(), world.nowMs + CATCH_UP_MS)) broken.add(STREAMS_NOT_IDLE);
    this.#stage.checkCursors();
    // Streams and anti-entropy must repair everything, without any read by a client.
    this.#converge(() => isConverged(cluster, this.#stage.keys) && this.#stage.counters.isConverged);
    checkConverged(cluster, this.#stage.keys, broken);
    this.#stage.counters.judge(this.#stage.mover?.hasRemovedDead !== true);
    this.#stage.watermarks.checkRisen();
    for (const use of this.#stage.keyFiles.usesOfRemovedKeys(cluster)) broken.add(use);
    const expiring = this.#stage.faults.movesClocks ? history.writes.filter(({ ttlMs }) => ttlMs > 0) : [];
    const final = readAll(cluster, this.#stage.keys, new Set(expiring.map(({ key }) => key)), broken);
    readSerial(cluster, this.#stage.load.serial, broken);
    await this.#stage.load.ranges?.readAll();
    checkNameTrees(cluster, [...this.#stage.keys, ...this.#stage.load.serial.keys], broken);
    world.run(world.nowMs + 500);
    // The final reads may have made a key serial or decided a value. Anti-entropy spreads that.
    const decided = [
      ...this.#stage.load.serial.keys,
      ...this.#stage.load.redis.sharedKeys,
      ...(this.#stage.load.collections?.keys ?? []),
    ];
    this.#converge(() => serialIsConverged(cluster, decided));
    checkSerialStates(cluster, decided, broken);
    checkConverged(cluster, this.#stage.keys, broken);
    const { evicts } = this.#stage;
    const clocks = this.#stage.faults.clockErrors(world.nowMs);
    const serialKeys = new Set(this.#stage.load.serial.keys);
    const isSerial = (key: string): boolean =>
      serialKeys.has(key) || isRedisKey(key) || isTenantKey(key) || isEventKey(key) || isFillerKey(key);
    checkLogs(cluster, history, isSerial, evicts, broken);
    checkStamps(history, final, evicts, broken);
    checkSerial(this.#stage.load.serial, cluster, clocks, broken);
    if (this.#stage.forgets) return;
    checkRegular(history, { soonMs: clocks.soonMs, evicts }, broken);
    checkOnce(history, evicts, broken);
    checkExpiry(history, clocks, broken);
    checkScans(history, isSerial, evicts, broken);
    const lasting = this.#stage.lasting && this.#stage.mover?.hasRemovedDead !== true;
    checkHistory(history, final, lasting, evicts, broken);
  }
}
