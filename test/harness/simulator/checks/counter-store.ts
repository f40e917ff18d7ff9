import { CounterEntryList, counterHash, partitionOfHash } from '@memdb/protocol';
import { addToEntry, CounterSum } from '../../../../src/counters/sum.js';
import { RecordKind } from '../../../../src/model/record.js';
import { bytesOf, type StorageSettings, StorageWorld, viewOf } from '../../support/storage-world.js';

/** One counter entry as text, for messages and comparisons: node/generation, stamp and sums. */
export type EntryText = string;

/** A store that adds to counters as the member `self` would, without a node around it. */
export class CounterStore {
  readonly world: StorageWorld;
  readonly self: number;
  #starts = 1;
  /** The Lamport counter for its stamps. */
  clock = 0;

  constructor(seed: number, self: number, settings: StorageSettings = {}) {
    this.world = new StorageWorld(seed, { partitions: 4, ...settings });
    this.self = self;
    this.world.store.entries.loadGenerations(self, this.#starts);
  }

  /** Crashes the store and opens it again. */
  restart(powerLoss: boolean): void {
    this.world.crash({ powerLoss });
    this.world.open();
    this.world.store.entries.loadGenerations(this.self, ++this.#starts);
  }

  hashOf(name: string): number {
    const bytes = bytesOf(name);
    return counterHash(bytes, viewOf(bytes), 0, bytes.length, this.world.store.placement.hashSeed);
  }

  partitionOf(name: string): number {
    return partitionOfHash(this.hashOf(name), this.world.store.placement.partitions);
  }

  list(name: string): CounterEntryList {
    const list = new CounterEntryList();
    const bytes = bytesOf(name);
    this.world.store.entries.collectEntries(this.hashOf(name), viewOf(bytes), 0, bytes.length, list);
    return list;
  }

  entries(name: string): EntryText[] {
    return textOf(this.list(name));
  }

  value(name: string): bigint {
    const sum = new CounterSum();
    sum.setToSumOf(this.list(name), 0);
    return BigInt(sum.high) * 2n ** 32n + BigInt(sum.low);
  }

  /** Adds to this store's own entry. */
  add(name: string, amount: bigint): void {
    const { store } = this.world;
    const bytes = bytesOf(name);
    this.world.untilAdmitted(store.entries.entryRecordBytes(bytes.length), RecordKind.counterEntry);
    const list = this.list(name);
    const generation = store.entries.generationOf(this.partitionOf(name));
    if (list.find(this.self, generation) === -1) list.push(this.self, generation, 0, 0, 0, 0, 0);
    const magnitude = amount < 0n ? -amount : amount;
    const index = list.find(this.self, generation);
    this.clock = Math.max(this.clock, store.highestLamportCounter()) + 1;
    const [high, low] = [Number(magnitude >> 32n), Number(magnitude & 0xffffffffn)];
    if (!addToEntry(list, index, this.clock, high, low, amount < 0n)) throw new Error('the sum of an entry overflows');
    store.entries.append(this.hashOf(name), bytes, 0, bytes.length, list, index);
  }

  /** Ingests the log of `from`, as a stream would deliver it. Returns the number of refused records. */
  catchUp(from: CounterStore, afterLsn: number = 0): number {
    const cursor = from.world.store.logCursor(afterLsn);
    let refused = 0;
    while (cursor.next()) {
      if (cursor.kind === RecordKind.meta) continue;
      const { segment, offset, bytes } = cursor;
      this.world.untilAdmitted(bytes, cursor.kind);
      const run = segment.bytes.slice(offset, offset + bytes);
      const { store } = this.world;
      const count = (): void => {
        refused++;
      };
      store.ingestRun(
        {
          bytes: run,
          view: viewOf(run),
          start: 0,
          end: bytes,
          generation: segment.generation,
          offset,
          source: 'stream',
          wallMs: 0,
        },
        count,
      );
    }
    return refused;
  }
}

export function textOf(list: CounterEntryList): EntryText[] {
  const texts: EntryText[] = [];
  for (let index = 0; index < list.count; index++) {
    const added = (BigInt(list.addedHigh(index)) << 32n) + BigInt(list.addedLow(index));
    const subtracted = (BigInt(list.subtractedHigh(index)) << 32n) + BigInt(list.subtractedLow(index));
    texts.push(`${list.node(index)}/${list.generation(index)} @${list.counter(index)} +${added} -${subtracted}`);
  }
  return texts.sort();
}
