import { Buffer } from 'node:buffer';
import { byteText, textBytes, type WatchedVersion, type WatchReply, type WatchRequest } from '@memdb/protocol';
import type { SendPoll, WatchSource } from '../../calls/watch-source.js';
import type { CallContext } from '../../request/call-context.js';
import { badArgument } from '../../request/failures.js';
import type { RootKey } from '../root-key.js';
import { type ChangesPage, ChangesReader } from './changes-reader.js';
import { KnownNames } from './known-names.js';
import { ListedChanges } from './listed-changes.js';
import { RootWatch } from './root-watch.js';

/** A reply that has so many bytes is delivered before it is whole. */
const REPLY_BYTES_MAX: number = 16 * 1024 * 1024;
/** About what a version takes in memory beside its name and value. */
const VERSION_BYTES = 16;
/** The first byte of a token. Unless it is `lost`, the space's expiry and a token of its changes follow. */
const TokenKind = { lost: 1, changes: 2 } as const;
const TOKEN_FIXED_BYTES = 7;
const NO_STAMP = { counter: 0, node: 0 };

/** The source of a watch on a space (docs/design/watch.md#spaces). Each call of it that fails leaves it able to go on. */
export function spaceWatch(root: RootKey): WatchSource {
  let watch: SpaceWatch | undefined;
  const source: WatchSource = (request, send, context) => {
    watch ??= new SpaceWatch(root, request);
    return watch.next(request, send, context);
  };
  return Object.assign(source, { close: () => watch?.close() });
}

/** Turns the changes of a space into the events of a watch. It keeps the names, since a cleared range has none. */
class SpaceWatch {
  readonly #root: RootKey;
  readonly #prefix: Uint8Array;
  readonly #rootWatch: RootWatch;
  readonly #reader: ChangesReader;
  #listed: ListedChanges;
  #names: KnownNames = new KnownNames();
  /** False after a resumption: the watcher has further keys. */
  #hasAllNames = true;
  /** Of the changes that are among the names; empty if the next pass must read everything. */
  #since = '';
  /** The space's expiry in the reported puts. */
  #expiryMs = 0;
  /** Whether this pass repeats the unchanged puts, for a new expiry of the space. */
  #repeats = false;
  #token: Uint8Array = Uint8Array.of(TokenKind.lost);
  /** What the next reply has. */
  #versions: WatchedVersion[] = [];
  #bytes = 0;
  #isGap = false;
  #isListing = false;
  /** The number of cluster resets at the last gap. Versions begin anew with a reset. */
  #era: number;

  /** Throws MemDbError for the token of another watch. */
  constructor(root: RootKey, { prefix, token, isFromNow }: WatchRequest) {
    this.#root = root;
    this.#prefix = prefix;
    this.#rootWatch = new RootWatch(root.spaceKey);
    this.#reader = new ChangesReader(root, prefix);
    this.#listed = new ListedChanges(root);
    this.#era = root.calls.era;
    if (token[0] === TokenKind.changes && token.length > TOKEN_FIXED_BYTES) {
      const bytes = Buffer.from(token);
      this.#expiryMs = bytes.readUIntLE(1, TOKEN_FIXED_BYTES - 1);
      this.#since = bytes.toString('base64url', TOKEN_FIXED_BYTES);
      this.#token = token;
      this.#hasAllNames = false;
    } else if (token.length !== 0 && Buffer.compare(token, this.#token) !== 0)
      throw badArgument('from is no token of a watch on a space.');
    else if (!isFromNow) this.#beginGap();
    else this.#hasAllNames = false;
  }

  async next({ waitMs, due, isFromNow }: WatchRequest, send: SendPoll, context: CallContext): Promise<WatchReply> {
    const { calls } = this.#root;
    const endMs = calls.nowMs() + calls.timeoutOf(undefined) / 2;
    const isStale = await this.#rootWatch.wait(due.length === 0 ? waitMs : 0, send, context);
    if (isFromNow && (await this.#listNames(context, endMs))) return this.#reply(calls.can.markedSpaces);
    // A watch from `now` has lost its moment, or one that resumes needs the marks.
    const isBlind = !this.#hasAllNames && (this.#since === '' || !calls.can.markedSpaces);
    if (isBlind || this.#era !== calls.era) this.#beginGap();
    // It frees the calls that have waited for the listing.
    if (isFromNow) return this.#reply(false);
    if (!isStale && due.length === 0 && !this.#isGap) return this.#reply(false);
    this.#rootWatch.markStale();
    return calls.can.markedSpaces ? this.#readChanges(context) : this.#readListed(context);
  }

  close(): void {
    this.#reader.release();
  }

  /** Learns the names for a watch from `now`. Later calls wait for that, so it returns false if it is not done by `endMs`. */
  async #listNames(context: CallContext, endMs: number): Promise<boolean> {
    const { calls } = this.#root;
    this.#era = calls.era;
    if (!calls.can.markedSpaces) {
      const names = await this.#listed.list(this.#prefix, context, endMs);
      if (names === undefined) return false;
      [this.#names, this.#expiryMs, this.#hasAllNames] = [names, this.#listed.spaceExpiryMs, true];
      this.#rootWatch.onRead();
      return true;
    }
    try {
      while (!this.#hasAllNames && calls.nowMs() < endMs) {
        const page = await this.#reader.read(this.#since, false, context);
        if (page.isAnew) this.#names = new KnownNames();
        this.#take(page);
        [this.#versions, this.#bytes] = [[], 0];
        [this.#expiryMs, this.#hasAllNames] = [page.expiresAtMs, page.isWhole];
      }
      return this.#hasAllNames;
    } finally {
      // The watcher has none of these keys, so nothing may go on from half of the listing.
      if (!this.#hasAllNames) this.#since = '';
    }
  }

  async #readChanges(context: CallContext): Promise<WatchReply> {
    for (let wantsAll = false; this.#bytes < REPLY_BYTES_MAX || this.#versions.length < 2;) {
      const isFirst = this.#since === '' || wantsAll;
      const page = await this.#reader.read(this.#since, true, context, wantsAll);
      const hasNewExpiry = page.expiresAtMs !== this.#expiryMs;
      const isOtherHistory = page.isAnew && this.#since !== '';
      if (isOtherHistory || (!this.#hasAllNames && (page.cleared.length !== 0 || hasNewExpiry))) this.#beginGap();
      else if (hasNewExpiry && !isFirst && !page.isEmpty) wantsAll = true;
      else {
        this.#repeats ||= hasNewExpiry;
        [this.#expiryMs, wantsAll] = [page.expiresAtMs, false];
        this.#take(page);
        if (page.isWhole) return this.#reply(true);
      }
    }
    // The last reply of a pass needs an event to mark.
    const last = this.#versions.splice(-1);
    const reply = this.#reply(false);
    this.#versions = last;
    return reply;
  }

  #take({ cleared, puts, token, isWhole, expiresAtMs: ofSpaceMs, stampCounter }: ChangesPage): void {
    const written = new Set(cleared.length === 0 ? [] : puts.map(({ key }) => byteText(key)));
    for (const [after, before] of cleared)
      for (const name of this.#names.between(after && byteText(after), before && byteText(before)))
        if (!written.has(name))
          this.#report({ key: textBytes(name), value: undefined, stamp: NO_STAMP, expiresAtMs: 0 });
    for (const put of puts) {
      const expiresAtMs = Math.min(put.expiresAtMs || ofSpaceMs, ofSpaceMs || put.expiresAtMs);
      if (this.#repeats || this.#names.versionOf(byteText(put.key)) !== put.stamp.counter)
        this.#report({ ...put, expiresAtMs });
    }
    this.#since = token;
    if (!isWhole) return;
    const head = Buffer.alloc(TOKEN_FIXED_BYTES, TokenKind.changes);
    head.writeUIntLE(ofSpaceMs, 1, TOKEN_FIXED_BYTES - 1);
    this.#token = Buffer.concat([head, Buffer.from(token, 'base64url')]);
    this.#repeats = this.#isListing = false;
    this.#rootWatch.onRead(stampCounter);
  }

  async #readListed(context: CallContext): Promise<WatchReply> {
    const [listed, { calls }] = [this.#listed, this.#root];
    if (!listed.hasUnread) await listed.compare(this.#prefix, this.#names, context);
    const read = await listed.readSome(context);
    if (this.#era !== calls.era) this.#beginGap();
    else {
      for (const version of read) this.#report(version);
      // Until all are read, some puts may lack a new expiry of the space.
      this.#expiryMs = listed.hasUnread ? Number.NaN : listed.spaceExpiryMs;
      this.#isListing &&= listed.hasUnread;
      if (!listed.hasUnread) this.#rootWatch.onRead();
    }
    return this.#reply(false);
  }

  /** A deletion has the version 0, and gets that of the value which it ends. A key that has come and gone unseen is left out. */
  #report(version: WatchedVersion): void {
    const [name, { counter }] = [byteText(version.key), version.stamp];
    const before = this.#names.versionOf(name);
    if (counter === 0 && before === undefined) return;
    if (counter === 0) this.#names.delete(name);
    else this.#names.set(name, counter);
    this.#versions.push(counter === 0 ? { ...version, stamp: { counter: before as number, node: 0 } } : version);
    this.#bytes += VERSION_BYTES + name.length + (version.value?.length ?? 0);
  }

  #beginGap(): void {
    this.#reader.release();
    this.#rootWatch.markStale();
    this.#listed = new ListedChanges(this.#root);
    this.#names = new KnownNames();
    [this.#since, this.#versions, this.#bytes] = ['', [], 0];
    this.#isGap = this.#isListing = this.#hasAllNames = true;
    this.#era = this.#root.calls.era;
  }

  #reply(isWhole: boolean): WatchReply {
    const [isGap, versions] = [this.#isGap, this.#versions];
    [this.#isGap, this.#versions, this.#bytes] = [false, [], 0];
    return { isGap, isListing: this.#isListing, nowMs: this.#rootWatch.nowMs, token: this.#token, versions, isWhole };
  }
}
