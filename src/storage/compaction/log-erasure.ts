import { RecordKind } from '../../model/record.js';
import { keepsReplies } from '../../model/retry-bytes.js';
import { deletedOrExpiredAtMs } from '../../model/serial-record.js';
import { IndexWalk } from '../index/index-walk.js';
import type { KeyDirectory } from '../index/key-directory.js';
import type { ActiveLog, LogFiles } from '../log/active-log.js';
import type { Segment } from '../log/segment.js';
import { COMPACTED_ID_FIRST } from '../log/segment-header.js';

/** The index has no record up to `lsn` any more that keeps replies, or whose value had expired at `wallMs`. */
export interface Released {
  readonly lsn: number;
  readonly wallMs: number;
}

/** Free space that a rewrite asks for, in segments: for its outputs, and for the files that it keeps from being recycled. */
const ROOM_SEGMENTS = 3;

/**
 * The part of an erasure that concerns the log (docs/design/log.md#erasure): it has compaction rewrite every segment that may hold
 * a dead record, and lets no old file be used again.
 */
export class LogErasure {
  /** Names the erasure for which this node's proposers rewrite each bucket with a dead record; 0 if there is none. */
  ofBuckets = 0;
  /** The exports that keep pages of an earlier state alive. */
  readonly readers: Set<object> = new Set();
  /** The segments that are still to be rewritten, oldest first. */
  #wanted: Segment[] = [];
  #released: Released | undefined;
  #steps: Generator<void, void> | undefined;
  readonly #directory: KeyDirectory;
  readonly #log: ActiveLog;
  readonly #files: LogFiles | undefined;

  constructor(directory: KeyDirectory, log: ActiveLog, files: LogFiles | undefined) {
    this.#directory = directory;
    this.#log = log;
    this.#files = files;
  }

  get bytesLeft(): number {
    return this.#wanted.reduce((sum, { retired, tail }) => (retired ? sum : sum + tail), 0);
  }

  /** Returns a function that visits the records in about so many slots of the index, and says whether a pass has ended. */
  walkIndex(visit: (segment: Segment, offset: number) => void): (slots: number) => boolean {
    const { index, segments } = this.#directory;
    const walk = new IndexWalk(index, () => false);
    return (slots) =>
      walk.step(slots, (_mixed, location) => visit(segments.segmentAt(location), segments.offsetAt(location)));
  }

  begin(released: Released | undefined): void {
    this.#steps = this.#rewriting(released);
  }

  /** Call periodically after `begin`, until it has ended. */
  step(): 'rewriting' | 'done' | 'no-room' {
    const { supply, sealed } = this.#files ?? {};
    const isFull = supply !== undefined && (supply.full || sealed?.awaitsSpace || !supply.hasSpaceFor(this.#roomBytes));
    if (!isFull && this.#steps?.next().done === false) return 'rewriting';
    this.stop();
    return isFull ? 'no-room' : 'done';
  }

  stop(): void {
    this.ofBuckets = 0;
    this.#steps = this.#released = undefined;
    this.#wanted = [];
    this.#files?.supply.resumeRecycling();
  }

  /** The segment that compaction is to rewrite next, if one is ready. */
  nextSegment(): Segment | undefined {
    const log = this.#log;
    return this.#wanted.find((segment) => !segment.retired && log.isCompactable(segment, log.readLsn));
  }

  /** Whether a purged record hides no version any more, so that compaction need not carry it on. */
  mayDrop(segment: Segment, offset: number): boolean {
    const released = this.#released;
    const kind = segment.kindAt(offset);
    if (released === undefined || kind > RecordKind.serial || segment.lsnAt(offset) > released.lsn) return false;
    const { view } = segment;
    const goneMs = deletedOrExpiredAtMs(kind, view, offset);
    if (goneMs !== 0) return goneMs <= released.wallMs;
    return kind === RecordKind.serial && keepsReplies(view, offset);
  }

  get #roomBytes(): number {
    return ROOM_SEGMENTS * this.#log.active.fileBytes;
  }

  *#rewriting(released: Released | undefined): Generator<void, void> {
    const log = this.#log;
    const { segments, pages } = this.#directory;
    const readers = [...this.readers];
    while (readers.some((reader) => this.readers.has(reader))) yield;
    while (pages.hasUnfreedPages) yield;
    // A recycled file has old records behind its new ones, so each file that was prepared becomes a segment, and goes too.
    const firstFreshId = this.#files?.supply.stopRecycling() ?? 0;
    do yield;
    while (!log.rollOver() || log.active.id < firstFreshId);
    // A compaction that is running may have copied a record that has died since.
    const running = segments.ordered.filter(({ isCompacting }) => isCompacting);
    while (running.some(({ isCompacting, retired }) => isCompacting && !retired)) yield;
    yield* this.#rewritingAll((one) => one.id < COMPACTED_ID_FIRST || one.deadBytes > 0 || one.hasLateVersion);
    // Only now no older version is left that a purged value would have to hide.
    this.#released = released;
    yield* this.#rewritingAll((one) => one.id >= COMPACTED_ID_FIRST && one.mayHoldNeededTombstones);
  }

  /** Ends when the files of these segments have gone, and those of all that have left the log before. */
  *#rewritingAll(isWanted: (segment: Segment) => boolean): Generator<void, void> {
    const { active } = this.#log;
    this.#wanted = this.#directory.segments.ordered.filter((segment) => segment !== active && isWanted(segment));
    while (this.#wanted.some(({ retired }) => !retired)) yield;
    this.#wanted = [];
    const files = this.#files;
    if (files === undefined) return;
    const leaving = files.sealed.retiredSegments;
    while (files.sealed.retiredSegments.some((one) => leaving.includes(one))) yield;
    while (files.sealed.isRemovingFiles || files.supply.isRemovingFiles) yield;
  }
}
