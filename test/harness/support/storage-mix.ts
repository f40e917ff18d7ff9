import {
  CounterEntryList,
  counterHash,
  FRESH_SERIAL_STATE,
  Namespace,
  partitionOfHash,
  SerialContent,
  type SerialState,
} from '@memdb/protocol';
import {
  acceptProposal,
  acceptStateFromRepair,
  isNewer,
  mergeTransferredPaxosState,
  promiseBallot,
} from '../../../src/model/acceptor-rules.js';
import { contentHash } from '../../../src/model/content-hash.js';
import { ENTRY_ID_BYTES, RecordKind, recordBytes } from '../../../src/model/record.js';
import type { Disk } from '../../../src/ports/disk.js';
import { DiskError } from '../../../src/ports/disk.js';
import { NO_WATERMARK } from '../../../src/storage/index/watermarks.js';
import type { LogSnapshot } from '../../../src/storage/log/log-snapshot.js';
import { MANIFEST_PATH } from '../../../src/storage/log/manifest.js';
import { StorageError } from '../../../src/storage/log/storage-error.js';
import { flipInMemory, places, unlessEnded } from '../simulator/faults/flip-bits.js';
import { SimRandom } from '../simulator/world/sim-random.js';
import { isPurgedBy, plainState, StorageMixModel } from './storage-mix-model.js';
import { bytesOf, type StorageSettings, StorageWorld, viewOf } from './storage-world.js';

const KIB = 1024;
const MIB: number = KIB * KIB;
const SELF = 1;
const NO_BYTES = new Uint8Array(0);

/** Thrown to simulate a power cut during recovery. */
class PowerCut extends Error {}

interface Sent {
  readonly name: string;
  readonly state: SerialState;
}

/** Runs a random mix of all operations and faults on a store, and compares it with an exact model. */
export class StorageMix {
  readonly random: SimRandom;
  readonly world: StorageWorld;
  readonly partitions: number;
  model: StorageMixModel;
  /** How often each kind of step ran. */
  readonly done: Map<string, number> = new Map();
  readonly #settings: StorageSettings;
  /** Whether this run flips bits in memory. The files stay intact. */
  readonly #rots: boolean;
  /** A bit has flipped since the last restart. */
  #isRotten = false;
  /** Versions that other nodes hold, and may resend at any time. */
  readonly #sent: Sent[] = [];
  readonly #states: Sent[] = [];
  readonly #sums: Map<string, { counter: number; sum: number; lsn: number }[]> = new Map();
  #snapshots: { readonly snapshot: LogSnapshot; readonly hashes: number[] }[] = [];
  /** By partition: the LSN up to which it was purged. */
  #purgedLsns: number[] = [];
  #dropping: Set<number> = new Set();
  #clock = 10;
  #nowMs = 1;
  #starts = 1;
  /** Number of writes during recovery until the power fails; infinity: it does not fail. */
  #writesUntilPowerCut: number = Number.POSITIVE_INFINITY;
  #peer: StorageWorld | undefined;
  readonly trace: string[] = [];

  constructor(seed: number) {
    this.random = new SimRandom(seed);
    const { random } = this;
    this.partitions = random.pick([1, 2, 4]);
    this.#settings = {
      partitions: this.partitions,
      durability: random.pick(['sync', 'interval'] as const),
      syncIntervalMs: random.pick([5, 50]),
      compression: random.chance(0.4),
      ...random.pick<StorageSettings>([{}, { segmentBytes: MIB }, { segmentBytes: MIB / 4 }]),
      ...random.pick<StorageSettings>([
        {},
        {},
        { memoryBytesMax: random.pick([MIB / 2, MIB]), entriesMax: 40, eviction: 'lru' },
      ]),
    };
    this.#rots = random.chance(0.5);
    this.world = new StorageWorld(seed, this.#settings);
    this.model = new StorageMixModel(this.partitions);
    this.world.close();
    this.world.wrapDisk = (disk) => this.#wrap(disk);
    this.world.open();
    this.#begin();
  }

  step(): void {
    if (this.world.fatal !== undefined) {
      this.#restart('fatal');
      return;
    }
    if (unlessEnded(() => this.#act()) !== 'ended') return;
    if (!this.#isRotten) throw new Error('nothing was damaged');
    this.#restart('damaged');
  }

  #act(): void {
    const { random, world } = this;
    const dice = random.below(1000);
    if (dice < 330) for (let count = random.pick([1, 1, 1, 6]); count > 0; count--) this.#write();
    else if (dice < 450) this.#receive();
    else if (dice < 490) this.#serial();
    else if (dice < 520) this.#takeState();
    else if (dice < 560) this.#count();
    else if (dice < 590) this.#evict();
    else if (dice < 640) this.#purge();
    else if (dice < 648) this.#drop();
    else if (dice < 652) this.#adopt();
    else if (dice < 660) this.#snapshot();
    else if (dice < 675) this.#release();
    else if (dice < 690) this.#checkAll('serving');
    else if (dice < 700) this.#fault();
    else if (dice < 710) this.#rot();
    else if (dice < 820) world.store.commit();
    else if (dice < 985) {
      world.store.commit();
      world.run(random.below(random.pick([3, 30, 300, 3000])));
    } else this.#restart(random.pick(['close', 'kill', 'power', 'power', 'power']));
  }

  end(): void {
    this.#restart('power');
    this.#restart('close');
  }

  #note(what: string, detail: string = ''): void {
    this.done.set(what, (this.done.get(what) ?? 0) + 1);
    this.trace.push(`${this.world.store.lastLsn}/${this.world.store.syncedLsn} ${what} ${detail}`);
  }

  #begin(): void {
    this.world.store.entries.loadGenerations(SELF, this.#starts++);
  }

  /** Whether the store admits a record of this size. Waits briefly if it is busy. */
  #isAdmitted(bytes: number, kind: number): boolean {
    const { world } = this;
    for (let tries = 0; tries < 5; tries++) {
      const admission = world.store.admission(bytes, kind);
      if (admission === 'ok') return true;
      this.done.set(admission, (this.done.get(admission) ?? 0) + 1);
      if (admission !== 'busy' || world.fatal !== undefined) return false;
      world.store.commit();
      world.run(3);
    }
    return false;
  }

  #tick(): number {
    this.#clock = Math.max(this.#clock, this.world.store.highestLamportCounter()) + 1;
    return this.#clock;
  }

  #key(): string {
    const { random, model, world } = this;
    const name = `k${random.below(random.pick([8, 60]))}`;
    model.know(name, world.hashOf(name));
    return name;
  }

  #value(): Uint8Array | undefined {
    const { random } = this;
    if (random.chance(0.25)) return undefined;
    const bytes = new Uint8Array(random.below(random.pick([20, 600, 6000, 40_000])));
    // Half of it compresses.
    random.fill(bytes.subarray(0, bytes.length >> 1));
    return bytes;
  }

  /** This node coordinates a write. */
  #write(): void {
    const { world, model, random } = this;
    const name = this.#key();
    if (this.#dropping.has(model.partitionOf(name))) return;
    if (model.held(name).state?.promised.counter) return;
    const value = this.#value();
    const expiresAtMs = value !== undefined && random.chance(0.3) ? this.#nowMs + random.below(40) : 0;
    const kind = value === undefined ? RecordKind.tombstone : RecordKind.value;
    if (!this.#isAdmitted(recordBytes(name.length, (value?.length ?? 0) + 8), kind)) return;
    const counter = this.#tick();
    const key = bytesOf(name);
    const bytes = new Uint8Array(Buffer.concat([key, value ?? NO_BYTES]));
    const hash = world.hashOf(name);
    const { store } = world;
    store.lookup(hash, viewOf(bytes), 0, key.length);
    const length = value?.length ?? 0;
    const lsn = store.appender.appendForLookedUpKey(
      kind,
      counter,
      SELF,
      hash,
      bytes,
      viewOf(bytes),
      0,
      key.length,
      key.length,
      length,
      expiresAtMs,
    );
    const state = plainState(value, counter, SELF, expiresAtMs);
    model.set(name, { lsn, state });
    this.#sent.push({ name, state });
    this.#note('write', `${name}@${counter} ${kind} ${length} x${expiresAtMs}`);
    this.#check(name, 'written');
  }

  /** Other nodes send a run of versions, some of them again. */
  #receive(): void {
    const { world, model, random } = this;
    const run: Sent[] = [];
    for (let count = random.pick([1, 1, 4]); count > 0; count--) {
      if (random.chance(0.4) && this.#sent.length > 0) {
        run.push(random.chance(0.5) ? random.pick(this.#sent) : random.pick(this.#sent.slice(-10)));
        continue;
      }
      const name = this.#key();
      const counter = Math.max(1, this.#tick() - random.below(random.pick([1, 12])));
      const node = 2 + random.below(3);
      const known = this.#sent.some(
        ({ name: other, state: { stamp } }) => other === name && stamp.counter === counter && stamp.node === node,
      );
      if (known) continue;
      const value = this.#value();
      const state = plainState(value, counter, node, random.chance(0.3) ? this.#nowMs + random.below(40) : 0);
      this.#sent.push({ name, state });
      run.push({ name, state });
    }
    // Each key at most once, so that the LSN of a version is that of the key's newest record.
    const mine = [...new Map(run.map((sent) => [sent.name, sent])).values()].filter(
      ({ name }) => !this.#dropping.has(model.partitionOf(name)),
    );
    if (mine.length === 0) return;
    if (this.#peer === undefined || this.#peer.store.stats().segments > 20) {
      this.#peer = new StorageWorld(1, { durability: 'none', segmentBytes: MIB });
    }
    const { store: peer } = this.#peer;
    const afterLsn = peer.lastLsn;
    for (const { name, state } of mine) {
      const { stamp, value, expiresAtMs, content } = state;
      const key = bytesOf(name);
      const kind = content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
      const { counter, node } = stamp;
      peer.append(kind, counter, node, 0, key, 0, key.length, value, 0, value.length, expiresAtMs);
    }
    const cursor = peer.logCursor(afterLsn);
    const runs: { segment: { bytes: Uint8Array; view: DataView; generation: number }; start: number; end: number }[] =
      [];
    while (cursor.next()) {
      const last = runs.at(-1);
      if (last?.segment === cursor.segment) last.end = cursor.offset + cursor.bytes;
      else runs.push({ segment: cursor.segment, start: cursor.offset, end: cursor.offset + cursor.bytes });
    }
    const isCompared = random.chance(0.5);
    if (runs.length !== 1) return;
    const [{ segment, start, end }] = runs;
    const { store } = world;
    if (
      !store.ingestRun(
        {
          bytes: segment.bytes,
          view: segment.view,
          start,
          end,
          generation: segment.generation,
          offset: start,
          source: isCompared ? 'relay' : 'stream',
          wallMs: 0,
        },
        () => {},
      )
    )
      return;
    for (const { name, state } of mine) {
      if (!model.takes(name, state)) continue;
      // This is the version's own LSN, unless the same run had a newer one.
      model.set(name, { lsn: this.#lsnOf(name), state });
    }
    this.#note(
      'receive',
      mine
        .map(
          ({ name, state }) =>
            `${name}@${state.stamp.counter}/${state.stamp.node} ${state.content} x${state.expiresAtMs}`,
        )
        .join(', '),
    );
    for (const { name } of mine) this.#check(name, 'received');
  }

  #lsnOf(name: string): number {
    this.world.find(name);
    return this.world.store.found.lsn;
  }

  #read(name: string): SerialState {
    const key = bytesOf(name);
    if (name.startsWith('r')) {
      return this.world.store.serial.read(Namespace.counter, this.#counterHash(name), viewOf(key), 0, key.length);
    }
    return this.world.store.serial.read(Namespace.key, this.world.hashOf(name), viewOf(key), 0, key.length);
  }

  #counterHash(name: string): number {
    const key = bytesOf(name);
    return counterHash(key, viewOf(key), 0, key.length, this.world.store.placement.hashSeed);
  }

  /** A round on a key, or on the register of a counter. */
  #serial(): void {
    const { world, model, random } = this;
    const isRegister = random.chance(0.3);
    const name = isRegister ? `r${random.below(3)}` : `k${random.pick([1, 2, 3, 30 + random.below(10)])}`;
    const hash = isRegister ? this.#counterHash(name) : world.hashOf(name);
    model.know(name, hash);
    if (this.#dropping.has(model.partitionOf(name))) return;
    const own = model.held(name).state ?? FRESH_SERIAL_STATE;
    const ballot = { counter: this.#tick(), node: SELF, generation: this.#starts };
    let next: SerialState | undefined;
    if (random.chance(0.4)) next = promiseBallot(own, ballot);
    else {
      const value = isRegister ? new Uint8Array(8).fill(random.below(100)) : this.#value();
      const state = { ...plainState(value, ballot.counter, SELF, 0), accepted: ballot, promised: ballot, isVote: true };
      next = acceptProposal(own, state);
      this.#states.push({ name, state });
    }
    if (next === undefined) return;
    const key = bytesOf(name);
    const { store } = world;
    if (!this.#isAdmitted(store.serial.stateRecordBytes(key.length, next), RecordKind.tombstone)) return;
    const namespace = isRegister ? Namespace.counter : Namespace.key;
    const lsn = store.serial.appendState(namespace, hash, key, next);
    model.set(name, { lsn, state: next });
    this.#note('serial', `${name} b${ballot.counter} content ${next.content}`);
    this.#check(name, 'kept');
  }

  /** Receives another acceptor's state, possibly a duplicate. */
  #takeState(): void {
    const { world, model, random } = this;
    if (this.#states.length === 0) return;
    const { name, state } = random.pick(this.#states);
    if (this.#dropping.has(model.partitionOf(name))) return;
    const isRegister = name.startsWith('r');
    const watermark = isRegister ? NO_WATERMARK : model.watermark(model.partitionOf(name));
    const own = model.held(name).state ?? FRESH_SERIAL_STATE;
    // A transfer brings no state below the purge watermark.
    const isJoining = random.chance(0.3) && state.accepted.counter >= (watermark.serial?.counter ?? 0);
    const key = bytesOf(name);
    const { store } = world;
    if (!this.#isAdmitted(store.serial.stateRecordBytes(key.length, state) + 16, RecordKind.tombstone)) return;
    world.takeState(name, state, isJoining ? 'transfer' : 'relay', isRegister ? Namespace.counter : Namespace.key);
    const next = isJoining
      ? mergeTransferredPaxosState(own, state, isNewer(state, own))
      : acceptStateFromRepair(own, state, watermark.serial?.counter);
    if (next !== undefined) model.set(name, { lsn: store.lastLsn, state: next });
    this.#note('take-state', `${name} b${state.accepted.counter}`);
    this.#check(name, 'taken');
  }

  /** Adds to a counter entry, here or on a peer, or receives a duplicate of one. */
  #count(): void {
    const { world, model, random } = this;
    const { store } = world;
    const counter = `c${random.below(4)}`;
    const hash = this.#counterHash(counter);
    const partition = partitionOfHash(hash, this.partitions);
    if (this.#dropping.has(partition)) return;
    const node = random.pick([SELF, 2, 3]);
    const generation = node === SELF ? store.entries.generationOf(partition) : 5;
    let name = `${counter}/${node}/${generation}`;
    const bytes = bytesOf(counter);
    if (!this.#isAdmitted(2 * recordBytes(bytes.length + ENTRY_ID_BYTES, 16) + 64, RecordKind.tombstone)) return;
    let sums = this.#sums.get(name) ?? [];
    let entry = { counter: 0, sum: 0, lsn: 0 };
    const own = model.held(name).state;
    const isOld = random.chance(0.3) && this.#sums.size > 0;
    if (isOld) {
      name = random.pick([...this.#sums.keys()].filter((other) => other.startsWith(counter)));
      if (name === undefined) return;
      // This node's own entries are durable before peers learn of them.
      sums = (this.#sums.get(name) ?? []).filter(
        ({ lsn }) => !name.startsWith(`${counter}/${SELF}/`) || lsn <= store.syncedLsn,
      );
      if (sums.length === 0) return;
      entry = random.pick(sums);
    } else {
      const held = node === SELF ? (own?.expiresAtMs ?? 0) : (sums.at(-1)?.sum ?? 0);
      entry = { counter: this.#tick(), sum: held + 1 + random.below(5), lsn: 0 };
      sums.push(entry);
      this.#sums.set(name, sums);
    }
    const [, nodeText, generationText] = name.split('/');
    model.know(name, hash);
    const list = new CounterEntryList();
    list.push(Number(nodeText), Number(generationText), entry.counter, 0, entry.sum, 0, 0);
    const before = model.held(name).state;
    const isNewer = before === undefined || entry.counter > before.stamp.counter;
    if (!isOld && node === SELF) store.entries.append(hash, bytes, 0, bytes.length, list, 0);
    else store.entries.merge(hash, bytes, 0, bytes.length, list, 0);
    if (!isOld) entry.lsn = store.lastLsn;
    if (isNewer) {
      model.set(name, { lsn: store.lastLsn, state: { ...plainState(NO_BYTES, entry.counter, 0, entry.sum) } });
      if (isOld && Number(nodeText) === SELF && store.entries.generationOf(partition) <= Number(generationText)) {
        throw new Error(`${name} came back, and is continued`);
      }
    }
    this.#note('count', `${name}@${entry.counter} ${entry.sum}`);
    this.#check(name, 'counted');
  }

  #evict(): void {
    const { world, model, random } = this;
    const names = model.names().filter((name) => {
      const { state } = model.held(name);
      return name.startsWith('k') && state?.promised.counter === 0 && state.content === SerialContent.value;
    });
    const name = random.pick(names);
    const state = name === undefined ? undefined : model.held(name).state;
    if (state === undefined || this.#dropping.has(model.partitionOf(name))) return;
    const { counter, node } = state.stamp;
    const key = bytesOf(name);
    if (!this.#isAdmitted(recordBytes(key.length, 0), RecordKind.tombstone)) return;
    const hash = world.hashOf(name);
    const lsn = world.store.append(RecordKind.tombstone, counter, node, hash, key, 0, key.length, NO_BYTES, 0, 0, 0);
    const tombstone = plainState(undefined, counter, node, 0);
    model.set(name, { lsn, state: tombstone });
    this.#sent.push({ name, state: tombstone });
    this.#note('evict', `${name}@${counter}/${node}`);
    this.#check(name, 'evicted');
  }

  #purge(): void {
    const { world, model, random } = this;
    const partition = random.below(this.partitions);
    if (this.#dropping.has(partition)) return;
    const { store } = world;
    this.#nowMs += random.below(20);
    const least = this.#purgedLsns[partition] ?? 0;
    const keptLsn = random.chance(0.5) ? store.syncedLsn : least + random.below(store.syncedLsn - least + 1);
    if (keptLsn < least || keptLsn === 0) return;
    const lastLsn = store.lastLsn;
    // The model purges only keys, as the watermarks of old logs do.
    const erased = world.purge({ partition, counter: this.#tick(), keptLsn, cutoffMs: this.#nowMs }, true);
    if (store.lastLsn === lastLsn) return;
    this.#purgedLsns[partition] = keptLsn;
    const watermark = store.partitionVersions.watermarkOf(partition);
    const expected = model.purge(partition, watermark, keptLsn, store.lastLsn);
    this.#note(
      'purge',
      `${partition} up to ${keptLsn}: ${erased}, floor ${watermark.counter}/${watermark.node} x${watermark.cutoffMs}`,
    );
    // A flipped bit may hide an expiry. Reading that record must then end the node.
    if (erased < expected && this.#isRotten) this.#checkAll('after a purge');
    if (expected !== erased) throw new Error(`a purge erased ${erased}, expected ${expected}`);
  }

  #drop(): void {
    const { world, model, random } = this;
    const partition = random.below(this.partitions);
    const { store } = world;
    if (this.#dropping.has(partition) || !this.#isAdmitted(256, RecordKind.tombstone)) return;
    this.#dropping.add(partition);
    const dropping = this.#dropping;
    store.dropPartition(partition, () => dropping.delete(partition));
    model.drop(partition, store.lastLsn);
    this.#note('drop', `${partition}`);
    if (random.chance(0.3)) this.#restart('power');
  }

  /** Adopts another replica's purge watermark, as after a complete transfer from it. */
  #adopt(): void {
    const { world, model, random } = this;
    const partition = random.below(this.partitions);
    const { store } = world;
    if (this.#dropping.has(partition) || model.watermark(partition).counter !== 0) return;
    const watermark = { counter: Math.max(1, this.#tick() - random.below(30)), node: 2, cutoffMs: this.#nowMs };
    if (!store.partitionVersions.adoptWatermark(partition, watermark)) return;
    model.purge(partition, watermark, 0, store.lastLsn);
    this.#note('adopt', `${partition} ${watermark.counter}`);
  }

  #snapshot(): void {
    if (this.#snapshots.length > 2) return;
    const snapshot = this.world.store.snapshot();
    if (snapshot === undefined) return;
    this.#note('snapshot');
    this.#snapshots.push({ snapshot, hashes: hashesOf(snapshot) });
  }

  #release(): void {
    const held = this.#snapshots.shift();
    if (held === undefined) return;
    const { segments } = held.snapshot;
    if (segments.some(({ segment }) => segment.retired)) throw new Error('a pinned segment went');
    if (!this.#rots && `${hashesOf(held.snapshot)}` !== `${held.hashes}`) throw new Error('a snapshot changed');
    held.snapshot.release();
  }

  #fault(): void {
    const { random, world } = this;
    const { behaviour } = world.image;
    const kind = random.pick(['full', 'full', 'slow', 'sync', 'write', 'none', 'none']);
    this.#note(`fault-${kind}`);
    behaviour.capacityBytes = Number.POSITIVE_INFINITY;
    behaviour.slowChance = 0;
    if (kind === 'full') behaviour.capacityBytes = world.image.usedBytes() + random.below(random.pick([1, 300_000]));
    if (kind === 'slow') behaviour.slowChance = 0.3;
    if (kind === 'sync') behaviour.failSyncs = 1;
    if (kind === 'write') behaviour.failWrites = 1;
  }

  #restart(how: string): void {
    const { world, model, random } = this;
    const { lastLsn, syncedLsn } = world.store;
    this.#note('restart', how);
    for (const metric of ['compaction_groups_total', 'log_files_recycled_total', 'log_compression_saved_bytes_total']) {
      this.done.set(metric, (this.done.get(metric) ?? 0) + world.metric(metric));
    }
    let least = syncedLsn;
    if (how === 'close') {
      if (world.close() === undefined) least = lastLsn;
    } else world.crash({ powerLoss: how === 'power' || (how === 'fatal' && random.chance(0.5)) });
    this.#snapshots = [];
    this.#isRotten = false;
    this.#dropping = new Set();
    for (let tries = 0; !this.#open(tries); tries++);
    const kept = world.store.lastLsn;
    if (kept > lastLsn) throw new Error(`the log ends at ${kept}, but only ${lastLsn} was appended`);
    if (kept < least) throw new Error(`the log ends at ${kept}, durable was ${least}`);
    model.cut(kept);
    for (const [name, sums] of this.#sums) {
      if (name.includes(`/${SELF}/`))
        this.#sums.set(
          name,
          sums.filter(({ lsn }) => lsn <= kept),
        );
    }
    this.#note('opened');
    this.#checkAll('after a restart');
    this.#begin();
  }

  #open(tries: number): boolean {
    const { random, world } = this;
    const { behaviour } = world.image;
    behaviour.failSyncs = 0;
    behaviour.failWrites = 0;
    if (tries > 3) behaviour.capacityBytes = Number.POSITIVE_INFINITY;
    this.#writesUntilPowerCut = tries < 3 && random.chance(0.4) ? random.below(8) : Number.POSITIVE_INFINITY;
    try {
      world.open(this.#nextSettings());
      this.#writesUntilPowerCut = Number.POSITIVE_INFINITY;
      return true;
    } catch (error) {
      if (error instanceof PowerCut) {
        this.done.set('cut-start', (this.done.get('cut-start') ?? 0) + 1);
        if (random.chance(0.8)) world.image.losePower();
        return false;
      }
      const isFull =
        (error instanceof StorageError && error.code === 'full') ||
        (error instanceof DiskError && error.kind === 'full');
      if (!isFull || behaviour.capacityBytes === Number.POSITIVE_INFINITY) throw error;
      this.done.set('full-start', (this.done.get('full-start') ?? 0) + 1);
      return false;
    }
  }

  /** Draws the settings for the next run, as if they were edited while the node was down. */
  #nextSettings(): StorageSettings {
    const { random } = this;
    if (random.chance(0.8)) return {};
    const segmentBytes = random.pick([MIB / 8, MIB / 4, MIB]);
    return { segmentBytes, compression: random.chance(0.5) };
  }

  #wrap(disk: Disk): Disk {
    const { random } = this;
    const replaceLater = disk.replaceLater.bind(disk);
    disk.replaceLater = (path, bytes, done) => {
      let waits = random.chance(0.3) ? random.below(1000) : 0;
      const next = (): void => {
        if (waits-- > 0) disk.readLater(MANIFEST_PATH, 0, 0, next);
        else replaceLater(path, bytes, done);
      };
      next();
    };
    const burn = (): void => {
      if (this.#writesUntilPowerCut-- <= 0) throw new PowerCut();
    };
    const replace = disk.replace.bind(disk);
    disk.replace = (path, bytes) => {
      burn();
      replace(path, bytes);
    };
    const remove = disk.remove.bind(disk);
    disk.remove = (path) => {
      burn();
      remove(path);
    };
    return disk;
  }

  #rot(): void {
    if (!this.#rots) return;
    const { random, world } = this;
    const durable = places(world.store).filter(({ segment, offset, bytes }) => offset + bytes <= segment.durableOffset);
    if (durable.length === 0) return;
    const place = random.pick(durable);
    const byte = random.chance(0.7) ? random.below(Math.min(place.bytes, 40)) : random.below(place.bytes);
    flipInMemory(place, byte, random.below(8));
    this.#isRotten = true;
    this.#note('rot', `${place.key} byte ${byte} of ${place.bytes}, segment ${place.segment.id} at ${place.offset}`);
  }

  /** Checks that a log cursor visits every stored version, in order. */
  #checkCursor(when: string): void {
    const { world, model, random } = this;
    const afterLsn = random.below(world.store.lastLsn + 1);
    const missing = new Map<number, string>();
    for (const name of model.names()) {
      const { lsn, state } = model.held(name);
      if (state !== undefined && lsn > afterLsn && !this.#dropping.has(model.partitionOf(name))) missing.set(lsn, name);
    }
    const cursor = world.store.logCursor(afterLsn);
    let last = afterLsn;
    while (cursor.next()) {
      if (cursor.lsn <= last) throw new Error(`${when}: LSN ${cursor.lsn} follows ${last}`);
      last = cursor.lsn;
      missing.delete(last);
    }
    for (const [lsn, name] of missing)
      throw new Error(`${when}: a cursor from ${afterLsn} missed ${name} at LSN ${lsn}`);
  }

  #checkAll(when: string): void {
    for (const name of this.model.names()) this.#check(name, when);
    this.#checkCursor(when);
    for (let partition = 0; partition < this.partitions; partition++) {
      const watermark = this.world.store.partitionVersions.watermarkOf(partition);
      const expected = this.model.watermark(partition);
      if (JSON.stringify(watermark) !== JSON.stringify(expected)) {
        throw new Error(`${when}: floor ${JSON.stringify(watermark)}, expected ${JSON.stringify(expected)}`);
      }
    }
  }

  #check(name: string, when: string): void {
    const { model } = this;
    const partition = model.partitionOf(name);
    if (this.#dropping.has(partition)) return;
    const { state } = model.held(name);
    if (name.startsWith('c')) {
      const actual = this.#sumOf(name);
      const expected = state === undefined ? undefined : `@${state.stamp.counter} ${state.expiresAtMs}`;
      if (actual !== expected) throw new Error(`${when}: ${name} is ${actual}, expected ${expected}`);
      return;
    }
    const actual = this.#read(name);
    if (textOf(actual) === textOf(state)) return;
    if (state === undefined && isPurgedBy(model.watermark(partition), actual)) {
      // A late duplicate of a purged version is equivalent to an absent key.
      this.done.set('late-copy', (this.done.get('late-copy') ?? 0) + 1);
      model.set(name, { lsn: this.#lsnOf(name), state: actual });
      return;
    }
    throw new Error(`${when}: ${name} is ${textOf(actual)}, expected ${textOf(state)}`);
  }

  #sumOf(name: string): string | undefined {
    const [counter, node, generation] = name.split('/');
    const bytes = bytesOf(counter);
    const list = new CounterEntryList();
    this.world.store.entries.collectEntries(this.#counterHash(counter), viewOf(bytes), 0, bytes.length, list);
    const index = list.find(Number(node), Number(generation));
    return index === -1 ? undefined : `@${list.counter(index)} ${list.addedLow(index)}`;
  }
}

function hashesOf({ segments }: LogSnapshot): number[] {
  return segments.map(({ segment, bytes }) => contentHash(segment.view, 0, bytes & ~3));
}

function textOf(state: SerialState | undefined): string {
  if (state === undefined) return 'nothing';
  const { promised, accepted, isVote, content, stamp, expiresAtMs, value } = state;
  if (promised.counter === 0 && content === SerialContent.never) return 'nothing';
  const ballots = promised.counter === 0 ? '' : `b${promised.counter}/b${accepted.counter} ${isVote}`;
  const at = content === SerialContent.never ? '' : `@${stamp.counter}/${stamp.node}`;
  const hash = Buffer.from(value)
    .toString('latin1', 0, 12)
    .replace(/[^ -~]/g, '.');
  return `${ballots} ${content} ${at} x${expiresAtMs} ${value.length}:${hash}`;
}
