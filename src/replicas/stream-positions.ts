import { strict as assert } from 'node:assert';
import type { WireTopology } from '@memdb/protocol';
import type { Store } from '../storage/store.js';
import { Cursors } from './cursors.js';
import type { OutgoingStream } from './outgoing-stream.js';
import { NewReplicaStartLsns } from './owned-since.js';

/** A topology epoch that was written to the log, and may not have taken effect yet. */
interface LoggedEpoch {
  readonly epoch: number;
  /** The LSN from which all replication streams restart once the epoch takes effect. */
  readonly restartLsn: number;
}

/**
 * The durable state of the streams (docs/design/replication.md#streams): for each peer the LSN up to which it has everything
 * (its cursor), and for each new replica the LSN after which it gets writes by stream.
 *
 * Invariant: a saved cursor is never ahead of what the peer has acknowledged in the current epoch. So before a new
 * epoch is in force, cursors are lowered below the writes that must be acknowledged again, and until then none is
 * raised.
 */
export class StreamPositions {
  readonly #store: Store;
  readonly #self: number;
  readonly #cursors: Cursors;
  readonly #ownedSince: NewReplicaStartLsns;
  #logged: LoggedEpoch | undefined;

  constructor(store: Store, self: number) {
    this.#store = store;
    this.#self = self;
    this.#cursors = new Cursors(store);
    this.#ownedSince = new NewReplicaStartLsns(store);
  }

  /** The persisted LSN up to which a peer has acknowledged everything; its replication stream resumes there. */
  cursorOf(peer: number): number {
    return this.#cursors.savedLsnOf(peer);
  }

  /**
   * The LSN after which a replica of a partition gets this node's writes by stream. Records from before this node
   * dropped the partition are left out: they were handed over, and may be deleted and purged by now. Hot during
   * catch-up.
   */
  streamStartLsn(replica: number, partition: number): number {
    return Math.max(this.#ownedSince.startLsnOf(replica, partition), this.#store.droppedLsn(partition));
  }

  /**
   * Rewinds the persisted stream positions just before the topology `next` is logged; `lsn` is the log's end. `oldest`
   * has each partition's lowest unanswered LSN: those writes must be acknowledged again by the replicas of `next`.
   */
  beforeEpochIsLogged(
    current: WireTopology,
    next: WireTopology,
    lsn: number,
    oldest: ReadonlyMap<number, number>,
  ): void {
    const lowest = Math.min(lsn + 1, ...oldest.values());
    this.#ownedSince.beforeEpochIsLogged(current, next, this.#self, lsn, oldest, (peer) => {
      return Math.min(this.#cursors.savedLsnOf(peer), lowest - 1);
    });
    const restartLsn = Math.min(lowest, this.#logged?.restartLsn ?? lowest);
    this.#logged = { epoch: next.epoch, restartLsn };
    const known = new Set(current.nodes.map(({ number }) => number));
    for (const { number } of next.nodes) {
      if (number === this.#self) continue;
      if (known.has(number)) this.#cursors.rewindCursor(number, restartLsn - 1);
      else this.#cursors.initializeCursor(number, restartLsn - 1);
    }
  }

  /**
   * Restarts all replication streams in a new topology epoch, rewound so that pending writes are acknowledged again.
   */
  onEpoch(epoch: number, streams: readonly (OutgoingStream | undefined)[]): void {
    assert(this.#logged !== undefined, `epoch ${epoch} is in force and was not logged`);
    const { restartLsn } = this.#logged;
    if (this.#logged.epoch === epoch) this.#logged = undefined;
    for (const [peer, stream] of streams.entries()) {
      stream?.onEpoch(restartLsn);
      const acknowledgedLsn = stream?.acknowledgedLsn ?? Number.POSITIVE_INFINITY;
      assert(
        this.#cursors.savedLsnOf(peer) <= acknowledgedLsn,
        `the log is ahead of what member ${peer} has acknowledged`,
      );
    }
  }

  /**
   * Persists the replication cursors that have advanced, except while a logged topology epoch has yet to take effect.
   */
  saveCursors(streams: readonly (OutgoingStream | undefined)[]): void {
    if (this.#logged === undefined) this.#cursors.save(streams);
  }
}
