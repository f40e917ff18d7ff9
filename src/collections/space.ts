import { CollectionType, capabilitiesOf } from '@memdb/protocol';
import type { FieldTimes } from '../model/field-times.js';
import { AtomicDatabase, type OrderedNames } from './atomic-database.js';
import type { Collection } from './collection.js';
import type { Entry } from './entry.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { SpaceKeys } from './space-keys.js';
import type { TreeNode } from './tree-node.js';
import type { Sliced } from './work.js';

/**
 * The keys of a space, opened for one round (docs/design/spaces.md). They take the commands of an atomic database, but have no
 * journal, index or history of deletions. Hot path.
 */
export class Space extends AtomicDatabase {
  override readonly type: number = CollectionType.space;
  override readonly needsNoJournal: boolean = true;
  /** The expiry of the whole space, which lies beside its root. */
  override expiresAtMs = 0;
  /** The counter of the space's stamp. No key has a higher version, and each later write gives one. */
  stampCounter = 0;
  /** The cluster's format, which says what a round may store. */
  format = 0;
  declare keys: SpaceKeys;

  constructor(pages: PageReader, stored: Collection | undefined) {
    super(pages, stored, () => new SpaceKeys(pages, stored?.top, stored?.space, stored?.fieldTimes !== undefined));
  }

  /** The root says when its first key expires, as that of a hash does for its fields. */
  override get fieldTimes(): FieldTimes | undefined {
    return this.keys.expiring === 0 ? undefined : { firstMs: this.keys.dueMs, lastMs: 0 };
  }

  /** An empty space keeps its root for its expiry. */
  override get plainEntry(): Entry | undefined {
    return this.#outlastsKeys ? undefined : super.plainEntry;
  }

  get #outlastsKeys(): boolean {
    return this.expiresAtMs !== 0 && capabilitiesOf(this.format).emptySpaces;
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
    this.touch();
  }

  override clear(): void {
    super.clear();
    this.expire(0);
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
    return this.count === 0 ? 0 : this.stampCounter;
  }

  protected override isAbsentSince(_name: string, version: number): boolean {
    return version === 0 || (this.count !== 0 && this.keys.deletedVersion <= version);
  }

  override namesInOrder(): OrderedNames {
    return this.keys;
  }

  /** A space refuses such names. */
  override hasOverlongName(): boolean {
    return false;
  }
}
