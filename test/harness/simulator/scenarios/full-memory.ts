import type { Client, CreateClientOptions } from '@memdb/client';
import { applicationBytesWithin, dataBytesWithin } from '../../../../src/model/planned-shares.js';
import { Applications } from '../../../../src/provisioning/applications.js';
import { type SnapshotSession, SnapshotSessions } from '../../../../src/storage/snapshot-sessions.js';
import type { Store } from '../../../../src/storage/store.js';
import { crowdingApplications } from '../../../provisioning/staged-applications.js';
import { operatorOptions } from '../actors/client/application-access.js';
import { libraryClient } from '../actors/connections.js';
import { promote, restoreIntoNewCluster } from '../actors/disasters.js';
import { tenancyOf } from '../actors/tenancy.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { resultOrError } from './client-run.js';
import { RedisRun } from './redis-run.js';

const [KIB, MIB] = [2 ** 10, 2 ** 20];
const MEMORY_BYTES = 12 * MIB;
/** What a machine allows beyond the limit, and the few segments that lie in its constant part. */
const PEAK_BYTES_MAX = 1.1 * MEMORY_BYTES + MIB;
const [WRITERS, INCIDENTS_PER_RUN] = [24, 2];
const PATIENT = { timeoutMs: 20_000 };
const STORES = ['plain', 'main', 'redis'] as const;
const INCIDENTS = ['backup', 'outage', 'reload', 'counters', 'join', 'restore'] as const;
const FOUNDERS = ['n1', 'n2', 'n3'];

/**
 * Three nodes hold as much as is said to fit, as plain keys or in one store of an application. Writers overwrite it as fast as they
 * can, amid a slow backup, a long outage, a join, a changed limit, a restore or a promotion. No write may fail or be lost, and no node
 * may outgrow its machine.
 */
export function simulateFullMemory(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed, { memoryBytesMax: MEMORY_BYTES }).play(options, 'full-memory', INCIDENTS_PER_RUN);
}

class Run extends RedisRun {
  readonly #storage: { memoryBytesMax: number };
  readonly #kind: (typeof STORES)[number] = this.random.pick(STORES);
  readonly #valueBytes: number = this.random.pick(this.#kind === 'redis' ? [480, 2000] : [1000, 4000]);
  /** An overwritten value with an expiry is harder to drop than others. */
  readonly #options = this.random.chance(0.3) ? { ...PATIENT, ttlMs: 3_600_000 } : PATIENT;
  /** By key: the number of its last write. */
  readonly #versions: number[] = [];
  #tenancy: Partial<CreateClientOptions> = {};
  #db!: Client;
  #store!: Pick<Client, 'set' | 'get'>;
  #written = 0;
  #peakBytesMax = PEAK_BYTES_MAX;

  constructor(seed: number, storage: { memoryBytesMax: number }) {
    super(seed, 'full-memory', () => ({
      nodes: 4,
      initialMembers: 3,
      segmentBytes: 256 * KIB,
      valueBytesMax: 16 * KIB,
      replayFuelMax: 1_000_000,
      storageOf: () => storage,
    }));
    this.#storage = storage;
  }

  protected async prepare(): Promise<void> {
    const { cluster, ports } = this;
    const bytes = this.#kind === 'plain' ? dataBytesWithin(MEMORY_BYTES) : applicationBytesWithin(MEMORY_BYTES);
    this.begin(this.#kind, `${this.#valueBytes} bytes, ${JSON.stringify(this.#options)}`);
    if (this.#kind !== 'plain') {
      const [made] = crowdingApplications(cluster.topology as NonNullable<typeof cluster.topology>, 1, 0);
      const application = { ...made, limitBytes: bytes };
      const options = operatorOptions(cluster, ports, 60_000);
      await this.settle(new Applications(options).registry.change(application.name, () => application));
      await this.settle(options.client.close());
      const { key, prefix: keyPrefix } = tenancyOf(application);
      this.#tenancy = { key, keyPrefix };
    }
    this.#connect();
    const keys = Math.floor((0.97 * bytes) / (this.#valueBytes + 80));
    await this.#inParallel(async (writer) => {
      for (let key = writer; key < keys && this.broken.length === 0; key += WRITERS) await this.#write(key);
    });
    await this.#overwrite(0.5);
  }

  #connect(): void {
    this.#db = libraryClient(this.cluster, this.ports, this.#tenancy);
    this.#store = this.#kind === 'redis' ? (this.#db.atomic() as unknown as Client) : this.#db;
  }

  protected async incident(count: number): Promise<void> {
    const { cluster, random } = this;
    const mayPromote = count === INCIDENTS_PER_RUN - 1 && this.#running.length === FOUNDERS.length;
    const kind = mayPromote && random.chance(0.4) ? 'promotion' : random.pick(INCIDENTS);
    const { name } = random.pick(this.#running);
    this.begin(kind, name);
    if (kind === 'backup') await this.#overwriteDuring(this.#backUp(name));
    else if (kind === 'outage') await this.#outage(name);
    else if (kind === 'join') await this.#overwriteDuring(this.#join());
    else if (kind === 'reload') await this.#changeLimit();
    else if (kind === 'restore') await this.#restore();
    else if (kind === 'promotion') await this.#promote(name);
    else await this.#addToCounters();
    await this.pass(3000);
    for (const { name, store } of this.#running)
      if (store.isShortOfMemory) this.fail(`${name} rests with ${store.liveBytes} live bytes, and is short of memory`);
    await this.#readBack();
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  get #running(): { readonly name: string; readonly store: Store }[] {
    const names = this.cluster.names.filter((name) => this.world.isRunning(name));
    return names.map((name) => ({ name, store: this.cluster.node(name).store as Store }));
  }

  /** Reads the log of a node far more slowly than it is written. */
  async #backUp(name: string): Promise<void> {
    const sessions = new SnapshotSessions(this.cluster.node(name).store as Store, this.cluster.ports(name).timers, 1);
    const session = await new Promise<SnapshotSession | undefined>((done) => sessions.open(done));
    if (session === undefined) throw new Error(`${name} takes no snapshot`);
    for (const { segment } of session.segments) {
      await this.#sleep(this.random.between(10, 100));
      sessions.unpin(session.id, segment.id, segment.generation);
    }
    sessions.close(session.id);
  }

  /** The node misses nearly all current values, and then starts. */
  async #leaveBehind(name: string): Promise<void> {
    await this.pass(1000);
    this.cluster.crash(name, { powerLoss: this.random.chance(0.5) });
    await this.pass(3000);
    await this.#overwrite(1);
    this.cluster.start([name]);
  }

  /** Lets a returning node drop its outdated copy, if it will, and a little of the current one arrive. */
  async #awaitDrop(name: string): Promise<void> {
    const hasDropped = (): boolean => this.cluster.ports(name).telemetry.metric('outdated_copies_dropped_total') === 1;
    for (let waits = 0; waits < 600 && !hasDropped(); waits++) await this.pass(5);
    if (hasDropped()) this.begin('dropped-copy', name);
    await this.pass(this.random.between(0, 20));
  }

  #restart(name: string): void {
    this.begin('restart', name);
    this.cluster.crash(name, { powerLoss: this.random.chance(0.5) });
    this.cluster.start([name]);
  }

  /** Afterwards another node dies, so that the copy of this one is needed. */
  async #outage(name: string): Promise<void> {
    const { cluster, random } = this;
    await this.#leaveBehind(name);
    if (random.chance(0.4)) {
      await this.#awaitDrop(name);
      this.#restart(name);
    }
    await this.#overwriteDuring(this.#sleep(random.between(100, 1000)), 1);
    cluster.awaitReady();
    await this.pass(6000);
    const other = random.pick(this.#running.filter((one) => one.name !== name)).name;
    cluster.crash(other, { powerLoss: false });
    await this.pass(3000);
    await this.#readBack();
    cluster.start([other]);
    cluster.awaitReady();
  }

  async #restore(): Promise<void> {
    await this.settle(this.#db.close());
    await restoreIntoNewCluster(this.cluster, this.ports, FOUNDERS);
    this.#connect();
    await this.#overwrite(0.3);
  }

  /** A survivor that is in step loses nothing. One that has just returned has every key, or the command refuses. */
  async #promote(name: string): Promise<void> {
    const { cluster, random } = this;
    const others = FOUNDERS.filter((one) => one !== name);
    const isBehind = random.chance(0.6);
    if (isBehind) await this.#leaveBehind(name);
    await (isBehind ? this.#awaitDrop(name) : this.pass(3000));
    for (const other of others) cluster.crash(other);
    if (random.chance(0.5)) this.#restart(name);
    await this.pass(5000);
    const { code, text } = await this.settle(promote(cluster, this.ports));
    this.note(text);
    if (isBehind && text.includes('has dropped its outdated one')) {
      this.begin('promotion-refused');
      cluster.start(others);
      cluster.awaitReady();
      return;
    }
    if (code !== 0) throw new Error(`the promotion has failed: ${text}`);
    if (isBehind) await this.#adoptStoredVersions();
    await this.#overwrite(0.3);
  }

  #adoptStoredVersions(): Promise<void> {
    return this.#inParallel(async (writer) => {
      for (let key = writer; key < this.#versions.length && this.broken.length === 0; key += WRITERS) {
        const version = Number.parseInt((await this.#store.get(`k${key}`, PATIENT)) ?? '', 10);
        if (version <= this.#versions[key]) this.#versions[key] = version;
        else this.fail(`k${key} has no value that it ever had`);
      }
    });
  }

  async #join(): Promise<void> {
    const { cluster, world } = this;
    if (!world.isRunning('n4')) cluster.start(['n4']);
    while (cluster.topology?.nodes.length !== 4 || cluster.topology.pending !== undefined) await this.#sleep(20);
  }

  async #changeLimit(): Promise<void> {
    for (const bytes of [this.random.pick([0, 2 * MEMORY_BYTES]), MEMORY_BYTES]) {
      this.#peakBytesMax = Number.POSITIVE_INFINITY;
      this.#storage.memoryBytesMax = bytes;
      for (const { name } of this.#running) this.cluster.reload(name);
      await this.#overwrite(0.6);
    }
    this.#peakBytesMax = PEAK_BYTES_MAX;
    await this.#overwrite(0.1);
  }

  /** Each add replaces a record, as an overwrite does. */
  async #addToCounters(): Promise<void> {
    await this.#inParallel(async (writer) => {
      const counter = this.#db.counter(`${writer}`.padEnd(2000, 'c'));
      for (let count = 0; count < 100 && this.broken.length === 0; count++)
        await this.#expect('an add', counter.add(1n, count % 2 === 0 ? PATIENT : { ...PATIENT, consistency: 'one' }));
    });
  }

  #overwrite(share: number): Promise<void> {
    const end = this.#written + share * this.#versions.length;
    return this.#overwriteUntil(() => this.#written >= end);
  }

  async #overwriteDuring(work: Promise<void>, shareMax = 1.5): Promise<void> {
    const end = this.#written + shareMax * this.#versions.length;
    let isOver = false;
    const ended = work.finally(() => {
      isOver = true;
    });
    await this.#overwriteUntil(() => isOver || this.#written >= end);
    await this.settle(ended);
  }

  /** Each key has one writer, so that its last value is known. */
  #overwriteUntil(isOver: () => boolean): Promise<void> {
    return this.#inParallel(async (writer) => {
      const count = Math.floor(this.#versions.length / WRITERS);
      while (!isOver() && this.broken.length === 0) await this.#write(writer + WRITERS * this.random.below(count));
    });
  }

  #write(key: number): Promise<void> {
    this.#versions[key] = this.#written++;
    return this.#expect('a write', this.#store.set(`k${key}`, this.#valueOf(key), this.#options));
  }

  #valueOf(key: number): string {
    return `${this.#versions[key]}`.padEnd(this.#valueBytes, 'v');
  }

  async #expect(what: string, call: Promise<unknown>): Promise<void> {
    const result = await resultOrError(call);
    if (result instanceof Error) this.fail(`${what} has failed: ${result.message}`);
    for (const { name, store } of this.#running) {
      if (store.accountedBytes > this.#peakBytesMax)
        this.fail(`${name} takes ${store.accountedBytes} bytes, of which ${store.liveBytes} are live`);
      if (store.wouldExceedMemoryLimit(this.#valueBytes))
        this.fail(`${name} is full with ${store.liveBytes} live bytes`);
    }
  }

  #readBack(): Promise<void> {
    return this.#inParallel(async () => {
      for (let count = 0; count < 20; count++) {
        const key = this.random.below(this.#versions.length);
        const value = await this.#store.get(`k${key}`, PATIENT);
        if (value !== this.#valueOf(key)) this.fail(`k${key} has lost write ${this.#versions[key]}`);
      }
    });
  }

  async #inParallel(work: (writer: number) => Promise<void>): Promise<void> {
    await this.settle(Promise.all(Array.from({ length: WRITERS }, (_, writer) => work(writer))));
    this.stopIfBroken();
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.ports.timers.start(ms, resolve));
  }
}
