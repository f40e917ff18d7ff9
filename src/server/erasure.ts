import { type ErasureReport, ErasureStep, readCounter, viewOf, writeCounter } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { ConflictLog } from '../keys/conflict-log.js';
import type { Remover } from '../keys/remover.js';
import { recordHash } from '../model/counter-entry.js';
import { timesOfRoot } from '../model/field-times.js';
import { RECORD_HEADER_BYTES, RecordKind, recordBytes, recordKeyLength } from '../model/record.js';
import { hasJournal, keepsReplies } from '../model/retry-bytes.js';
import { collectionRootOffset, deletedOrExpiredAtMs } from '../model/serial-record.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import type { OutgoingStream } from '../replicas/outgoing-stream.js';
import type { CollectionMaintenance } from '../serial/collections/collection-maintenance.js';
import type { Forgetting } from '../serial/collections/forgetting.js';
import { DEDUPLICATION_ID_RETENTION_MS } from '../serial/id-retention.js';
import type { Segment } from '../storage/log/segment.js';
import { verifyRecord } from '../storage/log/verify-record.js';
import type { Store } from '../storage/store.js';

export interface ErasureOptions {
  readonly self: number;
  readonly hashSeed: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  readonly streams: readonly (OutgoingStream | undefined)[];
  readonly remover: Remover;
  readonly forgetting: Forgetting;
  readonly collections: CollectionMaintenance;
  readonly conflicts: ConflictLog;
  /** `storage.compact_every`; 0 for never. */
  readonly compactEveryMs: number;
  readonly reachable: (member: number) => boolean;
  readonly isCaughtUp: () => boolean;
}

/** Has the times at which the last erasure that has ended began, and the last whole one. */
const META_NAME = 'erasure';
/** By then each key that takes writes has dropped the replies and the journal from before. */
const OUTLIVED_MS: number = 2 * DEDUPLICATION_ID_RETENTION_MS;
const [SLOTS_PER_TICK, REMOVALS_PER_TICK] = [4096, 256];
const LOOK_MS = 1000;
/** The time between the turns of two nodes. The largest log is rewritten in a third of it. */
const TURN_MS: number = 3_600_000;

/** Removes what was deleted, overwritten or has expired from this node's files (docs/design/log.md#erasure). */
export class Erasure {
  readonly #options: ErasureOptions;
  #phase: ErasureReport['phase'] = 'idle';
  #releasing: Generator<void, void> | undefined;
  /** When the erasure began: by the wall clock, by the monotonic clock, and in the log. */
  #began = { wallMs: 0, nowMs: 0, lsn: 0 };
  #count = 0;
  #keysLeft = 0;
  #unreached: number[] = [];
  #rewriteAtMs = 0;
  #isReleased = false;
  /** The hashes of the atomic databases that this node has erased, and when it looks for others again. */
  readonly #erased: Set<number> = new Set();
  #lookAtMs = 0;
  /** The schedule starts an erasure in each period after that of this time. */
  #lastMs: number | undefined;

  constructor(options: ErasureOptions) {
    this.#options = options;
  }

  get isBusy(): boolean {
    return this.#phase === 'releasing' || this.#phase === 'rewriting';
  }

  onRequest(step: number): ErasureReport {
    if (step === ErasureStep.release) this.#begin();
    if (step === ErasureStep.report && this.#phase === 'released') this.#releaseNewDatabases();
    if (step === ErasureStep.rewrite)
      this.#rewriteAtMs =
        this.#phase === 'released' ? 0 : Math.min(this.#rewriteAtMs, this.#options.turn.nowMs + OUTLIVED_MS);
    const left = this.#phase === 'releasing' ? this.#keysLeft : this.#options.store.erasure.bytesLeft;
    return { phase: this.#phase, left, unreached: this.#unreached, erasedUpToMs: this.#noted(1) || null };
  }

  tick(): void {
    const { turn, store, isCaughtUp } = this.#options;
    if (this.#phase === 'rewriting') {
      const outcome = store.erasure.step();
      if (outcome !== 'rewriting') this.#end(outcome === 'done' && !this.#isReleased ? 'partial' : outcome);
      return;
    }
    // Until then its clock may be wrong, and it may hold values that the others have deleted.
    if (!isCaughtUp()) return;
    if (this.#isDue()) this.#begin();
    if (this.#phase === 'released' && turn.nowMs >= this.#lookAtMs && turn.nowMs + OUTLIVED_MS < this.#rewriteAtMs)
      this.#releaseNewDatabases();
    if (this.#phase === 'releasing' && this.#releasing?.next().done) this.#phase = 'released';
    if ((this.#phase !== 'releasing' && this.#phase !== 'released') || turn.nowMs < this.#rewriteAtMs) return;
    this.#isReleased = this.#phase === 'released';
    this.#phase = 'rewriting';
    store.erasure.begin(this.#isReleased ? this.#began : undefined);
  }

  /** All nodes begin at the same time, since each releases keys for the others. Each cluster has a time of its own. */
  #isDue(): boolean {
    const { compactEveryMs, hashSeed, turn } = this.#options;
    if (compactEveryMs === 0) return false;
    const periodOf = (wallMs: number): number => Math.floor(wallMs / compactEveryMs + (hashSeed >>> 0) / 2 ** 32);
    // A time that a wrong clock has noted must not put erasures off.
    this.#lastMs = Math.min(turn.wallMs, this.#lastMs ?? (this.#noted(0) || turn.wallMs));
    return periodOf(turn.wallMs) > periodOf(this.#lastMs);
  }

  #begin(): void {
    const { turn, store, conflicts, sets, self, compactEveryMs } = this.#options;
    const numbers = [...new Set([self, ...sets.sets.flatMap(({ members }) => [...members])])].sort(
      (one, other) => one - other,
    );
    const turnMs = Math.min(TURN_MS, (compactEveryMs || Number.POSITIVE_INFINITY) / (2 * numbers.length));
    // A restart before its end then finds it overdue.
    if (this.#noted(0) === 0) this.#note(1, 0);
    store.erasure.stop();
    conflicts.clear();
    this.#began = { wallMs: turn.wallMs, nowMs: turn.nowMs, lsn: store.lastLsn };
    this.#lastMs = turn.wallMs;
    this.#rewriteAtMs = turn.nowMs + (1 + numbers.indexOf(self)) * turnMs;
    this.#unreached = [];
    this.#erased.clear();
    this.#releasing = this.#release(false);
    this.#phase = 'releasing';
  }

  #end(phase: 'done' | 'partial' | 'no-room'): void {
    const { telemetry, turn } = this.#options;
    const { wallMs, nowMs } = this.#began;
    this.#phase = phase;
    this.#note(wallMs, phase === 'done' ? wallMs : this.#noted(1));
    const seconds = Math.round((turn.nowMs - nowMs) / 1000);
    if (phase === 'done') telemetry.log('info', 'erasure-done', { seconds });
    else {
      const why = phase === 'no-room' ? 'the disk lacks room. Free some' : 'some keys were not released in time';
      const message = `Deleted values may remain in the files, since ${why}; \`memdb compact\` tries again.`;
      telemetry.log('warn', 'erasure-incomplete', { seconds, message });
    }
  }

  /** A database may come to this node from a proposer that had not erased it yet. */
  #releaseNewDatabases(): void {
    const { collections, turn } = this.#options;
    this.#lookAtMs = turn.nowMs + LOOK_MS;
    if (collections.databasesToErase(this.#began.wallMs, this.#erased).length === 0) return;
    this.#releasing = this.#release(true);
    this.#phase = 'releasing';
  }

  *#release(hasWalked: boolean): Generator<void, void> {
    const { store, collections, streams, reachable, turn, sets, self } = this.#options;
    const { wallMs, nowMs } = this.#began;
    let outlivedLsn = Number.POSITIVE_INFINITY;
    let [found, removals] = [0, 0];
    const walk = store.erasure.walkIndex((segment, offset) => {
      const why = this.#whyHeld(segment, offset, outlivedLsn);
      if (why !== undefined) found++;
      if (why !== undefined && removals < REMOVALS_PER_TICK && this.#letGo(segment, offset, why)) removals++;
    });
    const erased = this.#erased;
    for (let isClean = hasWalked, databases = 1; !isClean || databases > 0; yield) {
      if (turn.nowMs - nowMs >= OUTLIVED_MS) outlivedLsn = Math.min(outlivedLsn, store.lastLsn);
      const own = collections.databasesToErase(wallMs, erased);
      // A checkpoint erases only the keys that were removed before it began.
      if (store.erasure.ofBuckets === 0 && own.every(({ hasExpired }) => !hasExpired))
        store.erasure.ofBuckets = ++this.#count;
      for (const { hash, isErased } of own) if (isErased) erased.add(hash);
      databases = own.filter(({ isErased }) => !isErased).length;
      removals = 0;
      if (!isClean && walk(SLOTS_PER_TICK)) [isClean, this.#keysLeft, found] = [found === 0, found + databases, 0];
    }
    store.erasure.ofBuckets = 0;
    // A replica that lags still has the values that this node has replaced.
    const { lastLsn } = store;
    const lags = (stream: OutgoingStream | undefined, member: number): boolean =>
      stream !== undefined && reachable(member) && stream.lagRecords > store.lastLsn - lastLsn;
    while (streams.some(lags)) yield;
    this.#unreached = [...sets.partners].filter((member) => member !== self && !reachable(member));
  }

  /** Why a live record may hold a value that had gone when the erasure began. */
  #whyHeld(segment: Segment, offset: number, outlivedLsn: number): 'expired' | 'kept' | 'fields' | undefined {
    const { view } = segment;
    const kind = segment.kindAt(offset);
    if (kind > RecordKind.serial) return undefined;
    const hasPassed = (atMs = 0): boolean => atMs > 0 && atMs <= this.#began.wallMs;
    if (hasPassed(deletedOrExpiredAtMs(kind, view, offset))) return 'expired';
    if (kind !== RecordKind.serial) return undefined;
    if (segment.lsnAt(offset) <= outlivedLsn && (keepsReplies(view, offset) || hasJournal(view, offset))) return 'kept';
    const root = collectionRootOffset(view, offset);
    return root !== 0 && hasPassed(timesOfRoot(view, root)?.firstMs) ? 'fields' : undefined;
  }

  /** Returns whether it has begun a write. The proposer of a hash removes expired fields by itself. */
  #letGo(segment: Segment, offset: number, why: 'expired' | 'kept' | 'fields'): boolean {
    const { remover, forgetting, hashSeed } = this.#options;
    if (why !== 'expired') return why === 'kept' && forgetting.forgetIfRested(segment, offset);
    verifyRecord(segment, offset);
    const { bytes, view } = segment;
    const [keyStart, keyLength] = [offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset)];
    const hash = recordHash(segment.kindAt(offset), bytes, view, keyStart, keyLength, hashSeed);
    return remover.remove(segment, offset, hash, 'overdue-expiry') === 'removed';
  }

  #noted(index: 0 | 1): number {
    const value = this.#options.store.meta(META_NAME);
    return value === undefined ? 0 : readCounter(viewOf(value), 8 * index);
  }

  #note(...times: [endedMs: number, wholeMs: number]): void {
    const { store } = this.#options;
    const value = new Uint8Array(16);
    for (const [index, atMs] of times.entries()) writeCounter(viewOf(value), 8 * index, Math.floor(atMs));
    if (store.admission(recordBytes(META_NAME.length, value.length), RecordKind.tombstone) === 'ok')
      store.putMeta(META_NAME, value);
  }
}
