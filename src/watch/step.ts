import { byteText, type LogNames, OutgoingBuffer } from '@memdb/protocol';
import { WATCH_STEP_BYTES } from '../model/limits.js';
import { WATCH_CONCURRENT_READS_MAX } from './limits.js';
import type { WatchedPrefixes } from './prefix-set.js';
import type { KeyNamePage, WatchedKeyRead, WatchReads } from './watch-reads.js';
import { LISTING_DONE, type Positions, UNKNOWN_POSITION } from './watch-tokens.js';
import type { Watcher } from './watcher.js';

/** The LSNs of a key's first and last record within one page of changes from one member's log. */
interface LsnRange {
  readonly log: number;
  readonly first: number;
  last: number;
}

/** A key that at least one member's log reported as changed, or that the initial scan found. */
interface ChangedKey extends WatchedKeyRead {
  readonly places: LsnRange[];
  /** The groups of watchers whose prefix matches this key. */
  readonly groups: readonly PrefixGroup[];
  isQueued: boolean;
}

/** A watched prefix with which changed keys begin. */
interface PrefixGroup {
  /** For each member's log, the lowest position that any watcher of this group has reached. */
  readonly lowest: number[];
  readonly names: ChangedKey[];
}

/** What one watcher gets from one step (one round of polling the logs and reading the changed keys). */
export type WatcherOutcome =
  /** The watcher may have missed changes, and continues from the current ends of the members' logs. */
  | { readonly kind: 'gap'; readonly positions: Positions }
  | {
      readonly kind: 'changes';
      /** The watcher's own array if they have not moved. */
      readonly positions: Positions;
      readonly versions: readonly WatchedKeyRead[];
      /** Whether the watcher is blocked because a changed key could not be read at quorum. */
      readonly isStuck: boolean;
      /** Whether the watcher has caught up with the end of every member's log that answered. */
      readonly isAtEnd: boolean;
    };

const READ_BATCH_GROWTH_FACTOR = 8;

/**
 * One round of serving all waiting watchers. Each member's log supplies a page of changed keys, each key is read once
 * at quorum, and each watcher receives the keys beyond its own position in each log. The listing (the initial scan of
 * existing keys) counts as one more log.
 *
 * Invariants (docs/design/watch.md#positions): a position passes a record only with a version that was read after the
 * page of that record was made. Every read begins after the request that it answers has arrived.
 */
export class WatchStep {
  /** The key versions that were read for the watchers, encoded as in watch replies. */
  readonly versions: OutgoingBuffer = new OutgoingBuffer();
  readonly #after: Positions;
  readonly #logs: readonly (LogNames | undefined)[];
  readonly #pages: readonly (KeyNamePage | undefined)[];
  readonly #groups: Map<string, PrefixGroup> = new Map();
  readonly #lsnAtStop: (log: number) => number | undefined;
  readonly #prefixes: WatchedPrefixes;
  /**
   * The outcome for watchers without a changed key, by their positions. They share that array from step to step, so each
   * of them costs two lookups.
   */
  readonly #quietOutcomes: Map<Positions, WatcherOutcome> = new Map();
  /** The positions of a watcher that has received all pages. */
  readonly #reach: Positions;
  readonly #names: Map<string, ChangedKey> = new Map();
  /** The changed keys to read at quorum, in reading order. */
  readonly #queue: ChangedKey[] = [];

  /**
   * Collects the keys to read from the pages of the logs and of the initial scan. Each page begins after its position
   * in `after`.
   */
  constructor(
    watchers: readonly Watcher[],
    prefixes: WatchedPrefixes,
    after: Positions,
    logs: readonly (LogNames | undefined)[],
    listed: KeyNamePage | undefined,
    lsnAtStop: (log: number) => number | undefined,
  ) {
    this.#lsnAtStop = lsnAtStop;
    this.#after = after;
    this.#logs = logs;
    this.#pages = [...logs, listed];
    this.#prefixes = prefixes;
    this.#reach = this.#pages.map((page, log) => page?.reachLsn ?? after[log]);
    const changed = this.#pages.map((page, log) => (page === undefined ? [] : this.#collectChangedKeys(page, log)));
    const followers = watchers.filter(
      (watcher) => !this.#isQuiet(watcher) && this.#resumePositions(watcher) !== undefined,
    );
    for (const watcher of followers) this.#addToGroup(watcher);
    const named = changed.map((names, log) => names.filter((name) => isUndelivered(name, log)));
    // Keys are queued from the logs in turn, so that every position moves even if not all keys are read.
    const longest = Math.max(...named.map(({ length }) => length));
    for (let rank = 0; rank < longest; rank++) for (const names of named) this.#enqueueKeyForReading(names[rank]);
    for (const { request } of followers)
      for (const key of request.due) this.#enqueueKeyForReading(this.#getOrAddChangedKey(byteText(key)));
  }

  /**
   * Reads the changed keys at quorum, up to `keysMax` keys or a byte limit. Batches grow from `firstBatch` keys on,
   * since values may be long.
   */
  readChangedKeys(
    reads: WatchReads,
    namespace: number,
    { firstBatch, keysMax }: { readonly firstBatch: number; readonly keysMax: number },
    done: (count: number) => void,
  ): void {
    let count = 0;
    const wave = (most: number): void => {
      const bytes = this.versions.end;
      const fitting = bytes === 0 ? most : Math.ceil(((WATCH_STEP_BYTES - bytes) * count) / bytes);
      const size = Math.min(most, fitting, keysMax - count, this.#queue.length - count);
      if (size <= 0) {
        done(count);
        return;
      }
      const names = this.#queue.slice(count, count + size);
      count += size;
      reads.read(namespace, names, this.versions, () =>
        wave(Math.min(most * READ_BATCH_GROWTH_FACTOR, WATCH_CONCURRENT_READS_MAX)),
      );
    };
    wave(firstBatch);
  }

  /**
   * The changes or gap to report to a watcher, and its new log positions. Valid only after the changed keys were read.
   */
  outcomeOf(watcher: Watcher): WatcherOutcome {
    const { positions } = watcher;
    if (positions === undefined || !this.#isQuiet(watcher)) return this.#computeOutcome(watcher);
    let outcome = this.#quietOutcomes.get(positions);
    if (outcome === undefined) {
      outcome = this.#computeOutcome(watcher);
      if (outcome.kind === 'changes') this.#quietOutcomes.set(positions, outcome);
    }
    return outcome;
  }

  /** Whether no page has a key of the watcher, and it asks for none that has expired. */
  #isQuiet({ prefix, request }: Watcher): boolean {
    return request.due.length === 0 && !this.#groups.has(prefix);
  }

  #computeOutcome(watcher: Watcher): WatcherOutcome {
    const from = this.#resumePositions(watcher);
    if (from === undefined) return { kind: 'gap', positions: this.#freshStartPositions(watcher) };
    const to = from.map((position, log) => Math.max(position, this.#pageFor(from, log)?.reachLsn ?? 0));
    const names = this.#groups.get(watcher.prefix)?.names ?? [];
    let isStuck = watcher.isListing && this.#pages[this.#logs.length] === undefined;
    for (const { end, places, hasFailed } of names) {
      if (end !== 0) continue;
      // An unread key stops the position before its first record: a later one may be a stale version that compaction
      // drops.
      for (const { log, first, last } of places) {
        if (last <= from[log]) continue;
        to[log] = Math.min(to[log], Math.max(from[log], first - 1));
        isStuck ||= hasFailed;
      }
    }
    const versions = names.filter(({ end, places }) => end !== 0 && hasRecordBetween(places, from, to));
    for (const key of watcher.request.due) {
      const name = this.#getOrAddChangedKey(byteText(key));
      if (name.end !== 0 && !(name.name.startsWith(watcher.prefix) && hasRecordBetween(name.places, from, to)))
        versions.push(name);
    }
    const isAtEnd = to.every(
      (position, log) => position >= (log < this.#logs.length ? (this.#logs[log]?.endLsn ?? 0) : LISTING_DONE),
    );
    const positions = isSame(to, from) ? from : isSame(to, this.#reach) ? this.#reach : to;
    return { kind: 'changes', positions, versions, isStuck, isAtEnd };
  }

  /**
   * The log positions from which a watcher resumes; undefined (a gap) if a log has erased later records, or ends
   * earlier.
   */
  #resumePositions({ positions }: Watcher): Positions | undefined {
    const isLost = (page: LogNames | undefined, log: number): boolean =>
      page !== undefined &&
      positions !== undefined &&
      (positions[log] < page.erasedLsn || positions[log] > page.endLsn);
    return this.#logs.some(isLost) ? undefined : positions;
  }

  /**
   * Positions for a watcher that starts afresh: the end of each log that answered, and the start of the initial key
   * scan (or its end, for a new watch "from now").
   */
  #freshStartPositions({ positions, request }: Watcher): Positions {
    const ends = this.#logs.map(
      (page, log) => page?.endLsn ?? positions?.[log] ?? this.#lsnAtStop(log) ?? UNKNOWN_POSITION,
    );
    return [...ends, request.isFromNow && request.token.length === 0 ? LISTING_DONE : 0];
  }

  /** The page of changes from one log; undefined if it begins beyond the watcher's position and would skip records. */
  #pageFor(positions: Positions, log: number): KeyNamePage | undefined {
    return positions[log] >= this.#after[log] ? this.#pages[log] : undefined;
  }

  #addToGroup({ prefix, positions = [] }: Watcher): void {
    const { lowest } = this.#groupOf(prefix);
    for (let log = 0; log < positions.length; log++) {
      if (this.#pageFor(positions, log) !== undefined) lowest[log] = Math.min(lowest[log], positions[log]);
    }
  }

  #groupOf(prefix: string): PrefixGroup {
    let group = this.#groups.get(prefix);
    if (group === undefined) {
      group = { lowest: this.#after.map(() => LISTING_DONE), names: [] };
      this.#groups.set(prefix, group);
    }
    return group;
  }

  /** Returns the keys in a log's page, in the order of their first records. */
  #collectChangedKeys({ names, lsns }: KeyNamePage, log: number): ChangedKey[] {
    const named: ChangedKey[] = [];
    for (let index = 0; index < names.length; index++) {
      const name = this.#getOrAddChangedKey(names[index]);
      const place = name.places.at(-1);
      if (place?.log === log) place.last = lsns[index];
      else {
        name.places.push({ log, first: lsns[index], last: lsns[index] });
        named.push(name);
      }
    }
    return named;
  }

  #getOrAddChangedKey(text: string): ChangedKey {
    const known = this.#names.get(text);
    if (known !== undefined) return known;
    const groups = this.#prefixes.of(text).map((prefix) => this.#groupOf(prefix));
    const name = { name: text, places: [], groups, isQueued: false, start: 0, end: 0, hasFailed: false };
    this.#names.set(text, name);
    return name;
  }

  #enqueueKeyForReading(name: ChangedKey | undefined): void {
    if (name === undefined || name.isQueued) return;
    name.isQueued = true;
    this.#queue.push(name);
    for (const { names } of name.groups) names.push(name);
  }
}

/** Whether advancing a watcher's log positions from `from` to `to` may pass one of a key's records (`places`). */
function hasRecordBetween(places: readonly LsnRange[], from: Positions, to: Positions): boolean {
  return places.some(({ log, first, last }) => last > from[log] && first <= to[log] && to[log] > from[log]);
}

/** Whether some watcher has not yet passed the key's last record in the page of `log`. */
function isUndelivered({ places, groups }: ChangedKey, log: number): boolean {
  for (const place of places) {
    if (place.log !== log) continue;
    for (const { lowest } of groups) if (lowest[log] < place.last) return true;
  }
  return false;
}

function isSame(one: Positions, other: Positions): boolean {
  return one.every((position, log) => position === other[log]);
}
