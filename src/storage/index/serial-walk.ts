import { type Ballot, NO_BALLOT, SerialContent, serialContent, serialOperations } from '@memdb/protocol';
import { recordHash } from '../../model/counter-entry.js';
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
import type { IndexWindow } from './hash-table.js';
import type { KeyDirectory } from './key-directory.js';

const TWO_32 = 4294967296;
/** What a partition without serial keys costs, in slots. */
const PARTITION_SLOTS = 16;

/** A serial key, or the register of a counter, that somebody has to see to. */
export interface UnsettledKey {
  /** A `Namespace`. */
  readonly namespace: number;
  readonly key: Uint8Array;
  readonly hash: number;
  /** It is an old deletion, accepted in this ballot: as long as that is the last word, its operations may be forgotten. */
  readonly forgets: Ballot | undefined;
}

/**
 * Finds the serial keys that a round should see to, a slice of the index at a time: values that have expired and, once they
 * are old, bare promises whose proposer has gone, and deletions that still remember operations.
 */
export class SerialWalk implements IndexWindow {
  readonly #directory: KeyDirectory;
  /** Times that the walk came to its end. */
  rounds = 0;
  #partition = 0;
  #from = 0;
  #wallMs = 0;
  #oldLsn = 0;
  #found: UnsettledKey[] = [];

  constructor(directory: KeyDirectory) {
    this.#directory = directory;
  }

  /** Looks at about `slots` slots; what has an LSN up to `oldLsn` is old. */
  step(slots: number, wallMs: number, oldLsn: number): UnsettledKey[] {
    const { index, versions } = this.#directory;
    this.#wallMs = wallMs;
    this.#oldLsn = oldLsn;
    this.#found = [];
    for (let left = slots; left > 0; ) {
      if (this.#partition >= index.partitions) {
        this.#partition = 0;
        this.rounds++;
        break;
      }
      if (versions.serial[this.#partition] + versions.registers[this.#partition] === 0) {
        this.#next();
        left -= PARTITION_SLOTS;
        continue;
      }
      const most = Math.min(left, index.slotsOf(this.#partition));
      this.#from = index.window(this.#partition, this.#from, most, this);
      left -= most;
      if (this.#from === TWO_32) this.#next();
    }
    return this.#found;
  }

  add(_mixed: number, location: number): void {
    const { segments, hashSeed } = this.#directory;
    const segment = segments.segmentAt(location);
    const offset = segments.offsetAt(location);
    const { bytes, view } = segment;
    const kind = segment.kindAt(offset);
    if (!isConsensus(kind)) return;
    const expiresAtMs = valueExpiresAtMs(view, offset);
    const isOld = segment.lsnAt(offset) <= this.#oldLsn;
    const body = serialBodyAt(view, offset);
    const counter = recordCounter(view, offset);
    const isBare = counter === NO_BALLOT.counter;
    const forgets = serialContent(view, body) !== SerialContent.value && serialOperations(view, body) !== 0;
    const isExpired = expiresAtMs !== 0 && expiresAtMs <= this.#wallMs && !isBare;
    if (!isExpired && !(isOld && (isBare || forgets))) return;
    // With a flipped bit the round would be about another key, at all of its owners.
    verifyRecord(segment, offset);
    const keyStart = offset + RECORD_HEADER_BYTES;
    const key = bytes.slice(keyStart, keyStart + recordKeyLength(view, offset));
    const hash = recordHash(kind, bytes, view, keyStart, key.length, hashSeed);
    const accepted = { counter, node: recordNode(view, offset), generation: view.getUint32(body + 4, true) };
    this.#found.push({ namespace: namespaceOf(kind), key, hash, forgets: isOld && forgets ? accepted : undefined });
  }

  #next(): void {
    this.#partition++;
    this.#from = 0;
  }
}
