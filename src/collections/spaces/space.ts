import { hash } from 'node:crypto';
import { CollectionType, capabilitiesOf, JOB_ID_BYTES, STAMP_GUARD, textBytes } from '@memdb/protocol';
import type { FieldTimes } from '../../model/field-times.js';
import { AtomicDatabase, type OrderedNames } from '../atomic-database.js';
import type { Collection } from '../collection.js';
import { type Entry, STRING_TYPE } from '../entry.js';
import type { CallFacts } from '../executor.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { sortableNumber } from '../sortable-number.js';
import type { Tree } from '../tree.js';
import type { TreeNode } from '../tree-node.js';
import type { Sliced } from '../work.js';
import type { IndexDefinition } from './index-definition.js';
import { type Duplicate, type Index, SpaceIndexes } from './space-indexes.js';
import { type Receipt, SpaceJobs } from './space-jobs.js';
import { SpaceKeys } from './space-keys.js';
import { holdsGuard, type PageParts, SUMMARY_MARK } from './space-part.js';
import type { SpaceQueue } from './space-queue.js';

/** What an operation knows about a space beside its root. */
export type SpaceState = Pick<CallFacts, 'key' | 'stamp' | 'format' | 'lineage'>;

/** What a node does for the commands of a space. */
export interface SpaceHost {
  /** Pins the state that this read sees. Returns the node and the id of the pin, if it gives one. */
  pin(): readonly number[] | undefined;
  /** Whether the application of the space may have a job in this queue. */
  admitsQueue(name: string): boolean;
  /** Has a retry of this request get these encoded replies, in the place of the long ones. */
  keepForRetry(replies: string): void;
}

/**
 * The keys of a space, opened for one round (docs/design/spaces.md). They take the commands of an atomic database, but have no
 * journal, index or history of deletions. Hot path.
 */
export class Space extends AtomicDatabase {
  override readonly type: number = CollectionType.space;
  override readonly needsNoJournal: boolean = true;
  /** The expiry of the whole space, which lies beside its root. */
  override expiresAtMs = 0;
  /** What the last page of this operation has covered. */
  lastPage: PageParts | undefined = undefined;
  /** Only the main thread of a node has it. */
  host: SpaceHost | undefined = undefined;
  /** Undefined only if the space has neither jobs nor receipts. */
  jobs: SpaceJobs | undefined;
  declare keys: SpaceKeys;
  #state: SpaceState | undefined = undefined;
  #jobsMade = 0;

  constructor(pages: PageReader, stored: Collection | undefined) {
    super(pages, stored, () => new SpaceKeys(pages, stored?.top, stored?.space, stored?.fieldTimes !== undefined));
    this.jobs = stored?.jobs && new SpaceJobs(pages, stored.jobs);
  }

  /** Call before each operation. */
  begin(state: SpaceState, expiresAtMs: number): this {
    this.#state = state;
    this.expiresAtMs = expiresAtMs;
    this.keys.stampCounter = state.stamp.counter;
    this.keys.format = state.format ?? 0;
    this.lastPage = this.host = undefined;
    return this;
  }

  /** Names this space in the history of this cluster. Versions can be compared only under one identity. */
  get identity(): string {
    return `${this.#state?.lineage} ${this.#state?.key}`;
  }

  /** When its first key expires, or its first receipts go; infinite for never. */
  get dueMs(): number {
    return Math.min(this.keys.dueMs, this.jobs?.dueMs ?? Number.POSITIVE_INFINITY);
  }

  /** The root has that time, as that of a hash has for its fields. */
  override get fieldTimes(): FieldTimes | undefined {
    const { dueMs } = this;
    return dueMs === Number.POSITIVE_INFINITY ? undefined : { firstMs: dueMs, lastMs: 0 };
  }

  override get bytes(): number {
    return super.bytes + (this.jobs?.bytes ?? 0);
  }

  override get plainEntry(): Entry | undefined {
    return this.#outlastsKeys ? undefined : super.plainEntry;
  }

  /** A space without keys keeps its root for its expiry, its jobs and its receipts. */
  get #outlastsKeys(): boolean {
    if (this.jobs?.isEmpty === false) return true;
    return this.expiresAtMs !== 0 && capabilitiesOf(this.keys.format).emptySpaces;
  }

  get exists(): boolean {
    return this.#outlastsKeys || this.size !== 0;
  }

  override get heldBytes(): number {
    return 0;
  }

  /** A restore gives a space all its keys in one write. */
  override get isRestoring(): boolean {
    return false;
  }

  protected override beginRecord(): number {
    this.keys.pageBytesMax = this.pageBytesMax;
    return super.beginRecord();
  }

  /** Sets the expiry of the whole space; 0 is none. */
  expire(expiresAtMs: number): void {
    const before = this.expiresAtMs;
    if (expiresAtMs === before) return;
    this.undoLog.addClosure(() => {
      this.expiresAtMs = before;
    });
    this.expiresAtMs = expiresAtMs;
    this.#touchBesideKeys();
  }

  /** Until a space has marks, each of its stamps counts as a change of all keys. So a write that changes none begins them too. */
  #touchBesideKeys(): void {
    const { keys } = this;
    if (keys.count !== 0 && keys.awaitsMarks) keys.beginChange(this.version, this.undoLog);
    this.touch();
  }

  override clear(): void {
    const { jobs } = this;
    super.clear();
    this.expire(0);
    if (jobs?.isEmpty !== false) return;
    this.undoLog.addClosure(() => {
      this.jobs = jobs;
    });
    this.jobs = undefined;
    this.touch();
  }

  /** Lets `run` change the jobs of a queue. */
  editQueue<Result>(name: string, run: (queue: SpaceQueue) => Result): Result {
    this.jobs ??= new SpaceJobs(this.pages);
    return this.jobs.edit(name, this.nowMs, this.undoLog, run, () => this.#touchBesideKeys());
  }

  /** No version of a space returns, and its identity tells it from all others. The ids of a space ascend. */
  nextJobId(): string {
    const own = sortableNumber(this.version) + sortableNumber(this.#jobsMade++).slice(-3);
    return own + hash('sha256', textBytes(this.identity), 'binary').slice(0, JOB_ID_BYTES - own.length);
  }

  keepReceipt(receipt: Receipt): void {
    this.jobs ??= new SpaceJobs(this.pages);
    this.jobs.keep(receipt, this.undoLog);
    this.#touchBesideKeys();
  }

  override removeExpired(most: number, fuel?: number): void {
    if (this.jobs !== undefined && this.jobs.dueMs <= this.nowMs) {
      this.jobs.removeOldReceipts(this.nowMs, this.undoLog);
      this.touch();
    }
    super.removeExpired(most, fuel);
  }

  override beginCheckpoint(writer: PageWriter): Sliced<TreeNode> {
    return this.keys.writing(writer);
  }

  override trim(): void {}

  protected override eachDue(most: number, expire: (name: string) => void): void {
    for (const name of this.keys.dueNames(this.nowMs, most)) expire(name);
  }

  /** A guard is tested where its transaction takes effect, so it need only ask whether an absent key is absent then. */
  override versionToWatch(name: string): number {
    return this.get(name)?.version ?? 0;
  }

  /** An empty space has the version 0. Its key may have no record, and so no stamp that the replicas agree on. */
  override beginSnapshot(): number {
    return this.count === 0 ? 0 : this.keys.stampCounter;
  }

  protected override isAbsentSince(name: string, version: number): boolean {
    return version === 0 || (this.count !== 0 && this.keys.deletedVersionOf(name) <= version);
  }

  /** A guard may also have parts of the space with their summaries, and the counter of its stamp, or 0 if it is absent. */
  override holds(name: string, version: string): boolean {
    if (version[0] === STAMP_GUARD) return Number(version.slice(1)) === (this.exists ? this.keys.stampCounter : 0);
    if (version[0] !== SUMMARY_MARK) return super.holds(name, version);
    this.settle();
    return holdsGuard(this.keys, this.nowMs, name, version);
  }

  /** Removes the first keys that have expired, and brings the indexes up to date. Call it before reading many keys. */
  settle(): void {
    this.removeFirstExpired();
    this.keys.indexes?.settle(this.version, this.undoLog);
  }

  /** Call after each command that is no part of another. Its writes must be taken back if they have made a duplicate. */
  endCommand(): Duplicate | undefined {
    const { indexes } = this.keys;
    if (indexes === undefined) return undefined;
    indexes.settle(this.version, this.undoLog);
    return indexes.takeDuplicate((name) => this.get(name) !== undefined);
  }

  override keepChanges(): void {
    this.keys.indexes?.settle(this.version, this.undoLog);
    super.keepChanges();
  }

  /** A long string is changed in place, so the entries of its row are noted first. */
  override edit<Result>(name: string, type: number, run: (tree: Tree) => Result): Result {
    const before = type === STRING_TYPE ? this.get(name) : undefined;
    if (before !== undefined) this.keys.indexes?.beforeWrite(name, before, this.undoLog);
    return super.edit(name, type, run);
  }

  /** Stores a definition unless it is there, and looks at up to `most` further keys. Returns whether the index is complete. */
  buildIndex(definition: IndexDefinition, most: number): boolean {
    const { keys } = this;
    if (keys.indexes?.find(definition)?.next === '') return true;
    this.touch();
    keys.indexes ??= new SpaceIndexes(keys);
    return keys.indexes.build(definition, most, this.version, this.undoLog);
  }

  removeIndex(index: Index): void {
    this.touch();
    this.keys.indexes?.remove(index, this.version, this.undoLog);
  }

  override namesInOrder(): OrderedNames {
    return this.keys;
  }

  /** A space refuses such names. */
  override hasOverlongName(): boolean {
    return false;
  }
}
