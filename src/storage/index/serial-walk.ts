import { type Ballot, NO_BALLOT, SerialContent, serialContent, serialOperations } from '@memdb/protocol';
import {
  isConsensus,
  namespaceOf,
  RECORD_HEADER_BYTES,
  recordCounter,
  recordKeyLength,
  recordNode,
} from '../../model/record.js';
import { serialBodyAt, valueExpiresAtMs } from '../../model/serial-record.js';
import { verifyRecord } from '../log/verify-record.js';
import { IndexWalk } from './index-walk.js';
import type { KeyDirectory } from './key-directory.js';

/** A serial key or counter register that needs a round to clean it up. */
export interface UnsettledKey {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /** For an old deletion, its ballot. While no later one is accepted, its remembered operations may be forgotten. */
  readonly forgets: Ballot | undefined;
}

/**
 * Finds serial keys that need a round, a slice of the index at a time: expired values, old bare promises whose proposer
 * is gone, and old deletions that still remember operations.
 */
export class SerialWalk {
  readonly #directory: KeyDirectory;
  readonly #walk: IndexWalk;
  /** Number of complete passes over the index. */
  rounds = 0;

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
    const { index, versions } = directory;
    this.#walk = new IndexWalk(index, (partition) => versions.serial[partition] + versions.registers[partition] === 0);
  }

  /** Examines about `slots` slots. Records with an LSN up to `oldLsn` count as old. */
  step(slots: number, wallMs: number, oldLsn: number): UnsettledKey[] {
    const found: UnsettledKey[] = [];
    const isComplete = this.#walk.step(slots, (_mixed, location) => {
      const key = this.#unsettledAt(location, wallMs, oldLsn);
      if (key !== undefined) found.push(key);
    });
    if (isComplete) this.rounds++;
    return found;
  }

  #unsettledAt(location: number, wallMs: number, oldLsn: number): UnsettledKey | undefined {
    const { segments } = this.#directory;
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const { bytes, view } = segment;
    const kind = segment.kindAt(offset);
    if (!isConsensus(kind)) return undefined;
    const expiresAtMs = valueExpiresAtMs(view, offset);
    const isOld = segment.lsnAt(offset) <= oldLsn;
    const body = serialBodyAt(view, offset);
    const counter = recordCounter(view, offset);
    const isBare = counter === NO_BALLOT.counter;
    const forgets = serialContent(view, body) !== SerialContent.value && serialOperations(view, body) !== 0;
    const isExpired = expiresAtMs !== 0 && expiresAtMs <= wallMs && !isBare;
    if (!isExpired && !(isOld && (isBare || forgets))) return undefined;
    // With a flipped bit the round would be about another key, at all of its owners.
    verifyRecord(segment, offset);
    const keyStart = offset + RECORD_HEADER_BYTES;
    const key = bytes.slice(keyStart, keyStart + recordKeyLength(view, offset));
    const hash = this.#directory.hashAt(segment, offset);
    const accepted = { counter, node: recordNode(view, offset), generation: view.getUint32(body + 4, true) };
    return { namespace: namespaceOf(kind), key, hash, forgets: isOld && forgets ? accepted : undefined };
  }
}
