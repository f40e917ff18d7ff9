import { isDeepStrictEqual } from 'node:util';
import { type Client, MemDbError } from '@memdb/client';
import type { WireApplication } from '@memdb/protocol';
import { libraryClient } from '../actors/connections.js';
import { NEIGHBOUR, OF_COMMANDS, OF_KEYS, tenancyOf } from '../actors/tenancy.js';
import { ApplicationRoom } from '../checks/application-room.js';
import type { BrokenPromises } from '../checks/broken-promise.js';
import { heldBytesOf } from '../checks/held-bytes.js';
import type { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimRandom } from '../world/sim-random.js';

export interface LoadApplicationsOptions {
  readonly cluster: SimCluster;
  readonly broken: BrokenPromises;
  readonly journal: Journal;
  /** The nodes evict, and may take the keys of the load. */
  readonly evicts: boolean;
  /** Whether an acknowledged write must be there in the end. */
  readonly keepsWrites: () => boolean;
}

const STEP_MS = 250;
const AGREED_MS_MAX = 30_000;
/** A limit is so many times what its application needs at that moment. */
const LIMIT_FACTORS = [0.9, 1.1, 1.5, 2.2, 3];
const LIMIT_BYTES_MIN = 4096;
/** Every load allows values of this size. */
const VALUE_BYTES = 4000;
const NEIGHBOUR_BYTES: number = 4 * VALUE_BYTES;
const OUTAGE = { ms: 10_000, roomBytes: 128 * 1024 };

/** Puts a load into applications whose limits are near their data, beside a neighbour that fills its own. */
export class LoadApplications {
  readonly activity = { applications_seen_full: 0, neighbour_refusals: 0, outages_of_applications: 0 };
  readonly #options: LoadApplicationsOptions;
  readonly #random: SimRandom;
  readonly #room: ApplicationRoom;
  readonly #wanted: Map<string, WireApplication>;
  readonly #neighbour: Client;
  readonly #neighbourKeys: Set<string> = new Set();
  #values = 0;
  #isNeighbourBusy = false;

  /** Enters the applications. The cluster must be ready. */
  constructor(options: LoadApplicationsOptions) {
    const { cluster, broken, evicts } = options;
    this.#options = options;
    this.#random = cluster.world.random.fork('applications');
    this.#room = new ApplicationRoom(cluster, broken);
    const ofLoad = [OF_KEYS, OF_COMMANDS].map(
      (one): WireApplication => (evicts ? { ...one, eviction: 'allkeys-lru' } : one),
    );
    this.#wanted = new Map([...ofLoad, { ...NEIGHBOUR, limitBytes: NEIGHBOUR_BYTES }].map((one) => [one.name, one]));
    this.#agree();
    this.#neighbour = this.#connect(NEIGHBOUR);
  }

  #connect(application: WireApplication): Client {
    const { cluster } = this.#options;
    const { key, prefix: keyPrefix } = tenancyOf(application);
    const ports = cluster.world.createPorts(`${application.name}.filler`, true);
    return libraryClient(cluster, ports, { key, keyPrefix, timeoutMs: 500, connectTimeoutMs: 600_000 });
  }

  /** Asks a member for one change that it lacks. Returns whether some run, and all those have every one. */
  #request(): boolean {
    const { cluster } = this.#options;
    const nodes = cluster.members.filter((name) => cluster.world.isRunning(name)).map((name) => cluster.node(name));
    const lacks = (node: (typeof nodes)[number], wanted: WireApplication): boolean =>
      !node.topology?.applications?.all.some((held) => isDeepStrictEqual(held, wanted));
    const next = [...this.#wanted.values()].find((wanted) => nodes.some((node) => lacks(node, wanted)));
    const node = next && this.#random.pick(nodes.filter((one) => lacks(one, next)));
    const revision = node?.topology?.applications?.revision ?? 0;
    if (next !== undefined && node?.phase === 'running')
      node.reconfigurer?.submit({ kind: 'application', revision, name: next.name, next }, false);
    return nodes.length > 0 && next === undefined;
  }

  #agree(): void {
    const { world } = this.#options.cluster;
    for (const endMs = world.nowMs + AGREED_MS_MAX; !this.#request(); world.run(world.nowMs + 100))
      if (world.nowMs > endMs) throw new Error('the nodes have not agreed on the applications');
  }

  #limit({ name }: WireApplication, bytesOf: (needed: number) => number): void {
    const { cluster, journal } = this.#options;
    const held = this.#wanted.get(name) as WireApplication;
    const limitBytes = Math.ceil(bytesOf(heldBytesOf(cluster, held).needed));
    journal.note(undefined, () => `the limit of ${name} becomes ${limitBytes}`);
    this.#wanted.set(name, { ...held, limitBytes });
  }

  /** Until `untilMs` the limits follow the data. Then they are lifted, so that the checks of the load can write. */
  run(untilMs: number): void {
    const { world } = this.#options.cluster;
    const random = this.#random;
    const lengthMs = untilMs - world.nowMs;
    for (const application of [OF_KEYS, OF_COMMANDS]) {
      for (const share of [random.between(0.1, 0.4), random.between(0.5, 0.8)])
        world.at(world.nowMs + share * lengthMs, () =>
          this.#limit(application, (needed) => Math.max(LIMIT_BYTES_MIN, random.pick(LIMIT_FACTORS) * needed)),
        );
      world.at(untilMs, () => this.#limit(application, () => application.limitBytes));
    }
    world.repeat(random, STEP_MS, untilMs, () => {
      this.#request();
      if (this.#isAnyFull) this.activity.applications_seen_full++;
    });
    world.repeat(random, 40, untilMs, () => void this.#fillNeighbour());
    const lift = (): void => {
      if (!this.#request()) world.at(world.nowMs + 100, lift);
    };
    world.at(untilMs + 1, lift);
  }

  get #isAnyFull(): boolean {
    const { cluster } = this.#options;
    return cluster.members.some((name) => {
      const { [OF_KEYS.name]: keys = 0, [OF_COMMANDS.name]: commands = 0 } =
        cluster.node(name).replication?.applications.nearLimit ?? {};
      return Math.max(keys, commands) >= 1;
    });
  }

  #value(bytes: number): string {
    return `filler ${this.#values++} `.padEnd(bytes, 'x');
  }

  async #fillNeighbour(): Promise<void> {
    if (this.#isNeighbourBusy) return;
    this.#isNeighbourBusy = true;
    const [db, key] = [this.#neighbour, `k${this.#values}`];
    const isLasting = this.#neighbourKeys.size < 2;
    const write = isLasting ? db.set(key, this.#value(VALUE_BYTES)) : this.#writeBriefly(db, key, VALUE_BYTES);
    const error = await failureOf(write);
    if (error?.code === 'memory-full') this.activity.neighbour_refusals++;
    if (error === undefined && isLasting) this.#neighbourKeys.add(key);
    this.#isNeighbourBusy = false;
  }

  /** Writes data of any kind that is soon gone again. */
  async #writeBriefly(db: Client, key: string, bytes: number): Promise<unknown> {
    const [value, ttlMs] = [this.#value(bytes), this.#random.pick([20, 300])];
    const kind = this.#random.pick(['plain', 'plain', 'serial', 'atomic', 'popped']);
    if (kind === 'atomic') return db.atomic().set(key, value, { ttlMs });
    if (kind !== 'popped') return db.set(key, value, { ttlMs, consistency: kind === 'plain' ? 'quorum' : 'serial' });
    await db.list(key).pushLast(this.#random.chance(0.5) ? [value] : [value, 'short']);
    return db.list(key).popFirst();
  }

  /** Call last, in a healthy cluster. */
  async judge(): Promise<void> {
    const { cluster, broken, keepsWrites } = this.#options;
    const { world } = cluster;
    for (const key of keepsWrites() ? this.#neighbourKeys : []) {
      const read = this.#neighbour.contains(key, { timeoutMs: 20_000 });
      if (!(await world.settle(read, world.nowMs + AGREED_MS_MAX))) broken.add('the neighbour has lost it', key);
    }
    await this.#stageOutage();
    await this.#room.checkUse();
  }

  /** While a node is dead, or a program watches, far more than the free room expires or is popped. */
  async #stageOutage(): Promise<void> {
    const { cluster, journal } = this.#options;
    const { world } = cluster;
    const random = this.#random;
    // It would take long to fill the room of a large application.
    const isLarge = heldBytesOf(cluster, OF_KEYS).needed > OUTAGE.roomBytes;
    const owner = isLarge ? NEIGHBOUR : OF_KEYS;
    this.#limit(owner, (needed) => 2 * needed + OUTAGE.roomBytes);
    this.#agree();
    const writer = isLarge ? this.#neighbour : this.#connect(OF_KEYS);
    const victim = cluster.replicationFactor >= 3 && random.chance(0.7) ? random.pick(cluster.members) : undefined;
    journal.note(undefined, () => `an outage of ${owner.name} begins, without ${victim}`);
    const watch =
      victim === undefined || random.chance(0.3) ? writer.watch({ from: 'now', prefix: 'none' }) : undefined;
    void failureOf(Promise.resolve(watch?.next()).then(() => watch?.next()));
    if (victim !== undefined) cluster.crash(victim, { powerLoss: false });
    for (const endMs = world.nowMs + OUTAGE.ms; world.nowMs < endMs; await world.play(world.nowMs + STEP_MS)) {
      for (let count = 0; count < 6; count++)
        void failureOf(
          this.#writeBriefly(
            writer,
            `brief:${this.#values}`,
            random.pick([200, VALUE_BYTES, VALUE_BYTES, VALUE_BYTES]),
          ),
        );
      this.#room.checkRefusals();
    }
    void watch?.return();
    // A node that had flipped bits is started again by that fault.
    if (victim !== undefined && !world.isRunning(victim)) cluster.start([victim]);
    cluster.awaitReady();
    this.activity.outages_of_applications++;
  }
}

function failureOf(call: Promise<unknown>): Promise<MemDbError | undefined> {
  return call.then(
    () => undefined,
    (error) => (error instanceof MemDbError ? error : Promise.reject(error)),
  );
}
