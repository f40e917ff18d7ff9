import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { PAGE_KEY_BYTES, type Page } from '../model/page.js';
import { paddedRecordBytes, RECORD_HEADER_BYTES, RecordKind } from '../model/record.js';
import type { Timers } from '../ports/timers.js';
import type { Turn } from '../ports/turn.js';
import type { OutgoingStream } from '../replicas/outgoing-stream.js';
import type { Store } from '../storage/store.js';

export interface PageStagingOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly streams: readonly (OutgoingStream | undefined)[];
}

export interface PagesToStage {
  readonly hash: number;
  readonly runs: readonly (() => readonly Page[])[];
  /** Whether a majority must have all pages at the end. A root needs that if it does not follow them on the streams. */
  readonly awaitsMajority: boolean;
  readonly isWanted: () => boolean;
  /** `too-long`: a page fits into no segment. */
  readonly done: (outcome: 'staged' | 'stuck' | 'too-long') => void;
}

const POLL_MS = 1;
/** Pages are given up if log or replicas have taken none for this long. */
const PATIENCE_MS = 5000;

/**
 * Logs and streams pages ahead of their root, as fast as the log prepares its files. A run begins only when a majority has the
 * one before the last. So the other keys, which share the log and the streams, wait for little.
 */
export function stagePages(options: PageStagingOptions, staged: PagesToStage): void {
  const { timers, turn, store, sets } = options;
  const { hash, runs, awaitsMajority, isWanted, done } = staged;
  const lsns = [0, 0];
  let [next, pages, at, progressMs] = [0, [] as readonly Page[], 0, turn.nowMs];
  const goOn = (): void => {
    if (!isWanted()) return;
    const set = sets.ofHash(hash);
    store.pages.renewPagePins(hash);
    if (at === pages.length && next < runs.length && isAtMajority(options, set, lsns[next]))
      [pages, at] = [runs[next++](), 0];
    for (; at < pages.length && logPage(options, set, hash, pages[at]); at++)
      [progressMs, lsns[next + 1]] = [turn.nowMs, store.lastLsn];
    turn.wake();
    const isLogged = at === pages.length;
    const isDiskFull = !isLogged && store.admission(RECORD_HEADER_BYTES, RecordKind.tombstone) === 'disk-full';
    if (isLogged && next === runs.length && (!awaitsMajority || isAtMajority(options, set, lsns[next + 1])))
      done('staged');
    else if (!isLogged && recordBytesOf(pages[at]) > store.recordBytesMax) done('too-long');
    else if (isDiskFull || turn.nowMs - progressMs > PATIENCE_MS) done('stuck');
    else timers.start(POLL_MS, goOn);
  };
  goOn();
}

const recordBytesOf = ({ body }: Page): number => paddedRecordBytes(RECORD_HEADER_BYTES + PAGE_KEY_BYTES + body.length);

/** Appends a page to the log and to the streams. Returns false if there is no room. */
export function logPage(options: PageStagingOptions, set: ReplicaSet, hash: number, page: Page): boolean {
  if (options.store.appendPage(hash, page) === 0) return false;
  streamLastRecord(options, set);
  return true;
}

/** Hot path. */
export function streamLastRecord({ self, store, streams }: PageStagingOptions, { members }: ReplicaSet): void {
  const { appended, lastLsn } = store;
  for (let at = 0; at < members.length; at++)
    if (members[at] !== self) streams[members[at]]?.enqueue(appended.segment, appended.offset, appended.bytes, lastLsn);
}

function isAtMajority({ self, store, streams }: PageStagingOptions, { members }: ReplicaSet, lsn: number): boolean {
  const holders = members.filter(
    (member) => (member === self ? store.durableLsn : (streams[member]?.acknowledgedLsn ?? 0)) >= lsn,
  );
  return 2 * holders.length > members.length;
}
