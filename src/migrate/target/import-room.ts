import { bytesOfEntry, counterOfEntry, type EntryOrRejection, type StoreEntry } from '../entry.js';
import { idOf } from '../key-address.js';
import type { Selection } from '../selection.js';
import type { RedisSource } from '../source/redis-source.js';
import { sampleKeys } from '../survey/redis-survey.js';
import { type Demand, type EntrySize, sizeOf } from './demand.js';
import { type FitOptions, Room, type RoomOptions } from './room.js';
import { keyEntryOf } from './whole-keys.js';

/** The room is checked for so many entries at a time, or for so many bytes. */
const BATCH_ENTRIES = 256;
const BATCH_BYTES: number = 1024 * 1024;

interface ImportRoomOptions extends RoomOptions {
  readonly keepsExisting: boolean;
  readonly mergesSpaces: boolean;
  readonly skipsSizeCheck: boolean;
}

/** Keeps an import from filling a cluster, and notices if the cluster evicts keys meanwhile. */
export class ImportRoom {
  /** The ids of the large collections that the import must skip, since the cluster has them as they are. */
  unchanged: ReadonlySet<string> = new Set();
  readonly #first: Room;
  readonly #options: ImportRoomOptions;
  /** The room as it was last read, and all that has been admitted since. */
  #room: Room;
  #admitted: Demand;
  readonly #databases: Set<number> = new Set();

  static async open(options: ImportRoomOptions): Promise<ImportRoom> {
    return new ImportRoom(await Room.read(options), options);
  }

  private constructor(room: Room, options: ImportRoomOptions) {
    this.#first = room;
    this.#room = room;
    this.#admitted = room.newDemand();
    this.#options = options;
  }

  /** Whether it is worth reading the source once more, to learn its size before the first write. */
  get wantsSize(): boolean {
    return !this.#options.skipsSizeCheck && this.#first.isLimited;
  }

  /** Throws `CliError` unless all entries of a file fit. */
  async requireForFile(read: () => AsyncIterable<EntryOrRejection>): Promise<void> {
    const demand = this.#first.newDemand();
    for await (const line of read()) this.#add(demand, line);
    await this.#requireForSource(demand, read);
  }

  /** Throws `CliError` unless the keys of a server fit, as a sample of them shows. */
  async requireForServer(
    source: RedisSource,
    selection: Selection,
    read: () => AsyncIterable<EntryOrRejection>,
  ): Promise<void> {
    const demand = this.#first.newDemand();
    const sizes: EntrySize[] = [];
    await sampleKeys(source, selection, {
      add: (line, elementCount) => {
        const entry = keyEntryOf(line);
        if (entry !== undefined) sizes.push({ ...sizeOf(entry, elementCount), key: new Uint8Array(entry.key) });
      },
      scaled: async (examine) => {
        const weight = await examine();
        for (const size of sizes.splice(0)) demand.addSize(size, weight);
      },
    });
    await this.#requireForSource(demand, read);
  }

  async #requireForSource(demand: Demand, read: () => AsyncIterable<EntryOrRejection>): Promise<void> {
    const options: FitOptions = { ...this.#options, entries: () => keyEntriesOf(read()) };
    const { unchanged, prepare } = await this.#first.require(demand, 'nothing is stored', options);
    this.unchanged = unchanged;
    await prepare();
  }

  /** Passes the lines on in batches, and throws `CliError` before one that does not fit. `flush` waits for the writes so far. */
  async *admit(
    lines: AsyncIterable<EntryOrRejection>,
    flush: () => Promise<void>,
  ): AsyncGenerator<readonly EntryOrRejection[], void, undefined> {
    let batch: EntryOrRejection[] = [];
    let bytes = 0;
    for await (const line of lines) {
      const entry = keyEntryOf(line);
      bytes += entry === undefined ? 0 : bytesOfEntry(entry);
      if (batch.push(line) < BATCH_ENTRIES && bytes < BATCH_BYTES) continue;
      yield await this.#admitBatch(batch, flush);
      [batch, bytes] = [[], 0];
    }
    if (batch.length > 0) yield await this.#admitBatch(batch, flush);
  }

  /** Says which of the databases have evicted keys during the import. By default, they are those of the admitted entries. */
  losses(databases: readonly number[] = [...this.#databases]): Promise<string[]> {
    return this.#first.losses(databases);
  }

  async #admitBatch(
    batch: readonly EntryOrRejection[],
    flush: () => Promise<void>,
  ): Promise<readonly EntryOrRejection[]> {
    for (const line of batch) this.#add(this.#admitted, line);
    for (const database of this.#admitted.extended) this.#databases.add(database);
    if (this.#options.skipsSizeCheck || this.#room.fits(this.#admitted)) return batch;
    // The estimate counts keys that were only replaced, so the nodes are asked what is really left.
    await flush();
    this.#room = await Room.read(this.#options);
    this.#admitted = this.#room.newDemand();
    for (const line of batch) this.#add(this.#admitted, line);
    const outcome = `the import has stopped before ${batch[0].place}`;
    await (await this.#room.require(this.#admitted, outcome, this.#options)).prepare();
    return batch;
  }

  #add(demand: Demand, line: EntryOrRejection): void {
    if (!('entry' in line) || line.entry.kind === 'library') return;
    const { entry } = line;
    if (entry.expiresAtMs !== undefined && entry.expiresAtMs <= this.#options.nowMs()) return;
    if (entry.kind === 'counter') demand.addCounter(counterOfEntry(entry));
    else if (entry.kind === 'key' || !this.unchanged.has(idOf(entry))) demand.add(entry);
  }
}

async function* keyEntriesOf(lines: AsyncIterable<EntryOrRejection>): AsyncGenerator<StoreEntry, void, undefined> {
  for await (const line of lines) {
    const entry = keyEntryOf(line);
    if (entry !== undefined) yield entry;
  }
}
