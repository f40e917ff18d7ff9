import { ByteWriter } from './byte-writer.js';
import { appendCut, appendEndOfEdits, appendPut } from './journal.js';
import type { JournalRecords } from './journal-records.js';
import type { Tree, TreeLog } from './tree.js';
import type { LeafValue, TreeNode } from './tree-node.js';
import type { UndoLog } from './undo-log.js';

/** The further edits of a command are taken back together, by returning to a frozen tree. */
const SINGLY_UNDONE_EDITS = 64;
/** A longer value gets its page at once, so that the log has it only once. */
const JOURNALLED_VALUE_BYTES_MAX = 2048;

/** The edits of the commands that are running. A command that edits a second tree meanwhile ends with that first. */
const pending = new ByteWriter();

/** The edits that one command makes to one tree. Hot path. */
export class Edits implements TreeLog {
  count = 0;
  readonly #tree: Tree;
  readonly #undo: UndoLog;
  readonly #journal: JournalRecords | undefined;
  readonly #start: number = pending.end;

  constructor(tree: Tree, undo: UndoLog, journal: JournalRecords | undefined) {
    this.#tree = tree;
    this.#undo = undo;
    this.#journal = journal;
  }

  get kind(): 'edits' {
    return 'edits';
  }

  stored(value: string): LeafValue {
    const journal = this.#journal;
    if (value.length <= JOURNALLED_VALUE_BYTES_MAX || journal?.writer === undefined) return value;
    return journal.pagesUndoneBy(this.#undo).writeValue(value);
  }

  onPut(key: string, value: LeafValue, rank: number, replaces: boolean, old: LeafValue | undefined): void {
    this.#add(takePutBack, key, old, rank);
    if (this.#journal !== undefined) appendPut(pending, key, value, rank, replaces);
  }

  onRemoved(rank: number, key: string, old: LeafValue): void {
    this.#add(putRemovedBack, key, old, rank);
    if (this.#journal !== undefined) appendCut(pending, rank, rank + 1);
  }

  onCut(from: number, to: number, before: TreeNode): void {
    this.#add(returnTo, '', before, 0);
    if (this.#journal !== undefined) appendCut(pending, from, to);
  }

  onMerged(edits: number, before: TreeNode): void {
    this.#add(returnTo, '', before, 0);
    this.count += edits - 1;
  }

  #add<Old>(
    action: (tree: Tree, key: string, old: Old, rank: number) => void,
    key: string,
    old: Old,
    rank: number,
  ): void {
    const tree = this.#tree;
    if (++this.count <= SINGLY_UNDONE_EDITS) this.#undo.add(action, tree, key, old, rank);
    if (this.count === SINGLY_UNDONE_EDITS) this.#undo.add(returnTo, tree, '', tree.freeze(), 0);
  }

  /** Appends the edits as a record of the journal has them. */
  appendTo(out: ByteWriter): void {
    out.appendRange(pending.bytes, pending.view, this.#start, pending.end - this.#start);
    appendEndOfEdits(out);
  }

  /** Must be called, also if the command has failed. */
  end(): void {
    if (this.#start === 0) pending.clearAndShrink();
    else pending.end = this.#start;
  }
}

function takePutBack(tree: Tree, key: string, old: LeafValue | undefined, rank: number): void {
  if (old === undefined) tree.removeAdded(key, rank);
  else tree.putStored(key, old, rank, true);
}

function putRemovedBack(tree: Tree, key: string, old: LeafValue, rank: number): void {
  tree.putStored(key, old, key === '' ? rank : -1, false);
}

function returnTo(tree: Tree, _key: string, top: TreeNode): void {
  tree.top = top;
}
