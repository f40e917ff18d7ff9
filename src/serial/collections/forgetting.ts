import { Namespace, SERIAL_OPERATIONS_MAX } from '@memdb/protocol';
import { Effect } from '../../model/change.js';
import { nameHash, RECORD_HEADER_BYTES, RecordKind, recordKeyLength } from '../../model/record.js';
import { hasJournal } from '../../model/retry-bytes.js';
import { readPaxosHeaderIntoScratch, recordHasValue } from '../../model/serial-record.js';
import { LamportClockHistory } from '../../replicas/purge/counter-history.js';
import type { Segment } from '../../storage/log/segment.js';
import { verifyRecord } from '../../storage/log/verify-record.js';
import type { Store } from '../../storage/store.js';
import type { SerialCoordinator } from '../coordinator.js';
import type { ProposalDraft } from '../draft.js';
import { DEDUPLICATION_ID_RETENTION_MS } from '../id-retention.js';
import { SerialOperation } from '../operation.js';
import type { SerialMaintenance } from '../serial-maintenance.js';
import type { Progress, StatePages } from '../state-machine.js';

export interface ForgettingOptions {
  readonly hashSeed: number;
  readonly store: Store;
  readonly coordinator: SerialCoordinator;
  readonly serial: SerialMaintenance;
  readonly pulls: StatePages;
}

/** For how long a key must have had no round. A purge usually erases a deleted one before its time has come. */
const REST_MS = { usual: DEDUPLICATION_ID_RETENTION_MS, deleted: 2 * DEDUPLICATION_ID_RETENTION_MS, crowded: 2000 };
const SAMPLE_MS = 250;
const [SLOTS_PER_TICK, SLOTS_PER_TICK_WHEN_CROWDED] = [512, 8192];
const ROUNDS_PER_TICK = 256;
const TIMEOUT_MS = 2000;

/** Starts a round for each key that keeps much for retries or a journal, and has come to rest (docs/design/serial-keys.md#forgetting). */
export class Forgetting {
  readonly #options: ForgettingOptions;
  readonly #template: SerialOperation = new SerialOperation();
  /** The age of a record follows from its LSN, which unlike a stamp depends on no other node. */
  readonly #logEnds: LamportClockHistory = new LamportClockHistory(REST_MS.deleted);
  #sampledAtMs: number = Number.NEGATIVE_INFINITY;
  #nowMs = 0;

  constructor(options: ForgettingOptions) {
    this.#options = options;
  }

  /** A node at rest does several `ticks` at once. */
  tick(nowMs: number, ticks: number): void {
    const { store } = this.#options;
    this.#nowMs = nowMs;
    if (nowMs - this.#sampledAtMs >= SAMPLE_MS) {
      this.#sampledAtMs = nowMs;
      this.#logEnds.sample(nowMs, store.lastLsn);
    }
    if (store.forgettable.count === 0 || store.isDiskFull) return;
    const { needsForgetting } = store.applications;
    const lsnBefore = (ms: number): number => this.#logEnds.counterAt(nowMs - ms);
    const slots = needsForgetting ? SLOTS_PER_TICK_WHEN_CROWDED : ticks * SLOTS_PER_TICK;
    const found = store.forgettable.scan(slots, lsnBefore(needsForgetting ? REST_MS.crowded : REST_MS.usual));
    if (found.length === 0) return;
    const [usualLsn, deletedLsn] = [lsnBefore(REST_MS.usual), lsnBefore(REST_MS.deleted)];
    let left = ROUNDS_PER_TICK;
    for (const { segment, offset } of found) {
      const isDue =
        segment.lsnAt(offset) <= (recordHasValue(segment.view, offset) ? usualLsn : deletedLsn) ||
        store.applications.ownerOfRecord(segment.view, offset)?.needsForgetting === true;
      if (isDue && this.#startRound(segment, offset, Effect.keep) && --left === 0) return;
    }
  }

  /** Starts the round that a key would get if it kept much, once it has rested. */
  forgetIfRested(segment: Segment, offset: number): boolean {
    const restedLsn = this.#logEnds.counterAt(this.#nowMs - REST_MS.usual);
    return (
      !this.#options.store.isDiskFull &&
      segment.lsnAt(offset) <= restedLsn &&
      this.#startRound(segment, offset, Effect.keep)
    );
  }

  /** Starts a round that drops the parts and all ids of an expired register, once it has rested for as long as a purge would ask. */
  emptyRegister(segment: Segment, offset: number): boolean {
    const { store } = this.#options;
    const restedLsn = this.#logEnds.counterAt(this.#nowMs - (store.needsPurges ? REST_MS.crowded : REST_MS.usual));
    return !store.isDiskFull && segment.lsnAt(offset) <= restedLsn && this.#startRound(segment, offset, Effect.remove);
  }

  #startRound(segment: Segment, offset: number, effect: number): boolean {
    const { hashSeed, serial, coordinator, pulls } = this.#options;
    const { bytes, view } = segment;
    verifyRecord(segment, offset);
    const namespace = segment.kindAt(offset) === RecordKind.register ? Namespace.counter : Namespace.key;
    // Only a lost proposer leaves a journal at rest. Whoever opens it writes its checkpoint.
    const template = this.#template.reset(hasJournal(view, offset) ? 'maintain' : 'forget', namespace);
    template.key.point(bytes, view, offset + RECORD_HEADER_BYTES, recordKeyLength(view, offset));
    template.hash = nameHash(namespace, template.key.subarray(), hashSeed);
    const isResponsible = serial.isResponsibleFor(segment, offset, template.hash, segment.lsnAt(offset));
    if (!isResponsible || pulls.pageSourceOf(template.hash) !== 0 || coordinator.roundDriverOf(template) !== undefined)
      return false;
    template.change.stampCounter = readPaxosHeaderIntoScratch(view, offset).stampCounter;
    template.change.effect = effect;
    template.deadlineMs = this.#nowMs + TIMEOUT_MS;
    coordinator.add(coordinator.pool.copyOf(template));
    return true;
  }
}

/** Applies a `forget`, unless the key has been written since it was found at rest. */
export function forget(draft: ProposalDraft, { change, result }: SerialOperation): Progress {
  const { head, remembered } = draft;
  result.kind = 'unmet';
  if (head.stampCounter !== change.stampCounter) return 'done';
  const empties = change.effect === Effect.remove;
  remembered.dropOldestIds(head, empties ? 0 : SERIAL_OPERATIONS_MAX, Number.POSITIVE_INFINITY, remembered.count);
  remembered.replies = undefined;
  if (empties) draft.parts.clear();
  return 'done';
}
