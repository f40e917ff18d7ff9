import type { CounterParts } from '@memdb/protocol';
import {
  appendWatchedVersion,
  byteText,
  Consistency,
  collectionTypeName,
  Namespace,
  type OutgoingBuffer,
  partitionOfHash,
  type ScanPlace,
  type ScanReply,
  scanPosition,
  sumOfParts,
  textBytes,
  type WatchedVersion,
} from '@memdb/protocol';
import { WATCH_STEP_BYTES_MAX } from '../model/limits.js';
import { nameHash } from '../model/record.js';
import type { Timers } from '../ports/timers.js';
import { TARGET_SATURATED } from '../requests/replies.js';
import type { KeyNamePage, WatchedKeyRead, WatchReads } from '../watch/watch-reads.js';
import { LISTING_DONE } from '../watch/watch-tokens.js';
import { LocalClient, type LocalSession } from './local-client.js';
import type { Operations } from './operations.js';
import type { ReplicationComponents } from './replication-components.js';

/**
 * Number of scan positions (32-bit hashes) per partition. A watch's initial scan encodes its progress as one number:
 * the partition times this constant, plus the position within the partition.
 */
const SCAN_POSITIONS_PER_PARTITION: number = 2 ** 32;
const NO_BYTES = new Uint8Array(0);
const NO_STAMP = { counter: 0, node: 0 };
const SESSION_WITHOUT_BACKPRESSURE: LocalSession = { closed: false, saturation: undefined };

/** Reads and lists keys for watches, with the same operations that clients use. */
export class OperationsForWatches implements WatchReads {
  readonly #operations: Operations;
  readonly #replication: ReplicationComponents;
  readonly #timers: Timers;

  constructor(operations: Operations, replication: ReplicationComponents, timers: Timers) {
    this.#timers = timers;
    this.#operations = operations;
    this.#replication = replication;
  }

  read(namespace: number, names: readonly WatchedKeyRead[], out: OutgoingBuffer, done: () => void): void {
    const client: LocalClient = new LocalClient(this.#operations, {
      closed: false,
      get saturation() {
        return out.end + client.out.end > WATCH_STEP_BYTES_MAX ? TARGET_SATURATED : undefined;
      },
    });
    let missing = names.length;
    /** Records the result of reading one key. `version` is undefined if the read failed, or its value did not fit. */
    const end = (name: WatchedKeyRead, version: WatchedVersion | undefined): void => {
      if (version === undefined) name.hasFailed = client.saturation === undefined;
      else {
        name.start = out.end;
        appendWatchedVersion(out, version);
        name.end = out.end;
      }
      // A sole replica answers at once, so `done` waits for the end of the turn: clients are served between two waves.
      if (--missing === 0) this.#timers.endOfTurn(done);
    };
    for (const name of names) {
      const key = textBytes(name.name);
      if (namespace === Namespace.key) {
        client.get(key, Consistency.quorum, {
          resolve: ({ value, collection, stamp, expiresAtMs }) =>
            end(
              name,
              collection === undefined
                ? { key, value, stamp, expiresAtMs }
                : { key, value: undefined, collection: collectionTypeName(collection.type), stamp, expiresAtMs },
            ),
          reject: () => end(name, undefined),
        });
      } else {
        client.getCounter(key, {
          resolve: (parts) => end(name, watchedVersionOfCounter(key, parts)),
          // A counter outside the 64-bit range has no value until further adds bring it back.
          reject: ({ code }) =>
            end(name, code === 'counter-overflow' ? watchedVersionOfCounter(key, new Map()) : undefined),
        });
      }
    }
  }

  list(namespace: number, prefix: string, after: number, done: (page: KeyNamePage | undefined) => void): void {
    const { sets, hashSeed } = this.#replication;
    const names: string[] = [];
    const lsns: number[] = [];
    const resolve = ({ keys, next }: ScanReply): void => {
      for (const key of keys) {
        const hash = nameHash(namespace, key, hashSeed);
        names.push(byteText(key));
        lsns.push(partitionOfHash(hash, sets.partitions) * SCAN_POSITIONS_PER_PARTITION + scanPosition(hash) + 1);
      }
      const reachLsn =
        next === undefined ? LISTING_DONE : next.partition * SCAN_POSITIONS_PER_PARTITION + next.position;
      // Long keys with one hash may fill a whole page without moving the position.
      if (next !== undefined && reachLsn <= after) scan(next);
      else done({ names, lsns, reachLsn });
    };
    const scan = (place: ScanPlace): void => {
      const client = new LocalClient(this.#operations, SESSION_WITHOUT_BACKPRESSURE);
      client.scanCandidates(namespace, place, textBytes(prefix), { resolve, reject: () => done(undefined) });
    };
    scan({
      partition: Math.floor(after / SCAN_POSITIONS_PER_PARTITION),
      position: after % SCAN_POSITIONS_PER_PARTITION,
      after: NO_BYTES,
    });
  }
}

/** The sum holds until its first part expires, when the watcher asks again. */
function watchedVersionOfCounter(key: Uint8Array, parts: CounterParts): WatchedVersion {
  const expiries = [...parts.keys()].filter((expiresAtMs) => expiresAtMs !== 0);
  const value = parts.size === 0 ? undefined : textBytes(String(sumOfParts(parts)));
  return { key, value, stamp: NO_STAMP, expiresAtMs: expiries.length === 0 ? 0 : Math.min(...expiries) };
}
