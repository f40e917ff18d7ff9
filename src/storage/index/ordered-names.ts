import { Namespace, scanPosition, textBytes, viewOf } from '@memdb/protocol';
import { DATABASE_PREFIX_BYTES, databaseAt } from '../../model/database-prefix.js';
import { isHiddenKey } from '../../model/libraries-key.js';
import { NameScopes, type ScopeTree, type TreeBudget } from '../../model/ordered-names/name-scopes.js';
import { namespaceOf, RECORD_HEADER_BYTES, recordKeyLength } from '../../model/record.js';
import { deletedOrExpiredAtMs, NEVER_EXPIRES } from '../../model/serial-record.js';
import type { BackgroundBudget, BackgroundTask } from '../log/background-budget.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';
import type { ApplicationTally } from './application-tally.js';
import { IndexWalk } from './index-walk.js';
import type { KeyDirectory, KeyListener } from './key-directory.js';

/** A walk looks at the clock after so many slots of the index. */
const SLOTS_PER_STEP = 256;
/** In units of the background budget. */
const [UNITS_PER_SLOT, UNITS_PER_NAME] = [0.5, 4];

/** The trees of a database, or of an application in database 0. */
export interface OwnedScopes {
  readonly database: number;
  readonly application: ApplicationTally | undefined;
  readonly scopes: NameScopes;
}

/** One pass over all keys, which fills the trees that were begun together. */
interface Fill {
  readonly walk: IndexWalk;
  readonly trees: Map<ScopeTree, NameScopes>;
}

/**
 * The names of the keys of databases 0 to 15 in order, as far as ranges have asked for them (docs/design/ranges.md#the-index).
 *
 * Invariant: a complete tree has the name of each record in its scope, except those that are **unlisted**. Such a record has no live
 * value by the time that `onTime` was last told, and a read has found the key absent at its stamp or a later one.
 */
export class OrderedNames implements KeyListener {
  /** Set by the node before any use. */
  budgetOf!: (application: ApplicationTally | undefined) => TreeBudget;
  all: readonly OwnedScopes[] = [];
  readonly #directory: KeyDirectory;
  readonly #background: BackgroundBudget;
  readonly #byDatabase: (NameScopes | undefined)[] = [];
  readonly #byApplication: Map<ApplicationTally, NameScopes> = new Map();
  /** They take turns, so that a small scope does not wait for a large one. */
  #fills: Fill[] = [];
  /** No unlisted value has expired later. 0 stands for deletions. */
  #unlistedUpToMs: number = NEVER_EXPIRES;
  /** What `#findScopesOf` has found. */
  #ofDatabase: NameScopes | undefined = undefined;
  #ofApplication: NameScopes | undefined = undefined;
  #nameStart = 0;
  #nameLength = 0;

  constructor(directory: KeyDirectory, background: BackgroundBudget) {
    this.#directory = directory;
    this.#background = background;
  }

  /** The trees that serve the names with this stem. Hot path. */
  scopesOf(database: number, stem: string): NameScopes {
    const { applications } = this.#directory;
    const mayBeOwned = database === 0 && applications.tallies.length !== 0 && stem !== '' && stem[0] !== '\xff';
    const application = mayBeOwned ? applications.ownerOf(false, viewOf(textBytes(stem)), 0, stem.length) : undefined;
    const known = application === undefined ? this.#byDatabase[database] : this.#byApplication.get(application);
    if (known !== undefined) return known;
    const scopes = new NameScopes(stem.slice(0, application?.prefix.length ?? 0), this.budgetOf(application));
    if (application === undefined) this.#byDatabase[database] = scopes;
    else this.#byApplication.set(application, scopes);
    this.all = [...this.all, { database, application, scopes }];
    this.#directory.listener = this;
    return scopes;
  }

  /** See `NameScopes.use`. The tree is filled in the background. */
  use(database: number, stem: string, idleMs = 0): ScopeTree | undefined {
    const tree = this.scopesOf(database, stem).use(stem, idleMs);
    if (tree?.isComplete === false) this.#background.addAwaited(this.#fillSome);
    return tree;
  }

  /** Fills all trees again if the clock has gone back so far that an unlisted value lives. Hot path. */
  onTime(wallMs: number): void {
    if (wallMs >= this.#unlistedUpToMs) return;
    this.#unlistedUpToMs = NEVER_EXPIRES;
    this.#fills = [];
    for (const { scopes } of this.all) for (const tree of scopes.trees) tree.isComplete = false;
  }

  age(): void {
    for (const { scopes } of this.all) scopes.age();
    if (this.all.some(({ scopes }) => scopes.trees.some(({ isComplete }) => !isComplete)))
      this.#background.addAwaited(this.#fillSome);
    this.#keep(({ scopes }) => scopes.uses.length !== 0);
  }

  /** Call when the list of applications may have changed. */
  onApplications(): void {
    const { tallies } = this.#directory.applications;
    this.#keep(({ application }) => application === undefined || tallies.includes(application));
  }

  clear(): void {
    this.#keep(() => false);
  }

  #keep(isKept: (owned: OwnedScopes) => boolean): void {
    for (const { database, application, scopes } of this.all.filter((owned) => !isKept(owned))) {
      scopes.trees = [];
      if (application === undefined) this.#byDatabase[database] = undefined;
      else this.#byApplication.delete(application);
    }
    this.all = this.all.filter(isKept);
    if (this.all.length === 0) this.#directory.listener = undefined;
  }

  /** Hot path. */
  onAdded(segment: Segment, offset: number): void {
    if (!this.#findScopesOf(segment, offset)) return;
    this.#ofDatabase?.add(segment.bytes, this.#nameStart, this.#nameLength);
    this.#ofApplication?.add(segment.bytes, this.#nameStart, this.#nameLength);
  }

  /** Any record that follows an unlisted one lists the name again. Hot path. */
  onReplaced(segment: Segment, offset: number, held: Segment, heldOffset: number): void {
    if (this.#unlistedUpToMs === NEVER_EXPIRES) return;
    const goneMs = deletedOrExpiredAtMs(held.kindAt(heldOffset), held.view, heldOffset);
    if (goneMs !== NEVER_EXPIRES && goneMs <= this.#unlistedUpToMs) this.onAdded(segment, offset);
  }

  onErased(segment: Segment, offset: number, hash: number): void {
    // A flipped bit in the name would take another one out.
    if (this.#directory.keyHashOfRecordAt(segment, offset) >>> 0 !== hash >>> 0) verifyRecord(segment, offset);
    this.#remove(segment, offset);
  }

  /** Takes the name of a verified record without a live value out of the trees. */
  unlist(segment: Segment, offset: number): void {
    const goneMs = deletedOrExpiredAtMs(segment.kindAt(offset), segment.view, offset);
    this.#unlistedUpToMs = Math.max(this.#unlistedUpToMs, goneMs);
    this.#remove(segment, offset);
  }

  #remove(segment: Segment, offset: number): void {
    if (!this.#findScopesOf(segment, offset)) return;
    this.#ofDatabase?.remove(segment.bytes, this.#nameStart, this.#nameLength);
    this.#ofApplication?.remove(segment.bytes, this.#nameStart, this.#nameLength);
  }

  /** Returns false if no tree can have the name of this record. Hot path. */
  #findScopesOf(segment: Segment, offset: number): boolean {
    if (namespaceOf(segment.kindAt(offset)) !== Namespace.key) return false;
    const { bytes, view } = segment;
    const start = offset + RECORD_HEADER_BYTES;
    const length = recordKeyLength(view, offset);
    const database = databaseAt(view, start, length);
    const mayBeOwned = database === 0 && this.#byApplication.size !== 0;
    const application = mayBeOwned ? this.#directory.applications.ownerOf(false, view, start, length) : undefined;
    this.#ofDatabase = this.#byDatabase[database];
    this.#ofApplication = application && this.#byApplication.get(application);
    this.#nameStart = database === 0 ? start : start + DATABASE_PREFIX_BYTES;
    this.#nameLength = start + length - this.#nameStart;
    return bytes[start] !== 0xff || !isHiddenKey(bytes, start, length);
  }

  readonly #fillSome: BackgroundTask = (units, isOver) => {
    const fill = this.#beginFill() ?? this.#fills.shift();
    if (fill === undefined) return false;
    const { walk, trees } = fill;
    let [left, isDone] = [units, false];
    const visit = (mixed: number, location: number): void => {
      const { segments } = this.#directory;
      const segment = segments.segmentAt(location);
      const offset = segments.offsetAt(location);
      if (scanPosition(this.#directory.keyHashOfRecordAt(segment, offset)) !== mixed) verifyRecord(segment, offset);
      if (this.#findScopesOf(segment, offset))
        left -=
          this.#fill(trees, this.#ofDatabase, segment.bytes) + this.#fill(trees, this.#ofApplication, segment.bytes);
    };
    do {
      isDone = walk.step(SLOTS_PER_STEP, visit);
      left -= SLOTS_PER_STEP * UNITS_PER_SLOT;
    } while (!isDone && left > 0 && !isOver());
    for (const [tree, scopes] of trees) if (!scopes.onFilled(tree, isDone)) trees.delete(tree);
    if (!isDone && trees.size !== 0) this.#fills.push(fill);
    return this.#fills.length !== 0;
  };

  /** Adds the found name to those of the trees that this walk fills, and returns the units of work. */
  #fill(filled: Fill['trees'], scopes: NameScopes | undefined, bytes: Uint8Array): number {
    if (scopes === undefined) return 0;
    let units = 0;
    for (const tree of scopes.trees) {
      if (!tree.covers(bytes, this.#nameStart, this.#nameLength) || !filled.has(tree)) continue;
      tree.add(bytes, this.#nameStart, this.#nameLength);
      units += UNITS_PER_NAME;
    }
    return units;
  }

  /** Undefined unless trees wait for a walk. */
  #beginFill(): Fill | undefined {
    const trees: Fill['trees'] = new Map();
    for (const { scopes } of this.all)
      for (const tree of scopes.trees)
        if (!tree.isComplete && !this.#fills.some((fill) => fill.trees.has(tree))) trees.set(tree, scopes);
    return trees.size === 0 ? undefined : { walk: new IndexWalk(this.#directory.index, () => false), trees };
  }
}
