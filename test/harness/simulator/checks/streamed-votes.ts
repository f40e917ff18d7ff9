import { type SerialState, viewOf } from '@memdb/protocol';
import { hasAccepted } from '../../../../src/model/acceptor-rules.js';
import { contentHash } from '../../../../src/model/content-hash.js';
import {
  isPaxosRecordKind,
  kindOf,
  lengthOf,
  nameHash,
  namespaceOf,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  recordKeyLength,
  recordKindLength,
  recordLsnLow,
  recordSalt,
} from '../../../../src/model/record.js';
import type { SerialCoordinator } from '../../../../src/serial/coordinator.js';
import type { RoundDriver } from '../../../../src/serial/round-driver.js';
import { stateAt } from '../../../../src/storage/index/serial-states.js';
import type { RecordRun } from '../../../../src/storage/peer-record-appender.js';
import type { Store } from '../../../../src/storage/store.js';

/** A Paxos proposal that is sent as a log record on a replication stream. */
export interface Streamed {
  readonly namespace: number;
  readonly hash: number;
  readonly key: Uint8Array;
  readonly proposal: SerialState;
}

export interface StreamedListener {
  /**
   * Called before a node evaluates a proposal, which may have been relayed to it already. Returns a callback for its
   * acceptance.
   */
  onProposal(streamed: Streamed, wasAccepted: boolean): () => void;
  /** Called when this node answers the operations of its own proposal. */
  onDecided(streamed: Streamed): void;
}

/** Reports the proposals that a node makes, and those that the streams bring to it. */
export function observeStreamedProposals(
  store: Store,
  coordinator: SerialCoordinator,
  listener: StreamedListener,
): void {
  const streamedAt = (records: { bytes: Uint8Array; view: DataView }, at: number): Streamed => {
    const { bytes, view } = records;
    const namespace = namespaceOf(kindOf(recordKindLength(view, at)));
    const keyAt = at + RECORD_HEADER_BYTES;
    const key = Uint8Array.from(bytes.subarray(keyAt, keyAt + recordKeyLength(view, at)));
    return { namespace, key, hash: nameHash(namespace, key, store.placement.hashSeed), proposal: stateAt(records, at) };
  };

  const ingestRun = store.ingestRun.bind(store);
  store.ingestRun = (run, onRefused) => {
    const { view, source } = run;
    const brought: { readonly lsnLow: number; readonly onAccepted: () => void }[] = [];
    for (const at of source === 'stream' ? proposalsIn(run) : []) {
      const streamed = streamedAt(run, at);
      const { namespace, hash, key, proposal } = streamed;
      const wasAccepted = hasAccepted(
        store.serial.peek(namespace, hash, viewOf(key), 0, key.length),
        proposal.accepted,
      );
      brought.push({ lsnLow: recordLsnLow(view, at), onAccepted: listener.onProposal(streamed, wasAccepted) });
    }
    const refused = new Set<number>();
    const isStored = ingestRun(run, (lsnLow, ...held) => {
      refused.add(lsnLow);
      onRefused(lsnLow, ...held);
    });
    for (const { lsnLow, onAccepted } of brought) if (isStored && !refused.has(lsnLow)) onAccepted();
    return isStored;
  };

  const proposals = new WeakMap<RoundDriver, Streamed & { readonly lsn: number }>();
  const onStreamed = coordinator.onStreamed.bind(coordinator);
  coordinator.onStreamed = (driver) => {
    if (!proposals.has(driver)) {
      const onDecided = driver.onDecided.bind(driver);
      driver.onDecided = (holders) => {
        const own = proposals.get(driver);
        if (own?.lsn === driver.lsn) listener.onDecided(own);
        onDecided(holders);
      };
    }
    const streamed = streamedAt(store.appended.segment, store.appended.offset);
    proposals.set(driver, { ...streamed, lsn: driver.lsn });
    listener.onProposal(streamed, false)();
    onStreamed(driver);
  };
}

/** The offsets of a run's serial states, up to the first one that is damaged. */
function proposalsIn({ view, start, end, generation, offset }: RecordRun): number[] {
  const offsets: number[] = [];
  for (let at = start, size = 0; at + RECORD_HEADER_BYTES <= end; at += size) {
    size = paddedRecordBytes(lengthOf(recordKindLength(view, at)));
    if (size === 0 || at + size > end) break;
    if (!isPaxosRecordKind(kindOf(recordKindLength(view, at)))) continue;
    const salt = recordSalt(generation, offset + at - start, recordLsnLow(view, at));
    if (view.getInt32(at + 4, true) !== ((contentHash(view, at + 8, at + size) + salt) | 0)) break;
    offsets.push(at);
  }
  return offsets;
}
