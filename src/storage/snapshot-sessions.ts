import type { Timer, Timers } from '../ports/timers.js';
import type { LogSnapshot, SnapshotSegment } from './log/log-snapshot.js';
import type { Store } from './store.js';

/** Backups that a node serves at once. Each keeps the segments of its snapshot from being compacted. */
export const SNAPSHOTS_MAX = 2;

/** A backup's snapshot is released after this long without a request. */
export const SNAPSHOT_IDLE_MS = 30_000;

/** A snapshot that a backup reads in chunks. */
export interface SnapshotSession {
  readonly id: number;
  readonly lastLsn: number;
  readonly segments: readonly SnapshotSegment[];
}

interface OpenSnapshot {
  readonly snapshot: LogSnapshot;
  timer: Timer;
  /** The connection of its last request. */
  reader?: { readonly closed: boolean };
}

/** Delay between attempts to take a snapshot while compaction prevents one. The attempts end after two seconds. */
const RETRY_MS = 10;
const SNAPSHOT_ATTEMPTS_MAX = 200;

/**
 * The open snapshots of a node. Chunks are addressed by segment and offset, and can be read in any order and
 * repeatedly, so the reader sets the pace. An idle session is closed.
 */
export class SnapshotSessions {
  readonly #store: Store;
  readonly #timers: Timers;
  readonly #open: Map<number, OpenSnapshot> = new Map();
  #lastId: number;
  #opening = 0;

  /**
   * Creates an empty set of sessions. `firstId` must be random, so that an id from before a restart matches no new
   * session.
   */
  constructor(store: Store, timers: Timers, firstId: number) {
    this.#store = store;
    this.#timers = timers;
    this.#lastId = firstId;
  }

  /** Whether the limit on open snapshots is reached. */
  get full(): boolean {
    return this.#open.size + this.#opening >= SNAPSHOTS_MAX;
  }

  get count(): number {
    return this.#open.size;
  }

  noteReader(id: number, reader: { readonly closed: boolean }): void {
    const open = this.#open.get(id);
    if (open !== undefined) open.reader = reader;
  }

  /** Makes room by ending a session whose connection has closed. While there is room, its reader may dial again and go on. */
  makeRoom(): void {
    for (const [id, { reader }] of this.#open) if (this.full && reader?.closed === true) this.close(id);
  }

  /** Syncs the log and takes a snapshot. `done` gets undefined if none could be taken. */
  open(done: (session: SnapshotSession | undefined) => void): void {
    this.#opening++;
    this.#store.syncNow(() => {
      // Compaction is paused only after the sync, because on a full disk the sync waits for compaction to free space.
      this.#store.pauseCompaction();
      this.#takeSnapshotWithRetries(SNAPSHOT_ATTEMPTS_MAX, done);
    });
  }

  /** A view of `length` bytes at `offset` of a segment; undefined for an unknown session, segment or range. */
  read(id: number, segmentId: number, generation: number, offset: number, length: number): Uint8Array | undefined {
    const found = this.#touchSession(id)?.segments.find(
      ({ segment }) => segment.id === segmentId && segment.generation === generation,
    );
    if (found === undefined || offset + length > found.bytes) return undefined;
    if (found.segment.retired) throw new Error(`invariant: segment ${segmentId} went although a snapshot pins it`);
    return found.segment.bytes.subarray(offset, offset + length);
  }

  /** Unpins a segment that the reader has finished; may be repeated. False for an unknown session. */
  unpin(id: number, segmentId: number, generation: number): boolean {
    const snapshot = this.#touchSession(id);
    snapshot?.unpin(segmentId, generation);
    return snapshot !== undefined;
  }

  /** Ends a session. An unknown id is ignored. */
  close(id: number): void {
    const open = this.#open.get(id);
    if (open === undefined) return;
    this.#open.delete(id);
    this.#timers.stop(open.timer);
    open.snapshot.release();
  }

  stop(): void {
    for (const id of [...this.#open.keys()]) this.close(id);
  }

  /** Returns the snapshot of a session and restarts its idle timer. */
  #touchSession(id: number): LogSnapshot | undefined {
    const open = this.#open.get(id);
    if (open === undefined) return undefined;
    this.#timers.stop(open.timer);
    open.timer = this.#startIdleTimer(id);
    return open.snapshot;
  }

  #takeSnapshotWithRetries(tries: number, done: (session: SnapshotSession | undefined) => void): void {
    const lastLsn = this.#store.syncedLsn;
    const snapshot = this.#store.snapshot();
    if (snapshot === undefined && tries > 0) {
      this.#timers.start(RETRY_MS, () => this.#takeSnapshotWithRetries(tries - 1, done));
      return;
    }
    this.#opening--;
    this.#store.resumeCompaction();
    if (snapshot === undefined) {
      done(undefined);
      return;
    }
    this.#lastId = (this.#lastId + 1) >>> 0;
    const id = this.#lastId;
    this.#open.set(id, { snapshot, timer: this.#startIdleTimer(id) });
    done({ id, lastLsn, segments: snapshot.segments });
  }

  #startIdleTimer(id: number): Timer {
    return this.#timers.start(SNAPSHOT_IDLE_MS, () => this.close(id));
  }
}
