import { CollectionType, SpaceCommand } from '@memdb/protocol';
import { checkedOptions, ownKeyBytes } from '../calls/arguments.js';
import type { Calls } from '../calls/calls.js';
import type { WatchSource } from '../calls/watch-source.js';
import { checkedExpireOptions, type ExpireOptions } from '../collections/collection.js';
import { arrayOf, checkedReply, readBoolean, readNumber } from '../collections/replies.js';
import type { Key, KeysOptions, OperationOptions } from '../options.js';
import { Kind } from '../order/place.js';
import { badArgument } from '../request/failures.js';
import { nameCalls } from '../request/tracing.js';
import { AtomicKeys } from './atomic-keys.js';
import { type ChangesOptions, SpaceChanges } from './changes/space-changes.js';
import { spaceWatch } from './changes/space-watch.js';
import type { NameListing } from './entries.js';
import type { EnqueueOptions, JobKey, Queue } from './jobs/queue.js';
import { cancel, enqueue, SpaceJobs } from './jobs/space-jobs.js';
import { spaceRanges } from './moments/space-ranges.js';
import { listOrderedNames } from './ordered-names.js';
import type { RangeOptions } from './ranges/range-options.js';
import { RangeScan, type RangeSource } from './ranges/range-scan.js';
import { partitionedRanges } from './ranges/range-sources.js';
import { type AtomicContext, NO_KEYS, RootKey, type Words, type WriteTraits } from './root-key.js';
import { Rows } from './tables/rows.js';
import { checkedTable, type Table } from './tables/table.js';

export interface SpaceSize {
  readonly keys: number;
  /** About what their names and values take, with the indexes, jobs and receipts. */
  readonly bytes: number;
  /** The jobs in all states, and the results that `job.once` has left. Both are there only if one is not 0. */
  readonly jobs?: number;
  readonly receipts?: number;
}

/** The options of `db.spaces`. */
export type SpacesOptions = Omit<RangeOptions, 'delimiter' | 'values' | 'snapshot'>;

/** No key has the empty name, so the calls on a whole space keep their order under it. */
const WHOLE_SPACE: readonly Key[] = [''];

/**
 * Keys that change together; get one with `db.space(name)`. A space exists while it has a key, a job, a receipt or an expiry, and an absent one is
 * empty. Each read shows one moment, and a write of one request is atomic. Calls fail with `wrong-type` if the name is that of another value (`docs/reference/spaces.md`).
 */
export class Space extends AtomicKeys {
  /** The name with which the handle was made. */
  readonly name: Key;
  readonly #root: RootKey;

  static {
    nameCalls(
      Space.prototype,
      'space.',
      ['size', 'expire', 'persist', 'expiresAt', 'drop', 'enqueue', 'cancel'],
      ({ name }) => ({
        key: name,
        store: name,
      }),
    );
  }

  constructor(name: Key, client: AtomicContext) {
    const key = ownKeyBytes(client.calls.prefix.stored(name));
    const root = new RootKey(client, typeof name === 'string' ? name : Uint8Array.from(name), key);
    super(root);
    this.name = root.store as Key;
    this.#root = root;
  }

  /** Returns the number of keys, and their bytes. It takes the same time for any size. */
  async size(options?: OperationOptions): Promise<SpaceSize> {
    const [keys = 0, bytes = 0, , jobs, receipts = 0] = await this.#facts(options);
    return jobs === undefined ? { keys, bytes } : { keys, bytes, jobs, receipts };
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
   * Deletes all keys, jobs and receipts and the expiry in one step, and returns whether the space existed. It first waits for this client's earlier calls on the space,
   * transactions included, and the later ones wait for it. A later write creates the space anew.
   */
  async drop(options?: OperationOptions): Promise<boolean> {
    return this.#write([SpaceCommand.drop], options, NO_KEYS, { kind: Kind.alone });
  }

  /**
   * Iterates over what has changed since a token, in batches that bring a copy to a state which the space had
   * (`docs/reference/changes.md`). Without `live` it ends with the first whole one.
   *
   * @example for await (const { cleared, puts, token, isWhole } of acme.changes({ since, live: true })) { … }
   */
  changes(options: ChangesOptions = {}): SpaceChanges {
    return new SpaceChanges(this.#root, options);
  }

  /**
   * Returns a handle for the rows of a table in this space, without contacting the cluster.
   *
   * @example await acme.table(tickets).set(7, ticket);
   */
  table<Output, Input, Named>(table: Table<Output, Input, Named>): Rows<Output, Input, Named> {
    return new Rows(this.#root, this, checkedTable(table));
  }

  /**
   * Stores a job in this space, and returns its id; undefined if `ifWaiting` has skipped it. To commit it with data, use `tx.enqueue`.
   *
   * @example await acme.enqueue(mails, { to: 'ada@example.com' }, { delayMs: 60_000 });
   */
  enqueue<Input>(
    queue: Queue<unknown, Input>,
    data: NoInfer<Input>,
    options?: EnqueueOptions & OperationOptions,
  ): Promise<string | undefined> {
    return enqueue(this.#root, queue, data, options);
  }

  /** Removes the waiting jobs with this key, and returns their number. One that is running gets no further attempt. */
  cancel(queue: Queue, key: JobKey, options?: OperationOptions): Promise<number> {
    return cancel(this.#root, queue, key, options);
  }

  /**
   * Returns a handle for counting, listing, retrying and deleting this space's jobs in a queue, without contacting the cluster.
   *
   * @example for await (const { id, error } of acme.jobs(hooks).list('failed')) console.log(id, error);
   */
  jobs(queue: Queue): SpaceJobs {
    return new SpaceJobs(this.#root, queue);
  }

  protected listNames({ prefix, snapshot, timeoutMs, signal }: KeysOptions, values: boolean): NameListing {
    return listOrderedNames(spaceRanges(this.#root), { prefix, snapshot, timeoutMs, signal, values });
  }

  protected createRanges(): RangeSource {
    return spaceRanges(this.#root);
  }

  protected createWatchSource(): WatchSource {
    return spaceWatch(this.#root);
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
