import type { Client, KeyWatch, MemDbError, WatchEvent } from '@memdb/client';
import { ABSENT, contentOf, orderOf, stampText, valueText } from '../checks/history.js';
import { differenceOf, isOnMajority, missedKeys, type ReceivedVersion } from '../checks/watched-keys.js';
import { WatchedLogs } from '../checks/watched-logs.js';
import type { Begun, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import { libraryClient } from './connections.js';
import type { CounterLoad } from './counter-load.js';

/** The mean lifetime of a watching program, and the possible pauses before the next one starts. */
const LIFE_MS = 2500;
const AWAY_MS = [0, 0, 50, 1000, 6000];
/** How long a slow program takes for an event. */
const SLOW_MS = [5, 100, 3000];
/** Share of the events whose token is checked for missed keys. */
const CHECKED_SHARE = 0.1;

/**
 * A program that builds a copy of the keys or counters with a prefix from events alone. It saves each event's token
 * with the copy, ends at random times, and resumes from the token. The checks:
 *
 * - Each event counts as a quorum read that began when the program asked for it.
 * - The stamps of a key never fall.
 * - Each key that was not named between `gap` and `synced` counts as a quorum read that found nothing.
 * - No token passes a change that the program has not received, or a record that it could not receive.
 * - Once the cluster is quiet, the copy equals the replicas' data.
 */
export class WatchActor {
  readonly #context: WorkloadContext;
  readonly #name: string;
  readonly #random: SimRandom;
  readonly #prefix: string;
  /** Undefined if the program watches keys. */
  readonly #counters: CounterLoad | undefined;
  readonly #slowShare: number;
  readonly #db: Client;
  readonly #logs: WatchedLogs;
  readonly #copy: Map<string, ReceivedVersion> = new Map();
  #token: string | undefined;
  /** Between `gap` and `synced`: the keys named so far. */
  #listing: { readonly begun: Begun; readonly named: Set<string> } | undefined;
  #watch: KeyWatch | undefined;
  /** When the program asked for the reply whose events arrive now. */
  #begun: Begun = { moment: 0, ms: 0 };
  #untilMs = 0;
  #isStopped = false;

  constructor(context: WorkloadContext, name: string, counters: CounterLoad) {
    const { world, cluster } = context;
    const random = world.random.fork(name);
    this.#context = context;
    this.#name = name;
    this.#random = random;
    this.#counters = random.chance(0.15) ? counters : undefined;
    const { prefix, key } = context.options.tenancy;
    this.#prefix =
      prefix + random.pick(this.#counters === undefined ? ['', '', '', 'key-', 'key-1', 's'] : ['', 'counter-']);
    this.#slowShare = random.pick([0, 0, 0.002, 0.02]);
    this.#logs = new WatchedLogs(cluster, this.#prefix);
    this.#db = libraryClient(cluster, world.createPorts(name, true), { key, connectTimeoutMs: 600_000 });
  }

  /** Programs end and are slow until the virtual time `untilMs`. The last one runs until `stop`. */
  run(untilMs: number): void {
    const { world } = this.#context;
    this.#untilMs = untilMs;
    world.chains++;
    world.at(world.nowMs + this.#random.pick(AWAY_MS) / 2, () => this.#begin());
  }

  stop(): void {
    this.#isStopped = true;
    this.#context.world.chains--;
    void this.#watch?.return();
  }

  /** Describes how the copy differs from what the replicas hold. */
  differences(): string[] {
    const { cluster } = this.#context;
    if (this.#token === undefined || this.#listing !== undefined) return [`${this.#name} has not been told synced`];
    const differs = (key: string): string | undefined => {
      const received = this.#copy.get(key);
      if (this.#counters === undefined) return differenceOf(cluster, key, received);
      const [watchedValue, held] = [received?.value, this.#counters.valueOf(key)];
      return watchedValue === held || (received === undefined && held === '0')
        ? undefined
        : `it is ${held}, and it has heard ${watchedValue}`;
    };
    return this.#keys.flatMap((key) => {
      const difference = differs(key);
      return difference === undefined
        ? []
        : [`${this.#name} is behind on ${key.slice(0, 40)} in the end: ${difference}`];
    });
  }

  get #keys(): string[] {
    const { options, workload } = this.#context;
    const all = this.#counters?.names ?? [...options.keys, ...workload.serial.keys];
    return all.filter((key) => key.startsWith(this.#prefix));
  }

  #begin(): void {
    const { world, journal } = this.#context;
    if (this.#isStopped) return;
    journal.note(undefined, () => `${this.#name} watches "${this.#prefix}" from ${this.#token}`);
    const watch = this.#db.watch({ prefix: this.#prefix, from: this.#token, counters: this.#counters !== undefined });
    this.#watch = watch;
    this.#requestNext(watch, true);
    const endMs = world.nowMs + this.#random.exponential(LIFE_MS);
    if (endMs < this.#untilMs) world.at(endMs, () => this.#end(watch));
  }

  #end(watch: KeyWatch): void {
    const { world } = this.#context;
    if (this.#watch !== watch) return;
    // It may save a newer token than that of its last event.
    if (this.#token !== undefined && this.#random.chance(0.5)) this.#token = watch.token;
    this.#checkToken();
    this.#watch = undefined;
    void watch.return();
    world.at(world.nowMs + this.#random.pick(AWAY_MS), () => this.#begin());
  }

  #requestNext(watch: KeyWatch, isNewToken = false): void {
    const { world, history, broken } = this.#context;
    const asked = { moment: history.moment(), ms: world.nowMs };
    const overtaken = isNewToken && this.#isJudged ? this.#logs.overtakenOf(watch.token) : [];
    watch.next().then(
      ({ done, value: event }) => {
        if (done || this.#watch !== watch) return;
        // The other events of a reply come at once.
        if (world.nowMs > asked.ms) {
          this.#begun = asked;
          this.#logs.onRequest(overtaken);
        }
        this.#onEvent(event);
        const isNew = event.token !== this.#token;
        this.#token = event.token;
        const faults = isNew && this.#isJudged ? this.#logs.faultsOf(event.token) : [];
        for (const fault of faults) broken.add(`the token of ${this.#name} ${fault}`);
        if (this.#random.chance(CHECKED_SHARE)) this.#checkToken();
        const isSlow = world.nowMs < this.#untilMs && this.#random.chance(this.#slowShare);
        if (isSlow) world.at(world.nowMs + this.#random.pick(SLOW_MS), () => this.#requestNext(watch, isNew));
        else this.#requestNext(watch, isNew);
      },
      (error: MemDbError) => {
        broken.add(`${this.#name}: ${error.stack}`);
        world.at(world.nowMs + 100, () => this.#requestNext(watch));
      },
    );
  }

  #onEvent(event: WatchEvent): void {
    const { workload, broken, journal, options } = this.#context;
    const { kind, key, value, stamp } = event;
    journal.note(key, () => `${this.#name} hears ${kind} ${stamp ? `${valueText(value)} @${stampText(stamp)}` : ''}`);
    if (kind === 'gap') this.#listing = { begun: this.#begun, named: new Set() };
    if (kind === 'gap') this.#logs.onGap();
    if (kind === 'synced') this.#onSynced();
    if (key === undefined) return;
    if (!key.startsWith(this.#prefix)) broken.add(`${this.#name} hears of a key without its prefix`, key);
    const before = this.#copy.get(key);
    this.#copy.set(key, { value, stamp, expiresAtMs: kind === 'put' ? (event.expiresAt?.getTime() ?? 0) : 0 });
    this.#listing?.named.add(key);
    if (this.#counters !== undefined) return;
    // A purged deletion is stamped with the purge watermark of whichever replica answers.
    const mayFall = options.forgets || (value === undefined && before?.value === undefined);
    if (before !== undefined && orderOf(stamp, before.stamp) < 0 && !mayFall) {
      broken.add(`${this.#name} hears @${stampText(stamp)} after @${stampText(before.stamp)}`, key);
    }
    if (options.keys.includes(key)) workload.answerRead(key, this.#begun, true, stamp, contentOf(value), false);
    else if (!options.forgets && !isOnMajority(this.#context.cluster, key, stamp, value !== undefined)) {
      broken.add(`${this.#name} hears @${stampText(stamp)}, which no majority of the owners holds`, key);
    }
  }

  #onSynced(): void {
    const { workload, broken, options } = this.#context;
    if (this.#listing === undefined) {
      broken.add(`${this.#name} hears synced without a gap`);
      return;
    }
    const { begun, named } = this.#listing;
    this.#listing = undefined;
    for (const key of this.#keys.filter((key) => !named.has(key))) {
      const received = this.#copy.get(key);
      if (received !== undefined) this.#copy.set(key, { ...received, value: undefined, expiresAtMs: 0 });
      if (this.#counters === undefined && options.keys.includes(key)) {
        workload.answerRead(key, begun, true, undefined, ABSENT, false);
      }
    }
  }

  /** Whether the tokens are checked against the logs. */
  get #isJudged(): boolean {
    return this.#counters === undefined && !this.#context.options.forgets;
  }

  #checkToken(): void {
    const { cluster, broken } = this.#context;
    const token = this.#token;
    if (token === undefined || !this.#isJudged) return;
    for (const key of missedKeys(cluster, { prefix: this.#prefix, token }, this.#keys, (key) => this.#copy.get(key))) {
      broken.add(`the token of ${this.#name} has passed a change that it was not told of`, key);
    }
  }
}
