import type { BrokenPromises } from './broken-promise.js';
import { byKey, endOf, type History, isQuorumWrite, type ScanEvent, type WriteEvent } from './history.js';
import { isRestoredKey } from './restored-keys.js';

/**
 * A scan returns every key that exists throughout the scan, and none that is surely absent throughout
 * (docs/design/quorum.md#reads). Keys that are written, deleted or expire meanwhile may appear or not. With `evicts`,
 * any key may be missing. Serial keys have their own history.
 */
export function checkScans(
  history: History,
  isSerial: (key: string) => boolean,
  evicts: boolean,
  broken: BrokenPromises,
): void {
  const writes = byKey(history.writes.filter(({ outcome }) => outcome !== 'not-applied'));
  for (const scan of history.scans) {
    for (const [key, keyWrites] of writes) {
      if (!key.startsWith(scan.prefix)) continue;
      const state = stateThroughout(scan, keyWrites);
      if (state === 'there' && !evicts && !scan.keys.has(key)) {
        broken.add(`a scan (${scan.begun}–${scan.ended}) does not name it although it was there throughout`, key);
      }
      if (state === 'away' && scan.keys.has(key)) {
        broken.add(`a scan (${scan.begun}–${scan.ended}) names it although it was away throughout`, key);
      }
    }
    for (const key of scan.keys) {
      if (!writes.has(key) && !isSerial(key) && !isRestoredKey(key))
        broken.add('a scan names it although nobody wrote it', key);
      if (!key.startsWith(scan.prefix)) broken.add(`a scan of "${scan.prefix}" names it`, key);
    }
  }
  for (const folder of history.folders)
    if ([...folder.keys].every((key) => stateThroughout(folder, writes.get(key) ?? []) === 'away'))
      broken.add(
        `a range (${folder.begun}–${folder.ended}) shows this folder, which was empty throughout`,
        folder.prefix,
      );
}

/** One counter with its adds and reads. `begun` and `answered` are moments of its history. */
export interface CountedName {
  readonly name: string;
  readonly adds: readonly {
    readonly level: number;
    readonly begun: number;
    readonly answered: number;
    readonly outcome: string;
  }[];
  /** Quorum reads only. */
  readonly reads: readonly { readonly value: bigint; readonly answered: number }[];
}

/**
 * A scan returns each counter exactly once that a majority held when it began: one with an add acknowledged above
 * `one`, or with a nonzero quorum read. It returns no counter without adds. `forgets`: acknowledged adds may be lost.
 */
export function checkCounterScan(
  names: readonly string[],
  begun: number,
  counters: readonly CountedName[],
  forgets: boolean,
  broken: BrokenPromises,
): void {
  const named = new Set(names);
  if (named.size !== names.length) broken.add(`a scan of counters (${begun}) names one twice: ${names.join()}`);
  for (const { name, adds, reads } of counters) {
    const isHeld =
      adds.some((add) => isQuorumWrite(add) && add.answered < begun) ||
      reads.some(({ value, answered }) => value !== 0n && answered < begun);
    if (isHeld && !forgets && !named.has(name)) broken.add(`a scan of counters (${begun}) does not name it`, name);
    if (adds.length > 0) named.delete(name);
  }
  for (const name of named) broken.add(`a scan of counters (${begun}) names it although nobody added to it`, name);
}

function stateThroughout(scan: ScanEvent, writes: readonly WriteEvent[]): 'there' | 'away' | 'unclear' {
  const settled = writes.filter((write) => isQuorumWrite(write) && write.answered < scan.begun);
  // A write that ended before the latest acknowledged write began was overwritten.
  const newest = settled.reduce((latest, { begun }) => Math.max(latest, begun), 0);
  const effective = writes.filter((write) => write.begun < scan.ended && endOf(write) >= newest);
  if (newest === 0 && effective.length > 0) return 'unclear';
  if (effective.every(({ value, ttlMs }) => value !== undefined && ttlMs === 0)) {
    return effective.length > 0 ? 'there' : 'away';
  }
  return effective.every(({ value }) => value === undefined) ? 'away' : 'unclear';
}
