import { readCounter, writeCounter } from '@memdb/protocol';
import type { Store } from '../storage/store.js';
import type { OutgoingStream } from './outgoing-stream.js';

/**
 * How often the peers' replication cursors are persisted. A stale cursor only causes harmless resending after a crash.
 */
export const CURSOR_SAVE_INTERVAL_MS = 1000;

const CURSOR_META_PREFIX = 'cursor/';

/** The persisted replication cursors: for each peer the LSN up to which it has acknowledged everything. */
export class Cursors {
  readonly #store: Store;
  readonly #savedLsnByPeer = new Map<number, number>();

  constructor(store: Store) {
    this.#store = store;
    for (const name of store.metaNames()) {
      const value = name.startsWith(CURSOR_META_PREFIX) ? store.meta(name) : undefined;
      if (value === undefined) continue;
      const view = new DataView(value.buffer, value.byteOffset, value.byteLength);
      this.#savedLsnByPeer.set(Number(name.slice(CURSOR_META_PREFIX.length)), readCounter(view, 0));
    }
  }

  /** The saved cursor of a peer; 0 if it has none. */
  savedLsnOf(peer: number): number {
    return this.#savedLsnByPeer.get(peer) ?? 0;
  }

  /** Creates the replication cursor of a new member at `lsn`, since no earlier record is meant for that member. */
  initializeCursor(peer: number, lsn: number): void {
    if (!this.#savedLsnByPeer.has(peer)) this.#persistCursor(peer, lsn);
  }

  /** Lowers a cursor, so that the records above `lsn` are sent again. */
  rewindCursor(peer: number, lsn: number): void {
    if (this.savedLsnOf(peer) > lsn) this.#persistCursor(peer, lsn);
  }

  /**
   * Persists each peer's replication cursor if it has advanced. A cursor is capped at the local synced LSN, because
   * after a crash higher LSNs are reused for other records, which the peer does not have.
   */
  save(streams: readonly (OutgoingStream | undefined)[]): void {
    for (const [peer, stream] of streams.entries()) {
      if (stream === undefined) continue;
      const cursor = Math.min(stream.cursor, this.#store.syncedLsn);
      // Saving cursors advances the log itself, which must not cause another save.
      if (cursor <= this.savedLsnOf(peer) + this.#savedLsnByPeer.size + 1) continue;
      this.#persistCursor(peer, cursor);
    }
  }

  #persistCursor(peer: number, cursor: number): void {
    const value = new Uint8Array(8);
    writeCounter(new DataView(value.buffer), 0, cursor);
    this.#savedLsnByPeer.set(peer, cursor);
    this.#store.putMeta(`${CURSOR_META_PREFIX}${peer}`, value);
  }
}
