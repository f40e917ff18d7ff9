import {
  FRESH_SERIAL_STATE,
  type OutgoingBuffer,
  serialPromised,
  serialStateBytes,
  writeSerialState,
} from '@memdb/protocol';
import { NO_BASE } from '@memdb/protocol/internal';
import { contentHash } from '../../model/content-hash.js';
import {
  isPaxosRecordKind,
  paddedRecordBytes,
  RECORD_HEADER_BYTES,
  recordChecksum,
  recordCounter,
  recordKeyLength,
  recordLsnLow,
  recordNode,
  recordSalt,
  writeRecordHeader,
} from '../../model/record.js';
import { readPaxosHeaderIntoScratch, serialStateOffset } from '../../model/serial-record.js';
import type { Segment } from './segment.js';

/**
 * Copies the record at `offset` into `run`, a buffer of records for a peer. The position-dependent checksum is
 * adjusted to the new offset and generation 0, not recomputed, so that earlier damage stays detectable.
 */
export function appendRecordForPeer(run: OutgoingBuffer, segment: Segment, offset: number, bytes: number): void {
  const at = run.reserve(bytes);
  run.bytes.set(segment.bytes.subarray(offset, offset + bytes), at);
  const lsnLow = recordLsnLow(segment.view, offset);
  const moved = recordSalt(0, at, lsnLow) - recordSalt(segment.generation, offset, lsnLow);
  run.view.setUint32(at + 4, recordChecksum(run.view, at) + moved, true);
}

/**
 * Adds a key's Paxos promise to `run`, a buffer of records for a peer, if the verified record at `offset` has one above
 * its accepted ballot. A first proposal made without Prepare is added whole instead, since version lists name only
 * the plain version that it is based on, and the peer would not fetch it.
 */
export function appendPaxosPromiseForPeer(run: OutgoingBuffer, segment: Segment, offset: number): void {
  const { view } = segment;
  const kind = segment.kindAt(offset);
  if (!isPaxosRecordKind(kind)) return;
  if (readPaxosHeaderIntoScratch(view, offset).baseContent !== NO_BASE) {
    appendRecordForPeer(run, segment, offset, segment.recordSizeAt(offset));
    return;
  }
  const [counter, node] = [recordCounter(view, offset), recordNode(view, offset)];
  const promised = serialPromised(view, serialStateOffset(view, offset), counter, node);
  if (promised.counter === counter && promised.node === node) return;
  const state = { ...FRESH_SERIAL_STATE, promised };
  const keyLength = recordKeyLength(view, offset);
  const keyStart = offset + RECORD_HEADER_BYTES;
  const length = RECORD_HEADER_BYTES + keyLength + serialStateBytes(state);
  const at = run.reserve(paddedRecordBytes(length));
  run.bytes.fill(0, at, run.end);
  writeRecordHeader(run.view, at, kind, length, keyLength, 0, 0, 0);
  run.bytes.set(segment.bytes.subarray(keyStart, keyStart + keyLength), at + RECORD_HEADER_BYTES);
  writeSerialState(run.bytes, run.view, at + RECORD_HEADER_BYTES + keyLength, state);
  run.view.setInt32(at + 4, (contentHash(run.view, at + 8, run.end) + recordSalt(0, at, 0)) | 0, true);
}
