import { BackupActor } from '../actors/backup-actor.js';
import { BareActor } from '../actors/bare-actor.js';
import { LEVEL } from '../actors/bare-client.js';
import { ClientActor } from '../actors/client-actor.js';
import { CollectionLoad, type CollectionMix } from '../actors/collections/collection-load.js';
import { RangeReader } from '../actors/range-reader.js';
import { RedisActor } from '../actors/redis-actor.js';
import { SerialActor } from '../actors/serial-actor.js';
import type { Tenancy } from '../actors/tenancy.js';
import type { BrokenPromises } from '../checks/broken-promise.js';
import { CustodyWatch } from '../checks/custody-watch.js';
import type { EpochWatch } from '../checks/epoch-watch.js';
import {
  type Content,
  contentText,
  History,
  orderOf,
  type SeenStamp,
  stampText,
  valueText,
  type WriteEvent,
  type WriteOutcome,
} from '../checks/history.js';
import type { Journal } from '../checks/journal.js';
import { PipelineOrder } from '../checks/pipeline-order.js';
import { RedisHistory } from '../checks/redis-history.js';
import { writtenBy } from '../checks/register-model.js';
import { replicasOf } from '../checks/replica-versions.js';
import { type SerialEvent, SerialHistory } from '../checks/serial-history.js';
import type { SerialWatch } from '../checks/serial-watch.js';
import { unlessEnded } from '../faults/flip-bits.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';

/** The clients of a run, and the mix of their requests. */
export interface ClientMix {
  /** Clients that speak the bare protocol. They choose their coordinator, and may misbehave. */
  readonly bareClients: number;
  /** Programs that use the client library. */
  readonly realClients: number;
  /** Clients of serial keys. */
  readonly serialClients: number;
  /** Clients of the Redis endpoint. */
  readonly redisClients: number;
  /** The database that they select; by default none, and so 0. */
  readonly redisDatabase?: number;
  /** They use mostly the same keys. */
  readonly sharesMostKeys?: boolean;
  /** Clients of collections; undefined: none. */
  readonly collections?: CollectionMix;
  /** Share of values with a time to live, among the writes of the serial clients. */
  readonly serialTtlShare: number;
  /** Serial keys in use at a time. */
  readonly serialKeys: number;
  /** Serial keys are often deleted and purged within moments, so a key may be plain again at any time. */
  readonly areShortLived: boolean;
  /** Operations on one serial key before a new key replaces it. The checker's work grows fast with this number. */
  readonly serialKeyOperations: number;
  /** Chance that a serial client resends an old operation along with a new one. */
  readonly serialStrayShare: number;
  /** Length of the silence between two bursts of requests; 0: the load is continuous. */
  readonly silenceMs: number;
  readonly valueBytesMax: number;
  /** Share of values of any size up to the limit; the others are short. */
  readonly largeShare: number;
  /** Share of batches among the operations of the client library. */
  readonly batchShare: number;
  /** Share of values that expire, among those that the client library sets. */
  readonly ttlShare: number;
  /** Share of deletions among the writes to one key. */
  readonly deleteShare: number;
  /** Share of scans among the operations of the client library. */
  readonly scanShare: number;
  /** The chance that an action of the reader of ranges begins one; 0: there is no such reader; undefined: it is drawn. */
  readonly rangeShare?: number;
  /** Mean time between two backups; 0: none are taken. */
  readonly backupMs: number;
}

export interface WorkloadOptions extends ClientMix {
  readonly keys: readonly string[];
  /** Where the clients of plain keys, serial keys and counters work. */
  readonly tenancy: Tenancy;
  /** The access key for collections and locks, whose names begin with `redis:` in every run. */
  readonly commandsKey: Tenancy['key'];
  /** Mean time between two requests of one client, outside of silences. */
  readonly intervalMs: number;
  readonly keyBytesMax: number;
  /** Values may be evicted at any time. */
  readonly evicts: boolean;
  /** Wall clocks jump or drift. */
  readonly movesClocks: boolean;
  /** Power cuts may lose acknowledged writes. */
  readonly forgets: boolean;
  /** Allowed delay of a node's answer after its deadline; undefined if a fault excuses any delay. */
  readonly lateMsMax: number | undefined;
}

/** What all clients of one run share. */
export interface WorkloadContext {
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  readonly options: WorkloadOptions;
  readonly history: History;
  readonly broken: BrokenPromises;
  readonly journal: Journal;
  readonly workload: Workload;
}

/** The start of an operation: its moment in the history, and its virtual time. */
export interface Begun {
  readonly moment: number;
  readonly ms: number;
}

/** A simulated client. `act` is called at random times and sends requests. */
export interface Actor {
  act(): void;
  /** Describes the requests that should have been answered by now. */
  unanswered(): string[];
}

const BURST_MS = 500;

/** Share of the time in which clients send requests, given the length of the silences. */
export function busyShare(silenceMs: number): number {
  return BURST_MS / (BURST_MS + silenceMs);
}

/** Clients that read and write at random during faults. Their results are recorded for the checks. */
export class Workload {
  readonly history: History = new History();
  readonly serial: SerialHistory;
  readonly redis: RedisHistory;
  readonly collections: CollectionLoad | undefined;
  readonly ranges: RangeReader | undefined;
  /** Checks the answers that serial clients get. */
  serialWatch: SerialWatch | undefined;
  /** The keys that serial clients use now, the keys known to be serial, and the last value seen of each. */
  readonly #serialKeys: string[] = [];
  readonly #isSerial: Set<string> = new Set();
  readonly #serialValues: Map<string, string | undefined> = new Map();
  #serialNames = 0;
  /** Operations begun, and those of them that succeeded. */
  begun = 0;
  done = 0;
  /** Writes that failed with an unknown outcome so far. */
  unknown = 0;
  readonly context: WorkloadContext;
  readonly #actors: Actor[] = [];
  readonly custody: CustodyWatch;
  readonly #random: SimRandom;
  readonly #order: PipelineOrder = new PipelineOrder();
  readonly #backups: BackupActor | undefined;
  #untilMs = 0;

  constructor(
    world: SimWorld,
    cluster: SimCluster,
    epochs: EpochWatch,
    options: WorkloadOptions,
    broken: BrokenPromises,
    journal: Journal,
  ) {
    this.serial = new SerialHistory(world);
    this.redis = new RedisHistory(world);
    this.context = { world, cluster, options, history: this.history, broken, journal, workload: this };
    this.custody = new CustodyWatch(world, cluster, epochs, options, broken);
    this.#random = world.random.fork('workload');
    for (let index = 0; index < options.bareClients; index++) {
      this.#actors.push(new BareActor(this.context, `bare-${index}`, index % 2 === 0));
    }
    const token = { counter: 0 };
    for (let index = 0; index < options.realClients; index++) {
      // Some programs hand their session token on to each other.
      this.#actors.push(new ClientActor(this.context, `client-${index}`, index % 2 === 0 ? token : { counter: 0 }));
    }
    for (let index = 0; index < options.serialClients; index++) {
      this.#actors.push(new SerialActor(this.context, `serial-${index}`));
    }
    for (let index = 0; index < options.redisClients; index++) {
      this.#actors.push(new RedisActor(this.context, `redis-${index}`));
    }
    this.collections = options.collections && new CollectionLoad(this.context, options.collections);
    this.#actors.push(...(this.collections?.actors ?? []));
    this.ranges = options.rangeShare ? new RangeReader(this.context) : undefined;
    if (this.ranges !== undefined) this.#actors.push(this.ranges);
    if (options.backupMs > 0) this.#backups = new BackupActor(this.context, options.backupMs);
  }

  /** Number of backups taken. */
  get backups(): number {
    return this.#backups?.taken ?? 0;
  }

  /** Lets every client send requests until the virtual time `untilMs`. */
  run(untilMs: number): void {
    this.#untilMs = untilMs;
    for (const actor of this.#actors) this.#next(actor);
    this.#backups?.run(untilMs);
  }

  get hasEnded(): boolean {
    return this.context.world.nowMs > this.#untilMs;
  }

  /** Whether enough operations succeeded, and few enough had an unknown outcome, for the run to count. */
  hasShown(doneMin: number, unknownShareMax: number): boolean {
    return this.done >= doneMin && this.unknown <= this.begun * unknownShareMax;
  }

  unanswered(): string[] {
    return [...this.#actors, this.#backups].flatMap((actor) => actor?.unanswered() ?? []);
  }

  /** Half of all requests go to the first few keys. */
  pickKey(random: SimRandom): string {
    const { keys } = this.context.options;
    return random.chance(0.5) ? keys[random.below(Math.min(4, keys.length))] : random.pick(keys);
  }

  /** Picks one of a few keys. A key is replaced after `serialKeyOperations` operations. */
  serialKey(random: SimRandom): string {
    const at = random.below(this.context.options.serialKeys);
    const known = this.#serialKeys[at];
    if (known !== undefined && this.serial.count(known) < this.context.options.serialKeyOperations) return known;
    const key = `${this.context.options.tenancy.prefix}serial-${this.#serialNames++}`;
    this.#serialKeys[at] = key;
    return key;
  }

  /** Whether a serial write on the key was acknowledged, and no purge can have followed. */
  isSerial(key: string): boolean {
    return this.#isSerial.has(key) && !this.context.options.areShortLived;
  }

  /** A value that the key had not long ago; undefined: none was seen. */
  lastSerialValue(key: string): string | undefined {
    return this.#serialValues.get(key);
  }

  onSerialAnswer({ key, input, output }: SerialEvent): void {
    const applied = output?.kind === 'compared' && output.applied;
    if (applied || input.kind === 'swap') this.#isSerial.add(key);
    if (input.kind === 'get' && output?.kind === 'value') this.#serialValues.set(key, output.value);
    else if (output?.kind === 'compared' && !applied) this.#serialValues.set(key, output.actual);
    else this.#serialValues.set(key, writtenBy(input));
  }

  beginWrite(random: SimRandom, key: string, isSet: boolean, level: number, who: string, ttlMs = 0): WriteEvent {
    const { journal, world } = this.context;
    const id = this.history.writes.length;
    const write: WriteEvent = {
      id,
      key,
      value: isSet ? this.#value(random, id) : undefined,
      level,
      ttlMs,
      begun: this.history.moment(),
      begunMs: world.nowMs,
      answeredMs: Number.POSITIVE_INFINITY,
      answered: Number.POSITIVE_INFINITY,
      outcome: 'unknown',
      stamp: undefined,
    };
    this.begun++;
    this.history.writes.push(write);
    journal.note(key, () => `${who} begins write ${id} at level ${level}: ${valueText(write.value)}`);
    return write;
  }

  /**
   * Records an acknowledged write. `stamp`: from the reply, if it has one. `token`: the session token when the write
   * was sent. `connection`: the connection or client that keeps writes to one key in order.
   */
  acknowledge(write: WriteEvent, stamp: SeenStamp | undefined, token: number, connection: object): void {
    const { journal, broken, world } = this.context;
    write.answered = this.history.moment();
    write.answeredMs = world.nowMs;
    write.outcome = 'acknowledged';
    this.done++;
    write.stamp = stamp ?? this.#stampOf(write);
    journal.note(write.key, () => `write ${write.id} acknowledged @${write.stamp ? stampText(write.stamp) : '?'}`);
    if (write.stamp === undefined) return;
    // A write is newer than everything that its session had seen, on any key (docs/design/quorum.md#stamps).
    if (write.stamp.counter <= token) {
      broken.add(`write ${write.id} got @${stampText(write.stamp)} although its session had seen ${token}`, write.key);
    }
    this.#order.acknowledged(connection, write, write.stamp, broken);
    if (write.level === LEVEL.one) return;
    const promised = { stamp: write.stamp, isAbsent: write.value === undefined || write.ttlMs > 0 };
    const what = `write ${write.id}, acknowledged`;
    this.custody.onPromised(write.key, promised, write.begunMs, write.level === LEVEL.all, what);
  }

  failWrite(write: WriteEvent, outcome: Exclude<WriteOutcome, 'acknowledged'>, why: string): void {
    write.answered = this.history.moment();
    write.answeredMs = this.context.world.nowMs;
    write.outcome = outcome;
    if (outcome === 'unknown') this.unknown++;
    this.context.journal.note(write.key, () => `write ${write.id} failed, ${outcome}: ${why}`);
  }

  beginRead(key: string, what: string): Begun {
    this.begun++;
    const begun = { moment: this.history.moment(), ms: this.context.world.nowMs };
    this.context.journal.note(key, () => `${what} (${begun.moment})`);
    return begun;
  }

  /** Records an answered read. `counts`: it counts as a successful client operation. */
  answerRead(
    key: string,
    begun: Begun,
    quorum: boolean,
    stamp: SeenStamp | undefined,
    content: Content,
    counts = true,
    isOfBackup = false,
  ): void {
    const answered = this.history.moment();
    const answeredMs = this.context.world.nowMs;
    if (counts) this.done++;
    const { moment, ms: begunMs } = begun;
    if (stamp !== undefined && stamp.counter > 0) {
      const promised = { stamp, isAbsent: content.kind === 'absent' };
      if (quorum) this.custody.onPromised(key, promised, begunMs, false, 'what was read');
      else this.custody.onRead(key, promised, 'what was read');
    }
    this.history.reads.push({ key, quorum, begun: moment, answered, begunMs, answeredMs, stamp, content, isOfBackup });
    this.context.journal.note(key, () => {
      const what = contentText(content);
      return `read ${quorum ? 'at quorum' : 'at one'} (begun at ${moment}): ${what} @${stamp ? stampText(stamp) : '?'}`;
    });
  }

  failRead(key: string, outcome: string, why: string): void {
    if (outcome !== 'not-applied') this.context.broken.add(`a read failed with the outcome ${outcome}`, key);
    this.context.journal.note(key, () => `a read failed: ${why}`);
  }

  #next(actor: Actor): void {
    const { world, options } = this.context;
    const atMs = this.#afterSilence(world.nowMs + this.#random.exponential(options.intervalMs));
    if (atMs > this.#untilMs) return;
    world.at(atMs, () => {
      actor.act();
      this.#next(actor);
    });
  }

  /** Moves a time that falls into a silence to the next burst. */
  #afterSilence(atMs: number): number {
    const { silenceMs } = this.context.options;
    const since = atMs % (BURST_MS + silenceMs);
    return since < BURST_MS ? atMs : atMs - since + BURST_MS + silenceMs + (since % BURST_MS);
  }

  /** Every value contains the id of its write, except for some empty ones. */
  #value(random: SimRandom, id: number): string {
    const { largeShare, valueBytesMax } = this.context.options;
    if (random.chance(0.03)) return '';
    const bytes = random.chance(largeShare)
      ? random.pick([valueBytesMax, random.below(valueBytesMax), random.below(valueBytesMax)])
      : random.below(100);
    return `${id}:`.padEnd(bytes, 'x');
  }

  /** Finds the stamp of a write that was just acknowledged: the highest under which a replica holds its value. */
  #stampOf(write: WriteEvent): SeenStamp | undefined {
    if (write.value === undefined || write.value === '') return undefined;
    const { world, cluster } = this.context;
    let highest: SeenStamp | undefined;
    for (const version of replicasOf(world, cluster, write.key)) {
      if (version === 'down' || version.text() !== write.value) continue;
      // A lagging replica may hold the value under a stamp that others have refused.
      if (highest !== undefined && orderOf(version.stamp, highest) <= 0) continue;
      // The stamp itself may have a flipped bit.
      if (unlessEnded(() => cluster.node(version.node).store?.found.verify()) !== 'ended') highest = version.stamp;
    }
    return highest;
  }
}
