import { compareStamps, Namespace, SerialContent, type SerialState, viewOf } from '@memdb/protocol';
import { isNewer, relay, takeTransferred } from '../../model/acceptor-rules.js';
import {
  isConsensus,
  kindOf,
  namespaceOf,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordKeyLength,
  recordKindLength,
} from '../../model/record.js';
import type { KeyDirectory } from './key-directory.js';
import { LaggingKeys } from './lagging-keys.js';
import { type SerialStates, stateAt } from './serial-states.js';

/**
 * Stores another replica's state of a serial key. The record cannot simply be copied, because this acceptor must keep
 * its own promise (docs/design/serial-keys.md#copies-obey-promises).
 */
export class SerialIntake {
  readonly #directory: KeyDirectory;
  readonly #states: SerialStates;
  readonly lagging: LaggingKeys;

  constructor(directory: KeyDirectory, states: SerialStates) {
    this.#directory = directory;
    this.#states = states;
    this.lagging = new LaggingKeys(states);
  }

  /** Whether `take` must handle the record: a serial state or, while joining, any version of a promised key. Hot. */
  concerns(bytes: Uint8Array, view: DataView, at: number, isJoining: boolean): boolean {
    const kind = kindOf(recordKindLength(view, at));
    if (isConsensus(kind)) return true;
    if (!isJoining || kind === RecordKind.counterEntry || this.#directory.serialKeys === 0) return false;
    return this.#lookAt(bytes, view, at).promised.counter !== 0;
  }

  /**
   * Stores the verified record at `at` of a run. `isJoining`: it is streamed to an owner of a pending epoch. False for
   * a plain version that is refused because the key is serial.
   */
  take(bytes: Uint8Array, view: DataView, at: number, isJoining: boolean): boolean {
    const hash = this.#directory.hashAt({ bytes, view }, at);
    const namespace = namespaceOf(kindOf(recordKindLength(view, at)));
    return this.takeState(namespace, hash, recordKey(bytes, view, at), stateAt({ bytes, view }, at), isJoining);
  }

  /** As `take`, for a decoded state. */
  takeState(namespace: number, hash: number, key: Uint8Array, copy: SerialState, isJoining: boolean): boolean {
    const own = this.#states.read(namespace, hash, viewOf(key), 0, key.length);
    if (isJoining) {
      const next = takeTransferred(own, copy, isNewerCopy(copy, own));
      if (next !== undefined) this.#states.keep(namespace, hash, key, next);
      return true;
    }
    if (copy.accepted.counter !== 0) {
      const next = relay(own, copy);
      if (next !== undefined) this.#states.keep(namespace, hash, key, next);
      else this.#noteRefused(namespace, hash, key, own, copy);
      return true;
    }
    // The sender has accepted nothing, so only the plain version under its promise counts.
    if (own.promised.counter !== 0) return copy.content === SerialContent.never;
    if (isNewerCopy(copy, own)) this.#states.keepPlain(hash, key, copy);
    return true;
  }

  /**
   * A comparison brought a plain version of a serial key. If only a promise kept it out, the key is noted as lagging.
   */
  onPlainRefused(hash: number, bytes: Uint8Array, view: DataView, at: number): void {
    const own = this.#lookAt(bytes, view, at);
    if (own.accepted.counter !== 0) return;
    this.#noteRefused(Namespace.key, hash, recordKey(bytes, view, at), own, stateAt({ bytes, view }, at));
  }

  #noteRefused(namespace: number, hash: number, key: Uint8Array, own: SerialState, copy: SerialState): void {
    if (isNewer(copy, own)) this.lagging.note(namespace, key, hash, copy);
  }

  /** This node's state of the key of the record at `at`. */
  #lookAt(bytes: Uint8Array, view: DataView, at: number): SerialState {
    const hash = this.#directory.hashAt({ bytes, view }, at);
    return this.#states.look(Namespace.key, hash, view, at + RECORD_HEADER_BYTES, recordKeyLength(view, at));
  }
}

function recordKey(bytes: Uint8Array, view: DataView, at: number): Uint8Array {
  const keyStart = at + RECORD_HEADER_BYTES;
  return bytes.subarray(keyStart, keyStart + recordKeyLength(view, at));
}

/** As `isNewer`, but a plain version must be above the floor of a key that is absent here. */
function isNewerCopy(copy: SerialState, held: SerialState): boolean {
  if (!isNewer(copy, held)) return false;
  if (copy.accepted.counter !== 0 || held.content !== SerialContent.never) return true;
  return compareStamps(copy.stamp.counter, copy.stamp.node, held.stamp.counter, held.stamp.node) > 0;
}
