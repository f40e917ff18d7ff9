import { isFirmState, outranks, type VersionIdentity } from '../../model/acceptor-rules.js';

/**
 * One log record of a key in a backup: a plain version or a Paxos state, with the fields needed to find the key's
 * newest record. A first proposal made without Prepare keeps the stamp of the plain version that it is based on.
 */
export interface BackupVersion extends VersionIdentity {
  /** Index of the segment file that holds the record; `ordinal` counts the records before it in that file. */
  readonly file: number;
  readonly ordinal: number;
  /** True if the record is a Paxos state of a serial key, even if it holds only a promise. */
  readonly isSerial: boolean;
  /** True if the node may have purged (erased) deleted serial keys before it logged this record. */
  readonly followsPurge: boolean;
  /**
   * True if the record is an accepted Paxos state below the purge watermark (up to which tombstones are erased), so
   * every replica has stored this state or a later one.
   */
  readonly isBelowWatermark: boolean;
}

/**
 * Whether the record `later` replaces the record `earlier` of the same key in the same log, by the rules of a node's
 * recovery. Normally the higher-ranked record wins. But once serial (Paxos) keys may have been purged, ranks cannot
 * show whether a plain write came after a purged Paxos state, so log order decides.
 */
export function replacesVersionInSameLog(later: BackupVersion, earlier: BackupVersion): boolean {
  return (later.followsPurge && (later.isSerial || earlier.isSerial)) || outranks(later, earlier);
}

/**
 * Whether a key's last record in one node's log beats its last record in another log, ranked as a Paxos round would.
 * Exception: a state that was accepted after a Prepare and lies below the purge watermark was stored on all replicas.
 * If a log ends with a later record written without Prepare, its node has purged that state, so the later record wins.
 */
export function beatsVersionInOtherLog(one: BackupVersion, other: BackupVersion): boolean {
  if (wasStatePurgedBeforeVersion(one, other)) return false;
  return wasStatePurgedBeforeVersion(other, one) || outranks(one, other);
}

function wasStatePurgedBeforeVersion(state: BackupVersion, next: BackupVersion): boolean {
  if (!state.isBelowWatermark || !isFirmState(state) || isFirmState(next) || !next.followsPurge) return false;
  return next.stamp.counter > Math.max(state.accepted.counter, state.stamp.counter);
}
