import type { FieldTimes } from '../model/field-times.js';
import { type Collection, type DatabaseFacts, NO_FACTS } from './collection.js';
import { Entry } from './entry.js';
import { replayEdits } from './journal.js';
import type { PageReader } from './page-reader.js';
import type { PageWriter } from './page-writer.js';
import { nextOwner, type Tree } from './tree.js';
import type { PageBodyParser, TreeNode } from './tree-node.js';
import type { Sliced } from './work.js';
import { WorkingSet, type Write } from './working-set.js';

/** The bytes of memory that a decoded node takes for each byte of its page. */
const DECODED_BYTES_PER_BYTE = 3;

/** One key of the databases 0 to 15, under whatever name. Its journal has only edits of its tree. */
export class OneKey extends WorkingSet {
  readonly facts: DatabaseFacts = NO_FACTS;
  #entry: Entry;
  /** Whether the value has been replaced as a whole since it was stored. */
  #isReplaced = false;

  constructor(pages: PageReader, entry: Entry, stored?: Collection) {
    super(pages, stored);
    this.#entry = entry;
    this.generation = nextOwner();
  }

  get type(): number {
    return this.#entry.type;
  }

  get bytes(): number {
    return this.#entry.paged?.length ?? this.#entry.bytes;
  }

  get plainEntry(): Entry | undefined {
    return this.#entry.type > 0 ? undefined : this.#entry;
  }

  get expiresAtMs(): number {
    return this.#entry.expiresAtMs;
  }

  /** The expiry lies beside the root, where operations without commands change it too. */
  set expiresAtMs(ms: number) {
    if (ms !== this.#entry.expiresAtMs) this.#entry = this.#entry.withExpiry(ms);
  }

  override get fieldTimes(): FieldTimes | undefined {
    return this.#entry.fieldTimes;
  }

  get needsNoJournal(): boolean {
    return this.#isReplaced || this.#entry.tree?.top.isLeaf !== false;
  }

  get heldBytes(): number {
    return DECODED_BYTES_PER_BYTE * (this.#entry.tree?.changedBytes ?? 0);
  }

  get(): Entry | undefined {
    const entry = this.#entry;
    // A command may have deleted the last field that had not expired.
    const hasOnlyExpiredFields = (entry.fieldTimes?.lastMs || Number.POSITIVE_INFINITY) <= this.nowMs;
    return entry.exists && !hasOnlyExpiredFields ? entry : undefined;
  }

  protected put(_name: string, entry: Entry, before: Entry | undefined, write: Write): void {
    this.undoLog.add(OneKey.#takeBack, this, this.#entry, this.#isReplaced, undefined);
    this.#entry = entry;
    this.#isReplaced ||= write.kind === 'whole' || before === undefined;
    if (write.kind === 'edits' && this.journal !== undefined) write.appendTo(this.journal);
  }

  static readonly #takeBack = (key: OneKey, entry: Entry, isReplaced: boolean): void => {
    key.#entry = entry;
    key.#isReplaced = isReplaced;
  };

  protected replayRecord(records: PageBodyParser): void {
    const { type, expiresAtMs } = this.#entry;
    const tree = this.editableTreeOf(this.#entry);
    replayEdits(records, tree);
    this.#entry = Entry.ofTree(type, tree, expiresAtMs);
  }

  beginCheckpoint(writer: PageWriter): Sliced<TreeNode> {
    const { top } = this.#entry.tree as Tree;
    this.generation = nextOwner();
    this.#isReplaced = false;
    return writing(writer, top);
  }
}

function* writing(writer: PageWriter, top: TreeNode): Sliced<TreeNode> {
  yield* writer.writingBelow(top);
  return top;
}
