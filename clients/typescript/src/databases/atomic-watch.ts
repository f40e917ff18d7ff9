import type { WatchRequest, WireStamp } from '@memdb/protocol';
import { decodeChangesReply, encodeChangesPoll, Opcode } from '@memdb/protocol';
import type { SendPoll, WatchSource } from '../calls/watch-source.js';
import type { CallContext } from '../request/call-context.js';
import { FIRST_CURSOR, namesPage } from './names-page.js';
import type { RootKey } from './root-key.js';
import { WatchedKeys } from './watched-keys.js';

const NO_STAMP: WireStamp = { counter: 0, node: 0 };
const NO_BYTES = new Uint8Array(0);

/** How far a watch has come beyond its token. */
interface Progress {
  /** The cursor of the listing; undefined when there is none, or it has ended. */
  readonly cursor: string | undefined;
  /** The keys that are not read yet, and the token that holds once they are. */
  readonly unread: readonly Uint8Array[];
  readonly token: Uint8Array;
  readonly isListing: boolean;
  readonly nowMs: number;
}

/**
 * The source of a watch on an atomic database (docs/design/watch.md#atomic-databases). A node names the changed keys, and the
 * client reads them. Invariant: a call that fails changes nothing here.
 */
export class AtomicWatch {
  readonly #root: RootKey;
  #progress: Progress = { cursor: undefined, unread: [], token: NO_BYTES, isListing: false, nowMs: 0 };
  /** The highest stamp since the last gap. An empty database loses its own when it is purged. */
  #stamp: WireStamp = NO_STAMP;
  readonly #keys: WatchedKeys;

  constructor(root: RootKey) {
    this.#root = root;
    this.#keys = new WatchedKeys(root);
  }

  readonly source: WatchSource = async (request, send, context) => {
    const { isGap, ...progress } =
      this.#progress.unread.length === 0
        ? await this.#nextNames(request, send, context)
        : { ...this.#progress, isGap: false };
    const read = await this.#keys.readSome(progress.unread, context);
    if (isGap) this.#stamp = NO_STAMP;
    const versions = read.map((version) => {
      if (version.stamp.counter >= this.#stamp.counter) this.#stamp = version.stamp;
      return { ...version, stamp: this.#stamp };
    });
    const unread = progress.unread.slice(versions.length);
    const isListing = progress.isListing && (progress.cursor !== undefined || unread.length !== 0);
    this.#progress = { ...progress, unread, isListing };
    return {
      isGap,
      isListing,
      nowMs: progress.nowMs,
      token: unread.length === 0 ? progress.token : request.token,
      versions,
    };
  };

  /** The listing begins after the poll that has found the gap, and takes turns with further polls. */
  async #nextNames(
    { prefix, token, waitMs, due, isFromNow }: WatchRequest,
    send: SendPoll,
    context: CallContext,
  ): Promise<Progress & { readonly isGap: boolean }> {
    const mayWait = !this.#progress.isListing && due.length === 0;
    const poll = { database: await this.#root.number(context), prefix, token, waitMs: mayWait ? waitMs : 0 };
    const changes = await send(Opcode.databaseChanges, encodeChangesPoll(poll), decodeChangesReply);
    const isGap = changes.isGap && !isFromNow;
    const cursor = isGap ? FIRST_CURSOR : this.#progress.cursor;
    const page =
      cursor === undefined
        ? undefined
        : await namesPage((command) => this.#root.query([command], context), prefix, cursor);
    const unread = [...changes.names, ...(isGap ? [] : due), ...(page?.items ?? [])];
    return {
      isGap,
      unread,
      cursor: page?.next,
      token: changes.token,
      isListing: page !== undefined,
      nowMs: changes.nowMs,
    };
  }
}
