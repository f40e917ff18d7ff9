import { byteText, textBytes } from './bytes.js';
import { MemDbError } from './errors.js';
import { Namespace } from './serial-messages.js';
import { compareStamps, type WireStamp } from './stamp.js';
import {
  WATCH_DUE_BYTES,
  WATCH_DUE_MAX,
  type WatchedVersion,
  type WatchReply,
  type WatchRequest,
} from './watch-messages.js';

/** One event of a watch (change feed), with the token from which the watch can be resumed after this event. */
export type WatchNews = {
  readonly isWhole?: true;
} /** A key changed. In a `delete` event, `expiresAtMs` is when the value expired, or 0 if it was explicitly deleted. */ & (
  | (WatchedVersion & { readonly kind: 'put' | 'delete' | 'collection'; readonly token: string })
  | { readonly kind: 'gap' | 'synced'; readonly token: string }
);

/** The resume token that makes a watch list all existing keys before it reports changes. */
const FROM_START_TOKEN = 'start';
/** The resume token that makes a watch report only future changes. */
const FROM_NOW_TOKEN = 'now';
/** Matches the text of a resume token. The limit leaves a margin over the longest valid token, 11,000 characters. */
const TOKEN_PATTERN = /^[\w-]{1,12000}$/;

/**
 * The longest wait of one long poll. It keeps an idle watch's token much newer than the minute for which nodes keep
 * tombstones, so that no deletion is missed.
 */
const LONG_POLL_MS_MAX = 10_000;
/** A watch remembers the last reported version of at least this many keys, to drop duplicates from other replicas. */
const DEDUPLICATED_KEYS_MIN = 4096;
/** Memory limit for the expiry times that a watch tracks. Each entry counts as 64 bytes plus its key. */
const TRACKED_EXPIRIES_BYTES_MAX: number = 4 * 1024 * 1024;
const EXPIRY_ENTRY_BYTES = 64;
/** Shortest interval between two scans for expired keys. */
const EXPIRY_SCAN_INTERVAL_MS = 200;
const NO_BYTES = new Uint8Array(0);

type ReportedVersion = WireStamp & {
  readonly hasValue: boolean;
  readonly isString: boolean;
  readonly expiresAtMs: number;
};

/**
 * The client's side of a watch, without I/O: it builds requests and turns replies into events. Nodes keep no state
 * between requests, so each request may go to any node and may be repeated (docs/design/watch.md).
 */
export class WatchState {
  readonly #namespace: number;
  readonly #prefix: Uint8Array;
  readonly #reportsCollections: boolean;
  #token: Uint8Array;
  #isFromNow: boolean;
  #isListing = false;
  /** The last reported version of recent keys, in two generations; the older one is dropped as a whole. */
  #reported: Map<string, ReportedVersion> = new Map();
  #reportedBefore: Map<string, ReportedVersion> = new Map();
  /**
   * Expiry time by key. The nodes take seconds to find an expired value, so the watch itself requests each key again when it expires.
   */
  readonly #expiries: Map<string, number> = new Map();
  #expiriesBytes = 0;
  #nextExpiryScanMs: number = Number.POSITIVE_INFINITY;
  #expiredKeys: Uint8Array[] = [];
  /** The time reported by the last node that answered. */
  #nowMs = 0;

  /**
   * Starts a watch at `from`: an event's resume token, `start` or `now`. Throws MemDbError if `from` is malformed. A
   * written collection is a `put` with `reportsCollections`, and otherwise a `collection`.
   */
  constructor(namespace: number, prefix: Uint8Array, from: string = FROM_START_TOKEN, reportsCollections = false) {
    const given = typeof from === 'string' ? from.trim() || FROM_START_TOKEN : '';
    if (!TOKEN_PATTERN.test(given)) {
      throw new MemDbError('bad-request', "from is the token of an event, 'start' or 'now'; this one is none of them.");
    }
    this.#namespace = namespace;
    this.#prefix = prefix;
    this.#reportsCollections = reportsCollections;
    this.#isFromNow = given === FROM_NOW_TOKEN;
    this.#token = given === FROM_NOW_TOKEN || given === FROM_START_TOKEN ? NO_BYTES : Buffer.from(given, 'base64url');
  }

  /**
   * The token that resumes the watch after all events returned so far. While the existing keys are being listed it is
   * `start`, because a restarted program would not know which of them it had seen.
   */
  get token(): string {
    if (this.#isFromNow) return FROM_NOW_TOKEN;
    return this.#isListing || this.#token.length === 0
      ? FROM_START_TOKEN
      : Buffer.from(this.#token).toString('base64url');
  }

  /** Makes a watch from `now` that has had no reply begin with a gap, since that moment has passed. */
  beginWithGap(): void {
    this.#isFromNow = false;
  }

  /** Builds the next long-poll request, which the node may hold for up to `waitMsMax` milliseconds. */
  request(waitMsMax: number = LONG_POLL_MS_MAX): WatchRequest {
    const waitMs = Math.max(0, Math.floor(Math.min(waitMsMax, LONG_POLL_MS_MAX, this.#nextExpiryScanMs - this.#nowMs)));
    const [namespace, prefix, token] = [this.#namespace, this.#prefix, this.#token];
    return { namespace, prefix, token, isFromNow: this.#isFromNow, waitMs, due: this.#expiredKeys };
  }

  /** Consumes a reply and returns its new events, in order. */
  take(reply: WatchReply): WatchNews[] {
    const isSynced = (this.#isListing || this.#isFromNow || reply.isGap) && !reply.isListing;
    const before = reply.isGap ? FROM_START_TOKEN : this.token;
    const news: WatchNews[] = [];
    if (reply.isGap) {
      this.#forgetReportedKeys();
      news.push({ kind: 'gap', token: before });
    }
    this.#token = reply.token;
    this.#isFromNow = false;
    this.#isListing = reply.isListing;
    this.#nowMs = reply.nowMs;
    if (this.#reported.size >= DEDUPLICATED_KEYS_MIN)
      [this.#reportedBefore, this.#reported] = [this.#reported, new Map()];
    for (const version of reply.versions) this.#report(version, before, news);
    if (isSynced) news.push({ kind: 'synced', token: before });
    // The new token covers the whole reply, so only the last event gets it.
    const last = news.pop();
    if (last !== undefined) news.push({ ...last, token: this.token, ...(reply.isWhole && { isWhole: true }) });
    this.#collectExpiredKeys();
    return news;
  }

  /** Adds the event of a key's version to `news`, unless this version or a newer one was already reported. */
  #report({ key, value, collection, stamp, expiresAtMs }: WatchedVersion, token: string, news: WatchNews[]): void {
    const hasValue = value !== undefined || collection !== undefined;
    const kind = collection !== undefined && !this.#reportsCollections ? 'collection' : hasValue ? 'put' : 'delete';
    const name = byteText(key);
    const expiryMs = this.#recordExpiry(name, expiresAtMs);
    // Counters have no stamps.
    if (this.#namespace === Namespace.counter) {
      news.push({ kind, key, value, stamp, expiresAtMs, token });
      return;
    }
    const last = this.#reported.get(name) ?? this.#reportedBefore.get(name);
    // At equal stamps the deletion is newer: it is an eviction or an expiry.
    const order =
      last && (compareStamps(stamp.counter, stamp.node, last.counter, last.node) || +last.hasValue - +hasValue);
    // The expiry of a space changes that of its keys, and not their stamps.
    if (order !== undefined && order <= 0 && (order < 0 || !hasValue || expiresAtMs === last?.expiresAtMs)) return;
    this.#reported.set(name, {
      counter: stamp.counter,
      node: stamp.node,
      hasValue,
      isString: value !== undefined,
      expiresAtMs,
    });
    // The string was deleted before the collection was made. A program that ignores collections must learn that.
    if (kind === 'collection' && last?.isString === true)
      news.push({
        kind: 'delete',
        key,
        value,
        stamp: { counter: last.counter, node: last.node },
        expiresAtMs: 0,
        token,
      });
    const endMs = hasValue ? expiresAtMs : expiryMs <= this.#nowMs ? expiryMs : 0;
    news.push({ kind, key, value, collection, stamp, expiresAtMs: endMs, token });
  }

  /** Records a key's expiry and returns its previous one; 0 for none. */
  #recordExpiry(name: string, expiresAtMs: number): number {
    const before = this.#expiries.get(name) ?? 0;
    const bytes = EXPIRY_ENTRY_BYTES + name.length;
    if (this.#expiries.delete(name)) this.#expiriesBytes -= bytes;
    if (expiresAtMs === 0 || this.#expiriesBytes > TRACKED_EXPIRIES_BYTES_MAX || name.length > WATCH_DUE_BYTES)
      return before;
    this.#expiries.set(name, expiresAtMs);
    this.#expiriesBytes += bytes;
    this.#nextExpiryScanMs = Math.min(
      this.#nextExpiryScanMs,
      Math.max(expiresAtMs, this.#nowMs + EXPIRY_SCAN_INTERVAL_MS),
    );
    return before;
  }

  #collectExpiredKeys(): void {
    this.#expiredKeys = [];
    if (this.#nowMs < this.#nextExpiryScanMs) return;
    let soonestMs = Number.POSITIVE_INFINITY;
    let bytes = 0;
    for (const [name, expiryMs] of this.#expiries) {
      soonestMs = Math.min(soonestMs, expiryMs);
      if (expiryMs > this.#nowMs) continue;
      // The remaining keys go in the next request.
      if (this.#expiredKeys.length === WATCH_DUE_MAX || bytes > WATCH_DUE_BYTES) return;
      this.#expiredKeys.push(textBytes(name));
      bytes += name.length;
    }
    this.#nextExpiryScanMs = Math.max(soonestMs, this.#nowMs + EXPIRY_SCAN_INTERVAL_MS);
  }

  /** Forgets all reported versions and expiry times. Called after missed changes, when all keys are listed again. */
  #forgetReportedKeys(): void {
    this.#reported.clear();
    this.#reportedBefore.clear();
    this.#expiries.clear();
    this.#expiriesBytes = 0;
  }
}
