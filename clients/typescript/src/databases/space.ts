import { CollectionType, SpaceCommand } from '@memdb/protocol';
import { checkedOptions, ownKeyBytes } from '../calls/arguments.js';
import type { Calls } from '../calls/calls.js';
import type { WatchSource } from '../calls/watch-source.js';
import { checkedExpireOptions, type ExpireOptions } from '../collections/collection.js';
import { arrayOf, checkedReply, readBoolean, readNumber } from '../collections/replies.js';
import type { Key, OperationOptions } from '../options.js';
import { Kind } from '../order/place.js';
import { badArgument } from '../request/failures.js';
import { nameCalls } from '../request/tracing.js';
import { AtomicKeys } from './atomic-keys.js';
import type { ListNames } from './entries.js';
import type { QueryNames } from './names-page.js';
import { listOrderedNames } from './ordered-names.js';
import type { RangeOptions } from './ranges/range-options.js';
import { RangeScan } from './ranges/range-scan.js';
import { partitionedRanges } from './ranges/range-sources.js';
import { type AtomicContext, NO_KEYS, RootKey, type Words, type WriteTraits } from './root-key.js';
import { SpaceWatch } from './space-watch.js';

export interface SpaceSize {
  readonly keys: number;
  /** About what their names and values take. */
  readonly bytes: number;
}

/** The options of `db.spaces`. */
export type SpacesOptions = Omit<RangeOptions, 'delimiter' | 'values'>;

/** No key has the empty name, so the calls on a whole space keep their order under it. */
const WHOLE_SPACE: readonly Key[] = [''];

/**
 * Keys that change together; get one with `db.space(name)`. A space exists while it has a key or an expiry, and an absent one is empty. A call
 * of one request is atomic, unlike `deleteRange` and listings. Calls fail with `wrong-type` if the name is that of another value (`docs/reference/spaces.md`).
 */
export class Space extends AtomicKeys {
  /** The name with which the handle was made. */
  readonly name: Key;
  readonly #key: Uint8Array;
  readonly #root: RootKey;

  static {
    nameCalls(Space.prototype, 'space.', ['size', 'expire', 'persist', 'expiresAt', 'drop'], ({ name }) => ({
      key: name,
      store: name,
    }));
  }

  constructor(name: Key, client: AtomicContext) {
    const key = ownKeyBytes(client.calls.prefix.stored(name));
    const root = new RootKey(client, typeof name === 'string' ? name : Uint8Array.from(name), key);
    super(root);
    this.name = root.store as Key;
    this.#key = key;
    this.#root = root;
  }

  /** Returns the number of keys, and their bytes. It takes the same time for any size. */
  async size(options?: OperationOptions): Promise<SpaceSize> {
    const [keys = 0, bytes = 0] = await this.#facts(options);
    return { keys, bytes };
  }

  /**
   * Sets when the whole space expires; later writes keep that time, also if the space is empty for a while. Returns false if the space is absent, so await its first write.
   *
   * @example await db.space('trial:acme').expire({ ttlMs: 14 * 24 * 60 * 60_000 });
   */
  async expire(options: ExpireOptions): Promise<boolean> {
    const { ms, isTtl, others } = checkedExpireOptions(options);
    return this.#write([SpaceCommand.expire, isTtl ? 'px' : 'pxat', `${ms}`], others);
  }

  /** Removes the expiry of the whole space, and returns whether the space exists. */
  persist(options?: OperationOptions): Promise<boolean> {
    return this.#write([SpaceCommand.expire], options);
  }

  /** Returns when the whole space expires; undefined if it never does, or is absent. */
  async expiresAt(options?: OperationOptions): Promise<Date | undefined> {
    const [, , ms = 0] = await this.#facts(options);
    return ms === 0 ? undefined : new Date(ms);
  }

  /**
   * Deletes all keys and the expiry in one step, and returns whether the space existed. It first waits for this client's earlier calls on the space,
   * transactions included, and the later ones wait for it. A later write creates the space anew.
   */
  async drop(options?: OperationOptions): Promise<boolean> {
    return this.#write([SpaceCommand.drop], options, NO_KEYS, { kind: Kind.alone });
  }

  protected listNames(query: QueryNames, prefix: Uint8Array): ListNames {
    return listOrderedNames(query, prefix);
  }

  protected createWatchSource(): WatchSource {
    return new SpaceWatch(this.#root, this.#key).source;
  }

  async #facts(options: OperationOptions | undefined): Promise<number[]> {
    const context = this.#root.calls.context('this call', options);
    const { replies } = await this.#root.query([[SpaceCommand.size]], context, WHOLE_SPACE);
    return arrayOf(readNumber)(checkedReply(replies[0]));
  }

  async #write(
    command: Words,
    options: OperationOptions | undefined,
    keys = WHOLE_SPACE,
    traits?: WriteTraits,
  ): Promise<boolean> {
    const { replies } = await this.#root.execute(
      [command],
      this.#root.calls.context('this call', options),
      keys,
      traits,
    );
    return readBoolean(checkedReply(replies[0]));
  }
}

/** The names of the spaces in a range of the main store. Throws MemDbError for a bad option. */
export function listSpaces<Name>(
  calls: Calls,
  options: RangeOptions,
  read: (name: Uint8Array) => Name,
): RangeScan<Name> {
  if (checkedOptions(options).delimiter !== undefined || options.values !== undefined)
    throw badArgument('a listing of spaces has only names, and takes neither delimiter nor values. Use range.');
  return new RangeScan(partitionedRanges(0, calls), { ...options, values: false }, (kind, name) =>
    kind === CollectionType.space ? read(name) : undefined,
  );
}
