import { HASH_END, NameHash, SEED_BYTES } from './buckets/name-hash.js';
import type { UndoLog } from './undo-log.js';
import {
  bytesOfTable,
  forgetOlder,
  newVersionTable,
  putVersion,
  type VersionTable,
  versionIn,
} from './version-table.js';

/** The memory for the histories of all atomic databases of a node. */
export const ABSENCE_BYTES_MAX: number = 16 * 1024 * 1024;
/** Stands in `watched` for a key that has been written since. */
const ENDED: number = Number.POSITIVE_INFINITY;

/**
 * What a proposer knows about how long keys have been absent (docs/design/atomic-databases.md#absent-keys). Either table alone can
 * prove an absence, so one is forgotten only when both have overflowed. It is plain data, so a thread can get a copy. Hot path.
 */
export interface AbsenceHistory {
  /** The keys of the two hashes in a name's digest. */
  readonly seeds: readonly [string, string];
  /** For the absent keys that were watched lately: the version of the database from which on they have been absent. */
  readonly watched: VersionTable;
  /** For the keys that were deleted lately: the version of that deletion. */
  readonly deleted: VersionTable;
}

export type RandomBelow = (bound: number) => number;

/** Begins a history, which knows nothing of the deletions up to `version`. */
export function newAbsenceHistory(version: number, randomBelow: RandomBelow): AbsenceHistory {
  const seed = (): string => String.fromCharCode(...Array.from({ length: SEED_BYTES }, () => randomBelow(256)));
  return { seeds: [seed(), seed()], watched: newVersionTable(0), deleted: newVersionTable(version) };
}

/** 52 bits that stand for a name of any length. */
export function digestOf({ seeds }: AbsenceHistory, name: string): number {
  return 1 + (new NameHash(seeds[0]).of(name) >>> 10) * HASH_END + new NameHash(seeds[1]).of(name);
}

/** For a key that is absent now: the lowest version of the database from which on it is known to have been absent. */
export function absentSince({ watched, deleted }: AbsenceHistory, digest: number): number {
  const lastDeletion = Math.max(versionIn(deleted, digest) ?? 0, deleted.forgottenVersion);
  return Math.min(versionIn(watched, digest) ?? ENDED, lastDeletion);
}

export function noteWatch(history: AbsenceHistory, digest: number, version: number): void {
  putVersion(history.watched, digest, Math.min(version, absentSince(history, digest)));
}

export function noteCreation({ watched }: AbsenceHistory, digest: number, undo: UndoLog): void {
  const since = versionIn(watched, digest) ?? ENDED;
  if (since === ENDED) return;
  putVersion(watched, digest, ENDED);
  undo.add(putVersion, watched, digest, since, undefined);
}

export function noteDeletion(history: AbsenceHistory, digest: number, version: number, undo: UndoLog): void {
  const { deleted } = history;
  // The key may have been watched after a deletion that was then taken back.
  noteCreation(history, digest, undo);
  undo.add(putVersion, deleted, digest, versionIn(deleted, digest) ?? 0, undefined);
  putVersion(deleted, digest, version);
}

/** A flush counts as a deletion of every name. */
export function noteFlush({ deleted }: AbsenceHistory, version: number): void {
  deleted.forgottenVersion = version;
}

/** Makes the largest tables forget, until the histories fit into `ABSENCE_BYTES_MAX`. */
export function trimHistories(histories: readonly AbsenceHistory[]): void {
  const tables = histories.flatMap(({ watched, deleted }) => [watched, deleted]);
  while (tables.reduce((sum, table) => sum + bytesOfTable(table), 0) > ABSENCE_BYTES_MAX)
    forgetOlder(tables.reduce((largest, table) => (bytesOfTable(table) > bytesOfTable(largest) ? table : largest)));
}
