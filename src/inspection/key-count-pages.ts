import { type CountedKeys, type KeyCountPage, Namespace, type ScanPlace } from '@memdb/protocol';
import { decodeRoot } from '../collections/collection.js';
import { AbsentPageError, PageReader } from '../collections/page-reader.js';
import { Space } from '../collections/spaces/space.js';
import { databaseAt } from '../model/database-prefix.js';
import { isHiddenKey } from '../model/libraries-key.js';
import { latin1Of } from '../model/page.js';
import { RecordKind } from '../model/record.js';
import { holdsSpace } from '../model/serial-record.js';
import { FoundRecord } from '../storage/index/found-record.js';
import { PARTITION_END_POSITION } from '../storage/index/hash-table.js';
import type { Store } from '../storage/store.js';

/** The work of one page, about two milliseconds, in keys. */
const PAGE_WORK = 2048;
/** What a look at an empty part of the index costs, what opening a space does, and how much of its fuel makes one more. */
const [WINDOW_WORK, SPACE_WORK, FUEL_PER_WORK] = [4, 16, 200];
const NO_BYTES = new Uint8Array(0);

type Counts = Pick<CountedKeys, 'keys' | 'names'>;
const [ONE_KEY, NOTHING]: Counts[] = [1, 0].map((keys) => ({ keys, names: keys }));

/** Counts some of the keys of database 0 that this node holds, from a place of a scan on. `nowMs` is the wall clock. */
export function readKeyCountPage(from: ScanPlace, prefix: Uint8Array, store: Store, nowMs: number): KeyCountPage {
  const { scanWindow: window, applications } = store;
  const [record, pages] = [new FoundRecord(), new PageReader(store.pages)];
  const byPartition = new Map<number, Map<string, Counts>>();
  let { partition, position, after } = from;
  let work = 0;
  const isSpent = (): boolean => work + pages.work.spent / FUEL_PER_WORK >= PAGE_WORK;
  const count = (place: number): void => {
    record.read(window.segmentOf(place), window.offsetOf(place), window.keyLengthOf(place));
    const { bytes, view, offset, keyStart, keyLength, expiresAtMs } = record;
    if (record.kind !== RecordKind.value || (expiresAtMs !== 0 && expiresAtMs <= nowMs)) return;
    if (databaseAt(view, keyStart, keyLength) !== 0 || isHiddenKey(bytes, keyStart, keyLength)) return;
    // A flipped bit could lead the read of a root anywhere.
    if (record.serial && record.head.isCollection) record.verify();
    const isSpace = holdsSpace(view, offset);
    if (isSpace) work += SPACE_WORK;
    const owner = applications.ownerOfRecord(view, offset)?.application.name ?? '';
    const counts = byPartition.getOrInsertComputed(partition, () => new Map());
    const [sum, one] = [counts.get(owner) ?? NOTHING, isSpace ? countsOfSpace(record, pages, nowMs) : ONE_KEY];
    counts.set(owner, { keys: sum.keys + one.keys, names: sum.names + one.names });
  };
  while (partition < store.placement.partitions && !isSpent()) {
    window.collect(partition, position, after, prefix, Namespace.key);
    let done = 0;
    while (done < window.count && (done === 0 || !isSpent())) count(done++);
    work += WINDOW_WORK + window.seen;
    const isCut = window.truncated || done < window.count;
    [position, after] = isCut ? [window.positionOf(done - 1), window.keyOf(done - 1)] : [window.end, NO_BYTES];
    if (position >= PARTITION_END_POSITION) [partition, position] = [partition + 1, 0];
  }
  const next = { partition, position, after: Buffer.from(after).toString('base64') };
  return {
    counts: [...byPartition].flatMap(([partition, counts]) =>
      [...counts].map(([application, sum]) => ({ partition, application, ...sum })),
    ),
    next: partition < store.placement.partitions ? next : undefined,
  };
}

/** Jobs come and go, so they count as nothing. A space has 0 keys while this replica lacks a page that the count needs. */
function countsOfSpace({ bytes, valueStart, valueLength }: FoundRecord, pages: PageReader, nowMs: number): Counts {
  try {
    const space = new Space(pages, decodeRoot(latin1Of(bytes, valueStart, valueStart + valueLength)).collection);
    space.nowMs = nowMs;
    return space.size === 0 && space.jobs !== undefined ? NOTHING : { keys: space.size, names: 1 };
  } catch (error) {
    if (error instanceof AbsentPageError) return { keys: 0, names: 1 };
    throw error;
  }
}
