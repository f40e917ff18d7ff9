import { Buffer } from 'node:buffer';
import {
  byteText,
  Namespace,
  SpaceCommand,
  textBytes,
  type WatchedVersion,
  type WatchReply,
  type WatchRequest,
  WatchState,
} from '@memdb/protocol';
import { pollLogs, type SendPoll, type WatchSource } from '../calls/watch-source.js';
import { arrayOf, checkedReply, readNumber } from '../collections/replies.js';
import type { CallContext } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';
import { listOrderedNames } from './ordered-names.js';
import type { RootKey, Words } from './root-key.js';
import { WatchedKeys } from './watched-keys.js';

/** By name, with one character for each byte. */
type Versions = Map<string, number>;

/** A watch cannot resume without the versions that it had seen, so its token says nothing. */
const TOKEN: Uint8Array = Uint8Array.of(1);

/**
 * The source of a watch on a space (docs/design/watch.md#spaces). It follows the space's own key, and after each change of that
 * compares the versions of the keys inside with those that it has reported.
 *
 * Invariant: **each listing begins after the poll that has caused it**, so a change that it misses causes another.
 */
export class SpaceWatch {
  readonly #root: RootKey;
  readonly #key: Uint8Array;
  readonly #keys: WatchedKeys;
  /** The watch of the space's own key. */
  #outer: WatchState;
  /** The number of cluster resets when the watch began; undefined before that. Versions begin anew with a reset. */
  #era: number | undefined;
  #reported: Versions = new Map();
  /** Whether the space may have changed since the last listing began. */
  #isStale = false;
  #isListing = false;
  #unread: readonly Uint8Array[] = [];
  #nowMs = 0;

  constructor(root: RootKey, key: Uint8Array) {
    this.#root = root;
    this.#key = key;
    this.#keys = new WatchedKeys(root);
    this.#outer = this.#outerFromNow();
  }

  readonly source: WatchSource = async (request, send, context) => {
    const { calls } = this.#root;
    if (this.#era !== calls.era) return this.#begin(request, send, context);
    if (this.#unread.length === 0) await this.#findChanges(request, send, context);
    const read = await this.#keys.readSome(this.#unread, context);
    if (this.#era !== calls.era) return this.#begin(request, send, context);
    this.#unread = this.#unread.slice(read.length);
    this.#isListing &&= this.#unread.length !== 0;
    return this.#reply(false, this.#toReport(read));
  };

  /** Later calls wait while a watch from `now` lists the space. If that takes long, it begins with a gap instead. */
  async #begin({ prefix, token, isFromNow }: WatchRequest, send: SendPoll, context: CallContext): Promise<WatchReply> {
    if (token.length !== 0 && Buffer.compare(token, TOKEN) !== 0)
      throw badArgument('from is no token of a watch on a space.');
    const { calls, ports } = this.#root.client;
    const endMs = ports.clock.monotonicMs() + calls.timeoutOf(undefined) / 2;
    this.#outer = this.#outerFromNow();
    await this.#follow(0, send, context);
    const { era } = calls;
    const versions = isFromNow ? await this.#list(prefix, context, endMs) : undefined;
    if (versions !== undefined) await this.#readExpiry(context);
    this.#era = era;
    this.#reported = versions ?? new Map();
    this.#unread = [];
    this.#isStale = this.#isListing = versions === undefined;
    return this.#reply(this.#isListing, []);
  }

  async #findChanges({ prefix, waitMs, due }: WatchRequest, send: SendPoll, context: CallContext): Promise<void> {
    if (!this.#isStale) await this.#follow(due.length === 0 ? waitMs : 0, send, context);
    if (!this.#isStale) {
      this.#unread = due;
      return;
    }
    // The place in the logs comes first.
    if (this.#outer.token === 'now') await this.#follow(0, send, context);
    const versions = (await this.#list(prefix, context, Number.POSITIVE_INFINITY)) as Versions;
    const hasNewExpiry = await this.#readExpiry(context);
    const changed = [...versions.keys()].filter(
      (name) => hasNewExpiry || versions.get(name) !== this.#reported.get(name),
    );
    const gone = [...this.#reported.keys()].filter((name) => !versions.has(name));
    this.#unread = [...gone, ...changed].map(textBytes);
    this.#isStale = false;
  }

  /** Returns whether the expiry of the whole space differs from that in a reported event. */
  async #readExpiry(context: CallContext): Promise<boolean> {
    const { replies } = await this.#root.query([[SpaceCommand.size]], context);
    const [, , expiresAtMs = 0] = arrayOf(readNumber)(checkedReply(replies[0]));
    const isNew = expiresAtMs !== this.#keys.spaceExpiryMs;
    this.#keys.spaceExpiryMs = expiresAtMs;
    return isNew;
  }

  /** Polls once. After a gap it begins anew, since the listing that follows one scans all keys of the cluster. */
  async #follow(waitMs: number, send: SendPoll, context: CallContext): Promise<void> {
    const reply = await pollLogs(this.#outer.request(waitMs), send, context);
    const news = this.#outer.take(reply);
    this.#nowMs = reply.nowMs;
    this.#isStale ||= reply.isGap || news.some((one) => 'key' in one && Buffer.compare(one.key, this.#key) === 0);
    if (reply.isGap) this.#outer = this.#outerFromNow();
  }

  #outerFromNow(): WatchState {
    return new WatchState(Namespace.key, this.#key, 'now', true);
  }

  /** Undefined if it is not done by `endMs`. */
  async #list(prefix: Uint8Array, context: CallContext, endMs: number): Promise<Versions | undefined> {
    const query = (command: Words) => this.#root.query([command], context);
    const list = listOrderedNames(query, prefix);
    const versions: Versions = new Map();
    for (let place: Uint8Array | undefined = new Uint8Array(0); place !== undefined;) {
      if (this.#root.client.ports.clock.monotonicMs() >= endMs) return undefined;
      const { items, next } = await list(place);
      const names = items.map(({ name }) => name);
      const reply = names.length === 0 ? null : (await query(['memdb.versions', ...names])).replies[0];
      for (const [at, version] of arrayOf(readNumber)(checkedReply(reply)).entries())
        if (version !== 0) versions.set(byteText(names[at] as Uint8Array), version);
      place = next;
    }
    return versions;
  }

  /** A deletion gets the stamp of the value that it ends. A key that has come and gone unseen is left out. */
  #toReport(read: readonly WatchedVersion[]): WatchedVersion[] {
    return read.flatMap((version) => {
      const name = byteText(version.key);
      if (version.stamp.counter !== 0) {
        this.#reported.set(name, version.stamp.counter);
        return version;
      }
      const counter = this.#reported.get(name);
      this.#reported.delete(name);
      return counter === undefined ? [] : { ...version, stamp: { counter, node: 0 } };
    });
  }

  #reply(isGap: boolean, versions: WatchedVersion[]): WatchReply {
    return { isGap, isListing: this.#isListing, nowMs: this.#nowMs, token: TOKEN, versions };
  }
}
