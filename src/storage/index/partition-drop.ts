import { readCounter, viewOf, writeCounter } from '@memdb/protocol';
import type { BackgroundBudget, BackgroundTask } from '../log/background-budget.js';
import { PARTITION_END_POSITION, unmixHash } from './hash-table.js';
import type { KeyDirectory } from './key-directory.js';

const DROPPED_PARTITION_META_PREFIX = 'dropped/';
/** The work of scanning an index slot: each erased key costs a cache miss or two. */
const UNITS_PER_SLOT = 1.5;

/** Name of the meta record that says up to which LSN a partition was dropped. */
export function droppedPartitionMetaName(partition: number): string {
  return `${DROPPED_PARTITION_META_PREFIX}${partition}`;
}

/** Parses the partition number from a meta record name of the form `dropped/N`; undefined for any other name. */
export function partitionOfDropMeta(name: string): number | undefined {
  return name.startsWith(DROPPED_PARTITION_META_PREFIX)
    ? Number(name.slice(DROPPED_PARTITION_META_PREFIX.length))
    : undefined;
}

export function encodeDroppedLsn(lsn: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeCounter(viewOf(bytes), 0, lsn);
  return bytes;
}

export function decodeDroppedLsn(bytes: Uint8Array): number {
  if (bytes.length !== 8) throw new Error(`a drop of ${bytes.length} bytes is not understood`);
  return readCounter(viewOf(bytes), 0);
}

/**
 * Erases one slice of a dropped partition's keys from the index: about `slots` slots, from scan position `from` on.
 * Keys written after the drop stay. Returns the position to continue from, or `PARTITION_END_POSITION`.
 */
export function eraseDroppedPartitionKeys(
  directory: KeyDirectory,
  partition: number,
  from: number,
  slots: number,
): number {
  const { index, segments } = directory;
  const droppedLsn = directory.dropped[partition];
  const dropped: { readonly hash: number; readonly location: number }[] = [];
  const end = index.scanHashRange(partition, from, slots, (mixed, location) => {
    const lsn = segments.segmentAt(location).lsnAt(segments.offsetAt(location));
    if (lsn <= droppedLsn) dropped.push({ hash: unmixHash(mixed), location });
  });
  for (const { hash, location } of dropped) directory.erase(hash, location);
  return end;
}

/** Erases dropped partitions in slices, so that a million keys do not block the event loop. */
export class PartitionDrops {
  readonly #directory: KeyDirectory;
  readonly #background: BackgroundBudget;
  readonly #jobs: { readonly partition: number; readonly done: () => void; position: number }[] = [];

  constructor(directory: KeyDirectory, background: BackgroundBudget) {
    this.#directory = directory;
    this.#background = background;
  }

  /**
   * Starts erasing a dropped partition's keys from the index, and calls `done` when they are gone. Call after logging
   * the drop.
   */
  begin(partition: number, done: () => void): void {
    this.#jobs.push({ partition, done, position: 0 });
    this.#background.add(this.#eraseNextSlice);
  }

  readonly #eraseNextSlice: BackgroundTask = (units) => {
    const job = this.#jobs[0];
    job.position = eraseDroppedPartitionKeys(
      this.#directory,
      job.partition,
      job.position,
      Math.ceil(units / UNITS_PER_SLOT),
    );
    if (job.position === PARTITION_END_POSITION) {
      this.#jobs.shift();
      this.#directory.index.shrink(job.partition);
      job.done();
    }
    return this.#jobs.length > 0;
  };
}
