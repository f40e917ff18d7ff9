import {
  BALLOT_BYTES,
  briefBytes,
  compareStamps,
  copyBytes,
  decodeSerialState,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameCounter,
  HELD_TOMBSTONE,
  isRegisterShape,
  keyHash,
  Namespace,
  Opcode,
  ProtocolError,
  readCounter,
  VERSION_EXPIRES,
  VERSION_HEADER_BYTES,
  VersionKind,
  writeStamp,
} from '@memdb/protocol';
import { HELD_NOTHING, HELD_SERIAL, VERSION_UNCONFIRMED } from '@memdb/protocol/internal';
import { recordHash } from '../model/counter-entry.js';
import { CLOCKS_APART_MS_MAX } from '../model/fresh-expiry.js';
import { KeyValue } from '../model/key-value.js';
import {
  EXPIRY_BYTES,
  expiryBytes,
  isEntryKind,
  isPaxosRecordKind,
  isValidExpiry,
  isWellFormedCounterEntry,
  nameHash,
  namespaceOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  readExpiry,
  recordBytes,
  writeExpiry,
} from '../model/record.js';
import { isFirm } from '../model/serial-record.js';
import { compareVersions } from '../model/version-order.js';
import type { Turn } from '../ports/turn.js';
import { NO_DEADLINE } from '../requests/deadlines.js';
import type { HeldReplies } from '../requests/held-replies.js';
import type { Replies, ReplyError, ReplyTarget } from '../requests/replies.js';
import { KEY_IS_SERIAL_ERROR } from '../requests/serial-errors.js';
import { ERROR_BY_STORE_ADMISSION_RESULT } from '../requests/write-errors.js';
import type { Store } from '../storage/store.js';
import { NO_OWN_VERSIONS, type OwnVersions } from './own-versions.js';

/** What a replica holds of a key, in the terms of a `readVersion` request. The object is reused. */
export interface HeldVersion {
  /** 0 for a plain value, or one of the `HELD_` constants. */
  held: number;
  /** Its stamp, ballot or purge watermark. */
  counter: number;
  node: number;
  /** Of its record; 0 without one. */
  lsn: number;
}

/**
 * The replica side of quorum reads and repairs: reports this node's version of a key to coordinators, and stores newer
 * versions that they send.
 */
export class Replica {
  readonly #store: Store;
  readonly #replies: Replies;
  readonly #repliesAwaitingDurability: HeldReplies;
  readonly #hashSeed: number;
  /** Why `store` last returned `full`. */
  #refusal: ReplyError = ERROR_BY_STORE_ADMISSION_RESULT.busy;
  readonly #scratchVersion: KeyValue = new KeyValue();
  readonly #vouched: HeldVersion = { held: 0, counter: 0, node: 0, lsn: 0 };
  /** Called after a repair has stored a version. `node` is the node that originally wrote that version. */
  onStored: (node: number) => void = () => {};
  ownVersions: OwnVersions = NO_OWN_VERSIONS;
  turn: Pick<Turn, 'wallMs'> = { wallMs: 0 };

  constructor(store: Store, replies: Replies, held: HeldReplies, hashSeed: number) {
    this.#hashSeed = hashSeed;
    this.#store = store;
    this.#replies = replies;
    this.#repliesAwaitingDurability = held;
  }

  /**
   * Handles a `readVersion` request: replies with the local version of the key, or with `same` if the requester already
   * holds that version. Hot path.
   */
  readVersion(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    const keyLength = readAndValidateKeyLength(view, body, end, true);
    const keyStart = body + VERSION_HEADER_BYTES;
    const store = this.#store;
    const hash = keyHash(bytes, view, keyStart, keyLength, this.#hashSeed);
    const has = store.lookup(hash, view, keyStart, keyLength);
    const { found } = store;
    if (found.serial || view.getUint8(body) === HELD_SERIAL) {
      this.#answerFastPathPaxosRead(target, frameCorrelation(view, start), view, body);
      return;
    }
    let kind: number = VersionKind.never;
    let valueLength = 0;
    let expiry = 0;
    if (has) {
      const order = compareVersions(
        found.counter,
        found.node,
        found.kind,
        readCounter(view, body + 4),
        view.getUint16(body + 12, true),
        view.getUint8(body) === HELD_TOMBSTONE ? RecordKind.tombstone : RecordKind.value,
      );
      // Verify tombstones too: one may be a value with a flipped bit.
      if (order !== 0) found.verify();
      if (order === 0) kind = VersionKind.same;
      else if (found.kind === RecordKind.tombstone) kind = VersionKind.tombstone;
      else {
        kind = VersionKind.value;
        valueLength = found.valueLength;
        // Sent even if it has expired: the coordinator checks expiry, and read repair needs the whole version.
        expiry = expiryBytes(found.expiresAtMs);
      }
    }
    const correlation = frameCorrelation(view, start);
    const bodyBytes = VERSION_HEADER_BYTES + expiry + valueLength;
    const durable = !has || found.durable;
    const flags = has && this.ownVersions.isUnconfirmed(found.counter, found.node, hash) ? VERSION_UNCONFIRMED : 0;
    const at = durable
      ? this.#replies.begin(target, Opcode.readVersion, flags, correlation, bodyBytes)
      : this.#repliesAwaitingDurability.holdReply(
          store.lastLsn,
          NO_DEADLINE,
          target,
          Opcode.readVersion,
          flags,
          correlation,
          bodyBytes,
        );
    const out = durable ? target.out : this.#repliesAwaitingDurability.out;
    out.view.setUint32(at, expiry === 0 ? kind : kind | (VERSION_EXPIRES << 8), true);
    writeStamp(out.view, at + 4, found.counter, found.node);
    if (expiry !== 0) writeExpiry(out.view, at + VERSION_HEADER_BYTES, found.expiresAtMs);
    const valueAt = at + VERSION_HEADER_BYTES + expiry;
    if (valueLength > 0)
      copyBytes(out.bytes, out.view, valueAt, found.bytes, found.view, found.valueStart, valueLength);
  }

  /**
   * Answers a fast read of a Paxos-managed key: `same` if this replica has durably accepted the requester's ballot,
   * otherwise the error `serial-key`, which forces a full Paxos read. A key's first proposal, made without Prepare, is
   * never confirmed. Hot path.
   */
  #answerFastPathPaxosRead(target: ReplyTarget, correlation: number, view: DataView, body: number): void {
    const { found, syncedLsn } = this.#store;
    const { head } = found;
    const isVoted = found.serial && view.getUint8(body) === HELD_SERIAL && found.lsn <= syncedLsn && head.isVote;
    const isSame =
      head.acceptedCounter === readCounter(view, body + 4) && head.acceptedNode === view.getUint16(body + 12, true);
    if (!isVoted || !isSame || !isFirm(head)) {
      this.#replies.error(target, Opcode.readVersion, correlation, KEY_IS_SERIAL_ERROR);
      return;
    }
    const at = this.#replies.begin(target, Opcode.readVersion, 0, correlation, VERSION_HEADER_BYTES);
    target.out.view.setUint32(at, VersionKind.same, true);
    writeStamp(target.out.view, at + 4, head.acceptedCounter, head.acceptedNode);
  }

  /**
   * This node's version of a key, if it counts towards the majority of a read at once: it is durable, and neither a write that may
   * still be withdrawn, nor a serial state without a vote. An opening counts only with `takesOpening`, for a reader that knows
   * it to be decided. Hot path.
   */
  vouchedVersion(
    hash: number,
    view: DataView,
    keyStart: number,
    keyLength: number,
    takesOpening = false,
  ): HeldVersion | undefined {
    const store = this.#store;
    const has = store.lookup(hash, view, keyStart, keyLength);
    const { serial, head, kind, counter, node, lsn, durable } = store.found;
    const version = this.#vouched;
    version.counter = serial ? head.acceptedCounter : counter;
    version.node = serial ? head.acceptedNode : node;
    version.lsn = has ? lsn : 0;
    if (!has) version.held = HELD_NOTHING;
    else if (serial) {
      if (!head.isVote || !(takesOpening || isFirm(head)) || lsn > store.syncedLsn) return undefined;
      version.held = HELD_SERIAL;
    } else if (!durable || this.ownVersions.isUnconfirmed(counter, node, hash)) return undefined;
    else version.held = kind === RecordKind.tombstone ? HELD_TOMBSTONE : 0;
    return version;
  }

  /** Handles a `compareVersions` request: says for each key whether this replica vouches for the requester's version. Hot path. */
  compareVersions(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    let count = 0;
    for (let item = body; item < end; count++)
      item += VERSION_HEADER_BYTES + readAndValidateKeyLength(view, item, end, false);
    const answers = briefBytes(count);
    for (let index = 0, item = body; index < count; index++) {
      const keyStart = item + VERSION_HEADER_BYTES;
      const keyLength = view.getUint16(item + 2, true);
      const hash = keyHash(bytes, view, keyStart, keyLength, this.#hashSeed);
      // A requester names the ballot of an opening only if it knows that all replicas have taken it.
      const own = this.vouchedVersion(hash, view, keyStart, keyLength, true);
      const order =
        own !== undefined && own.held === bytes[item]
          ? compareStamps(own.counter, own.node, readCounter(view, item + 4), view.getUint16(item + 12, true))
          : 1;
      answers[index] = Number(order === 0 || (order < 0 && bytes[item] === HELD_NOTHING));
      item = keyStart + keyLength;
    }
    this.#replies.body(target, Opcode.compareVersions, 0, frameCorrelation(view, start), answers);
  }

  /**
   * Handles a `repair` request: stores the sent version unless the local one is at least as new, and replies once the
   * resulting version is durable.
   */
  repair(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = start + FRAME_HEADER_BYTES;
    const keyLength = readAndValidateKeyLength(view, body, end, false);
    const kind = view.getUint8(body);
    if (isPaxosRecordKind(kind)) {
      this.#storeHandedOverPaxosState(target, bytes, view, start, end, keyLength);
      return;
    }
    const isPlain = kind === RecordKind.value || kind === RecordKind.tombstone;
    if (!isPlain && !isEntryKind(kind)) throw new ProtocolError('bad-request', body, `repair of record kind ${kind}`);
    const keyStart = body + VERSION_HEADER_BYTES;
    const keyEnd = keyStart + keyLength;
    const expiresAtMs = readVersionExpiry(view, body, keyEnd, end, kind !== RecordKind.tombstone);
    const valueStart = keyEnd + expiryBytes(expiresAtMs);
    const correlation = frameCorrelation(view, start);
    const counter = readCounter(view, body + 4);
    // No checksum covers this frame. The sender's clock has passed every stamp that it sends, so a higher one is
    // damage.
    if (counter > frameCounter(view, start)) {
      throw new ProtocolError('bad-request', body, `repair with counter ${counter} above the sender's clock`);
    }
    const node = view.getUint16(body + 12, true);
    if (isEntryKind(kind) && !isWellFormedCounterEntry(view, keyStart, keyLength, node, end - valueStart)) {
      throw new ProtocolError('bad-request', body, `repair with a counter entry of ${keyLength} bytes by node ${node}`);
    }
    const version = this.#scratchVersion;
    version.bytes = bytes;
    version.view = view;
    version.keyStart = keyStart;
    version.keyLength = keyLength;
    version.valueStart = valueStart;
    version.valueLength = end - valueStart;
    version.expiresAtMs = expiresAtMs;
    const hash = recordHash(kind, bytes, view, keyStart, keyLength, this.#hashSeed);
    const stored = this.store(kind, counter, node, version);
    if (stored !== 'unconfirmed') this.#answerRepair(target, correlation, stored);
    else this.#answerRepairWhenDecided(target, correlation, counter, hash);
  }

  #answerRepairWhenDecided(target: ReplyTarget, correlation: number, counter: number, hash: number): void {
    this.ownVersions.whenDecided(counter, hash, (isConfirmed) =>
      this.#answerRepair(target, correlation, isConfirmed ? 'stored' : 'superseded'),
    );
  }

  #answerRepair(target: ReplyTarget, correlation: number, stored: Exclude<StoreOutcome, 'unconfirmed'>): void {
    const { lastLsn, durableLsn } = this.#store;
    const flags = stored === 'superseded' ? VERSION_UNCONFIRMED : 0;
    if (stored === 'serial') this.#replies.error(target, Opcode.repair, correlation, KEY_IS_SERIAL_ERROR);
    else if (stored === 'full') this.#replies.error(target, Opcode.repair, correlation, this.#refusal);
    else if (stored !== 'stored' || lastLsn <= durableLsn)
      this.#replies.begin(target, Opcode.repair, flags, correlation, 0);
    else this.#repliesAwaitingDurability.holdReply(lastLsn, NO_DEADLINE, target, Opcode.repair, 0, correlation, 0);
  }

  /** Whether the last version that found no room only has to wait for the next log file. */
  get wasBusy(): boolean {
    return this.#refusal.code === 'overloaded';
  }

  /** Like a tombstone, a repair may exceed the memory limit, since it only restores an acknowledged write. */
  #hasRoomFor(bytes: number): boolean {
    const admission = this.#store.admission(bytes, RecordKind.tombstone);
    if (admission !== 'ok') this.#refusal = ERROR_BY_STORE_ADMISSION_RESULT[admission];
    return admission === 'ok';
  }

  /**
   * Stores a version of a key, unless the local version is at least as new, or the key is serial (managed by Paxos).
   */
  store(kind: number, counter: number, node: number, version: KeyValue): StoreOutcome {
    const { bytes, view, keyStart, keyLength, valueStart, valueLength, expiresAtMs } = version;
    const store = this.#store;
    const hash = recordHash(kind, bytes, view, keyStart, keyLength, this.#hashSeed);
    if (isEntryKind(kind)) {
      if (!this.#hasRoomFor(recordBytes(keyLength, expiryBytes(expiresAtMs) + valueLength))) return 'full';
      if (store.entries.mergeEntryRecord(kind, hash, version, counter, node)) this.onStored(node);
      return 'stored';
    }
    const has = store.lookup(hash, view, keyStart, keyLength);
    const { found } = store;
    // An absent key counts as deleted at the purge watermark.
    if (found.serial) return 'serial';
    const heldKind = has ? found.kind : RecordKind.tombstone;
    const order = compareVersions(found.counter, found.node, heldKind, counter, node, kind);
    if (order >= 0) {
      // A flipped bit may make it look newer.
      if (has) found.verify();
      const isDurable = has && found.durable;
      if (this.ownVersions.isUnconfirmed(counter, node, hash)) return 'unconfirmed';
      const isPurgedDeletion = !has && kind === RecordKind.tombstone;
      if (order > 0 && !isPurgedDeletion && store.heldStamps.historyOf(counter, node) !== 'held') return 'superseded';
      return isDurable ? 'durable' : 'stored';
    }
    const endsHeldValue = has && found.counter === counter && found.node === node;
    if (!this.#hasRoomFor(RECORD_HEADER_BYTES + keyLength + expiryBytes(expiresAtMs) + valueLength)) {
      // On a full disk an expired value stands for its tombstone, so that reads go on.
      const mayHaveExpired = found.expiresAtMs !== 0 && found.expiresAtMs <= this.turn.wallMs + CLOCKS_APART_MS_MAX;
      return endsHeldValue && mayHaveExpired && found.durable && !this.wasBusy ? 'durable' : 'full';
    }
    store.append(kind, counter, node, hash, bytes, keyStart, keyLength, bytes, valueStart, valueLength, expiresAtMs);
    store.heldStamps.note(counter, node);
    if (!endsHeldValue) this.onStored(node);
    return 'stored';
  }

  /**
   * Stores the Paxos state of a key or counter that a former replica hands over, merging it with the local state as a
   * partition transfer does.
   */
  #storeHandedOverPaxosState(
    target: ReplyTarget,
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
    keyLength: number,
  ): void {
    const body = start + FRAME_HEADER_BYTES;
    const keyStart = body + VERSION_HEADER_BYTES;
    const transferred = decodeSerialState(
      bytes,
      view,
      keyStart + keyLength,
      end,
      readCounter(view, body + 4),
      view.getUint16(body + 12, true),
    );
    const namespace = namespaceOf(view.getUint8(body));
    if (namespace === Namespace.counter && !isRegisterShape(view, keyStart + keyLength, end)) {
      throw new ProtocolError('bad-request', body, 'repair with a malformed state of a register');
    }
    const store = this.#store;
    const key = Uint8Array.prototype.slice.call(bytes, keyStart, keyStart + keyLength);
    const correlation = frameCorrelation(view, start);
    if (!this.#hasRoomFor(store.serial.stateRecordBytes(keyLength, transferred) + BALLOT_BYTES)) {
      this.#replies.error(target, Opcode.repair, correlation, this.#refusal);
      return;
    }
    store.storeTransferredState(namespace, nameHash(namespace, key, this.#hashSeed), key, transferred);
    store.whenSynced(() => this.#replies.body(target, Opcode.repair, 0, correlation, NO_BYTES));
  }
}

/**
 * The result of storing a version on a replica.
 * - `stored`: the replica holds it, or has held it and overwritten it since. `durable`: likewise, and that is on disk.
 * - `superseded`: it has a newer version, and may never have held this one.
 * - `unconfirmed`: the version is its own write, which it may still withdraw.
 * - `full`: no space in the log. `serial`: the key is managed by Paxos.
 */
export type StoreOutcome = 'stored' | 'durable' | 'superseded' | 'unconfirmed' | 'full' | 'serial';

const NO_BYTES = new Uint8Array(0);

/**
 * Reads the optional expiry time that precedes the value in a frame with a key's version; 0 if the frame has none.
 * Throws `ProtocolError` if the frame's options are unknown, or it has an expiry but no value.
 */
export function readVersionExpiry(view: DataView, body: number, at: number, end: number, isValue: boolean): number {
  const options = view.getUint8(body + 1);
  if (options === 0) return 0;
  if (options !== VERSION_EXPIRES || !isValue) throw new ProtocolError('bad-request', body + 1, `options ${options}`);
  if (end - at < EXPIRY_BYTES) throw new ProtocolError('bad-request', at, 'deadline is cut');
  const expiresAtMs = readExpiry(view, at);
  if (!isValidExpiry(expiresAtMs)) throw new ProtocolError('bad-request', at, `deadline ${expiresAtMs}`);
  return expiresAtMs;
}

function readAndValidateKeyLength(view: DataView, body: number, end: number, exact: boolean): number {
  if (end - body < VERSION_HEADER_BYTES) throw new ProtocolError('bad-request', body, 'version frame is cut');
  const keyLength = view.getUint16(body + 2, true);
  const rest = end - body - VERSION_HEADER_BYTES;
  if (exact ? rest !== keyLength : rest < keyLength) {
    throw new ProtocolError('bad-request', body, `key of ${keyLength} bytes in a frame with ${rest}`);
  }
  return keyLength;
}
