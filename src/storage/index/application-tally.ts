import { keyPrefixOf, type WireApplication } from '@memdb/protocol';

/** A sum over the records of the index that can be counted anew partition by partition. */
export class PartitionSum {
  readonly byPartition: Float64Array;
  total = 0;

  constructor(partitions: number) {
    this.byPartition = new Float64Array(partitions);
  }

  /** Hot path. */
  add(partition: number, amount: number): void {
    this.byPartition[partition] += amount;
    this.total += amount;
  }

  clear(partition: number): void {
    this.add(partition, -this.byPartition[partition]);
  }
}

/** The bytes that this node stores of one application, tombstones included. */
export class ApplicationTally extends PartitionSum {
  application: WireApplication;
  readonly prefix: Uint8Array;
  /** The parts of those bytes in records without a value, in counters that expire, and in what is kept for retries. */
  readonly deleted: PartitionSum;
  readonly expiringCounters: PartitionSum;
  readonly forgettable: PartitionSum;
  /** How many keys of its main store have a value, other than a space. */
  readonly plainKeys: PartitionSum;
  readonly serialKeys: PartitionSum;
  /** Grows with each change of a figure. */
  changes = 0;
  /** What relieves the application now (docs/design/applications.md#relief). Only its use in the whole cluster tells. */
  isHalfFull = false;
  needsForgetting = false;
  /** When the scan last found an expired value of it, and an expired counter, on the monotonic clock. */
  expiredFoundMs: number = Number.NEGATIVE_INFINITY;
  expiredCounterFoundMs: number = Number.NEGATIVE_INFINITY;

  constructor(application: WireApplication, partitions: number) {
    super(partitions);
    this.application = application;
    this.prefix = Buffer.from(keyPrefixOf(application.name));
    this.deleted = new PartitionSum(partitions);
    this.expiringCounters = new PartitionSum(partitions);
    this.forgettable = new PartitionSum(partitions);
    this.plainKeys = new PartitionSum(partitions);
    this.serialKeys = new PartitionSum(partitions);
  }

  /** Whether the eviction of the node must leave its keys alone. */
  get isSpared(): boolean {
    return this.application.eviction !== 'allkeys-lru';
  }

  override clear(partition: number): void {
    super.clear(partition);
    for (const sum of [this.deleted, this.expiringCounters, this.forgettable, this.plainKeys, this.serialKeys])
      sum.clear(partition);
    this.changes++;
  }
}
