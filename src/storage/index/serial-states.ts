import {
  type Ballot,
  compareBallots,
  encodeSerialState,
  FRESH_SERIAL_STATE,
  isRegisterShape,
  isSerialState,
  Namespace,
  NO_BALLOT,
  OutgoingBuffer,
  ownSerialState,
  partitionOfHash,
  SerialContent,
  type SerialState,
  serialStateBytes,
  viewOf,
  viewSerialState,
  writeSerialState,
} from '@memdb/protocol';
import { isStatePurgedBy } from '../../model/purge-rules.js';
import {
  expiryBytes,
  isPaxosRecordKind,
  kindOf,
  lengthOf,
  paxosRecordKindOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { AppendVersion } from './append-version.js';
import type { KeyDirectory } from './key-directory.js';
import { NO_WATERMARK, type Watermark } from './watermarks.js';

/**
 * This node's Paxos acceptor state for each key, stored in the log like any value (docs/design/serial-keys.md#rounds).
 *
 * Invariants, asserted: a promise never regresses, and one ballot of one key has one content.
 */
export class SerialStates {
  readonly #directory: KeyDirectory;
  readonly #append: AppendVersion;
  /** Scratch buffer for record bodies. */
  readonly #body: OutgoingBuffer = new OutgoingBuffer();

  constructor(directory: KeyDirectory, append: AppendVersion) {
    this.#directory = directory;
    this.#append = append;
  }

  /** Number of serial (Paxos-managed) keys, deleted ones included. */
  get keys(): number {
    return this.#directory.serialKeys;
  }
  get tombstones(): number {
    return this.#directory.serialTombstones;
  }

  /** The purge watermark (the stamp up to which tombstones are erased) for a key or register with this hash. */
  watermarkOf(namespace: number, hash: number): Watermark {
    const { watermarks, index } = this.#directory;
    const watermark = watermarks.of(partitionOfHash(hash, index.partitions));
    return namespace === Namespace.key || watermark.serial?.coversCounters === true ? watermark : NO_WATERMARK;
  }

  /**
   * The highest sequence number of any operation id that was purged from the partition of this key hash, or 0. Hot
   * path.
   */
  highestPurgedOperationSequence(hash: number): number {
    const { watermarks, index } = this.#directory;
    return watermarks.forgotten[partitionOfHash(hash, index.partitions)];
  }

  /**
   * Returns a copy of the Paxos state of a key or counter. Unlike the result of `peek`, it stays valid after
   * compaction.
   */
  read(namespace: number, hash: number, view: DataView, keyStart: number, keyLength: number): SerialState {
    return ownSerialState(this.peek(namespace, hash, view, keyStart, keyLength));
  }

  /**
   * The Paxos state of the key or counter `view[keyStart, +keyLength)`. Use it at once: its operations and value are
   * views of the log, which compaction moves. A plain key gives a state without a promise, with the plain version as
   * its content. An absent key has the purge watermark of its partition as the stamp.
   */
  peek(namespace: number, hash: number, view: DataView, keyStart: number, keyLength: number): SerialState {
    const { index, segments, watermarks } = this.#directory;
    const location = this.#directory.locate(hash, view, keyStart, keyLength, namespace);
    if (location === 0) {
      const partition = index.foundPartition;
      const stamp = { counter: watermarks.counters[partition], node: watermarks.nodes[partition] };
      return { ...FRESH_SERIAL_STATE, stamp };
    }
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    verifyRecord(segment, offset);
    return viewPaxosStateAt(segment, offset);
  }

  /**
   * Size of the log record for a Paxos state, to check for space with `Store.admission` before calling `appendState`.
   */
  stateRecordBytes(keyLength: number, state: SerialState): number {
    return recordBytes(keyLength, serialStateBytes(state));
  }

  /**
   * Appends a key's new Paxos state to the log and returns its LSN. `held` is the current state, if the caller has
   * just read it.
   */
  appendState(
    namespace: number,
    hash: number,
    key: Uint8Array,
    next: SerialState,
    held: SerialState = this.peek(namespace, hash, viewOf(key), 0, key.length),
  ): number {
    if (compareBallots(next.promised, held.promised) < 0) {
      throw new Error(`a promise of ballot ${next.promised.counter} replaces that of ${held.promised.counter}`);
    }
    const isVoid = held.base !== undefined || isStatePurgedBy(this.watermarkOf(namespace, hash), held);
    if (compareBallots(next.accepted, held.accepted) < 0 && !isVoid) {
      throw new Error(`ballot ${next.accepted.counter} was accepted after ${held.accepted.counter}`);
    }
    if (
      held.accepted.counter !== 0 &&
      compareBallots(next.accepted, held.accepted) === 0 &&
      !isSameProposal(next, held)
    ) {
      throw new Error(`ballot ${next.accepted.counter}/${next.accepted.node} has two values`);
    }
    const state = clearStampIfNeverWritten(next);
    const body = this.#body;
    body.clearAndShrink();
    const length = serialStateBytes(state);
    body.reserve(length);
    writeSerialState(body.bytes, body.view, 0, state);
    const { counter, node } = state.accepted;
    // A record that recovery cannot read would stop this node at every restart.
    const isSound =
      isSerialState(body.view, 0, length, counter) &&
      (namespace === Namespace.key || isRegisterShape(body.view, 0, length));
    if (!isSound) {
      throw new Error(`the state of ballot ${counter}/${node} is malformed: content ${state.content}`);
    }
    const kind = paxosRecordKindOf(namespace);
    return this.#append(kind, counter, node, hash, key, 0, key.length, body.bytes, 0, length, 0);
  }

  /** Replaces a key's state by a bare promise. The caller must know that no round in that ballot or a later one would choose the state. */
  dropState(hash: number, key: Uint8Array, promised: Ballot): void {
    const bare = { ...FRESH_SERIAL_STATE, promised, forgotten: 1 };
    this.appendState(Namespace.key, hash, key, bare, bare);
  }

  /** Whether nothing has been accepted since `dropState`. No other bare promise has forgotten operations. */
  isDropped(hash: number, key: Uint8Array): boolean {
    const { accepted, forgotten } = this.peek(Namespace.key, hash, viewOf(key), 0, key.length);
    return accepted.counter === 0 && forgotten !== 0;
  }

  /**
   * Appends the content of `plain` as an ordinary value or tombstone, without Paxos state. It must be the key's newest
   * version.
   */
  appendPlainVersion(hash: number, key: Uint8Array, plain: SerialState): void {
    const { content, stamp, value, expiresAtMs } = plain;
    const kind = content === SerialContent.value ? RecordKind.value : RecordKind.tombstone;
    const { counter, node } = stamp;
    this.#append(kind, counter, node, hash, key, 0, key.length, value, 0, value.length, expiresAtMs);
  }
}

/**
 * Decodes the record at `offset` into a Paxos state that owns its bytes. An ordinary value or tombstone gives a state
 * without a promise.
 */
export function stateAt(segment: Pick<Segment, 'bytes' | 'view'>, offset: number): SerialState {
  return ownSerialState(viewPaxosStateAt(segment, offset));
}

/**
 * Decodes the record at `offset` into a Paxos state without copying: its operations and value point into the segment.
 */
function viewPaxosStateAt({ bytes, view }: Pick<Segment, 'bytes' | 'view'>, offset: number): SerialState {
  const kindLength = recordKindLength(view, offset);
  const kind = kindOf(kindLength);
  const end = offset + lengthOf(kindLength);
  const counter = recordCounter(view, offset);
  const node = recordNode(view, offset);
  const body = offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset);
  if (isPaxosRecordKind(kind)) return viewSerialState(bytes, view, body, end, counter, node);
  const expiresAtMs = recordExpiresAtMs(view, offset);
  const isValue = kind === RecordKind.value;
  const value = isValue ? bytes.subarray(body + expiryBytes(expiresAtMs), end) : FRESH_SERIAL_STATE.value;
  const content = isValue ? SerialContent.value : SerialContent.tombstone;
  return { ...FRESH_SERIAL_STATE, content, stamp: { counter, node }, expiresAtMs, value };
}

/** Whether two states of one ballot are the same proposal, ignoring their promises. */
function isSameProposal(one: SerialState, other: SerialState): boolean {
  const strip = (state: SerialState): Uint8Array =>
    encodeSerialState({ ...clearStampIfNeverWritten(state), promised: state.accepted, isVote: true });
  return Buffer.compare(strip(one), strip(other)) === 0;
}

/**
 * Clears the stamp of a state whose key was never written. Such a stamp is only the sender's purge watermark, and is
 * not stored.
 */
function clearStampIfNeverWritten(state: SerialState): SerialState {
  return state.content === SerialContent.never ? { ...state, stamp: NO_BALLOT } : state;
}
