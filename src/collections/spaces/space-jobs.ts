import { JOB_ID_BYTES, ONCE_MS } from '@memdb/protocol';
import type { QueueFacts } from '../../model/queue-facts.js';
import type { StoredJobs } from '../collection.js';
import type { PageReader } from '../page-reader.js';
import type { PageWriter } from '../page-writer.js';
import { NUMBER_BYTES, sortableNumber, sortableNumberAt } from '../sortable-number.js';
import { Tree } from '../tree.js';
import type { TreeNode } from '../tree-node.js';
import type { UndoLog } from '../undo-log.js';
import { SpaceQueue } from './space-queue.js';
import { JobRange } from './space-range.js';

/** A receipt stays this long after its job is refused, for clocks that differ. Receipts go together, in steps of this time too. */
const RECEIPT_MARGIN_MS = 3_600_000;

/** What a space has committed for a job of any space, with one character for each byte. */
export interface Receipt {
  readonly id: string;
  readonly firstDueMs: number;
  readonly result: string;
}

interface State {
  readonly queues: readonly QueueFacts[];
  readonly bytes: number;
}

const NO_JOBS: State = { queues: [], bytes: 0 };
const NO_COUNTS = {
  waiting: 0,
  running: 0,
  failed: 0,
  held: 0,
  dueMs: 0,
  leaseMs: 0,
  perSpace: 0,
  ready: 0,
  asked: 0,
  stoppedDueMs: 0,
};

/** Whether a space need no longer keep this receipt. */
export function isOutdated({ firstDueMs }: Receipt, nowMs: number): boolean {
  return firstDueMs + ONCE_MS + RECEIPT_MARGIN_MS <= nowMs;
}

const receiptKeyOf = (id: string, firstDueMs: number): string => JobRange.receipts + sortableNumber(firstDueMs) + id;

/** The queues and receipts of a space, for one round (docs/design/jobs.md). Hot path. */
export class SpaceJobs {
  readonly #pages: PageReader;
  readonly #tree: Tree;
  #state: State;
  /** The names of the queues whose facts are outdated. */
  readonly #changed: Set<string> = new Set();

  constructor(pages: PageReader, stored?: StoredJobs) {
    this.#pages = pages;
    this.#tree = new Tree(pages, stored?.top);
    this.#state = stored ?? NO_JOBS;
  }

  get isEmpty(): boolean {
    return this.#tree.count === 0;
  }

  get bytes(): number {
    return this.#state.bytes;
  }

  get queueNames(): string[] {
    return this.#state.queues.map(({ name }) => name);
  }

  get receiptCount(): number {
    return this.#tree.count - this.#tree.rankOf(JobRange.receipts);
  }

  queuesAt(nowMs: number): QueueFacts[] {
    return this.#state.queues.map((facts) =>
      this.#changed.has(facts.name) ? new SpaceQueue(this.#tree, this.#pages, facts, nowMs).summarize() : facts,
    );
  }

  /** A queue to be read. One without jobs is empty. */
  queue(name: string, nowMs: number): SpaceQueue {
    const { queues } = this.#state;
    let facts = queues.find((one) => one.name === name);
    for (let number = 0; facts === undefined; number++)
      if (queues.every((one) => one.number !== number)) facts = { name, number, ...NO_COUNTS };
    return new SpaceQueue(this.#tree, this.#pages, facts, nowMs);
  }

  /** Lets `run` change a queue. Calls `onChanged` if it has. */
  edit<Result>(
    name: string,
    nowMs: number,
    undo: UndoLog,
    run: (queue: SpaceQueue) => Result,
    onChanged: () => void,
  ): Result {
    const [top, state] = [this.#tree.freeze(), this.#state];
    const queue = this.queue(name, nowMs);
    let result: Result;
    let isEmpty: boolean;
    try {
      result = run(queue);
      isEmpty = queue.isEmpty;
    } catch (error) {
      this.#tree.top = top;
      throw error;
    }
    const others = state.queues.filter((facts) => facts.name !== name);
    if (!queue.isChanged || (isEmpty && others.length === state.queues.length)) return result;
    undo.add(SpaceJobs.#takeBack, this, top, state, undefined);
    this.#state = { queues: isEmpty ? others : [...others, queue.facts], bytes: state.bytes + queue.grownBytes };
    this.#changed.add(name);
    onChanged();
    return result;
  }

  static readonly #takeBack = (jobs: SpaceJobs, top: TreeNode, state: State): void => {
    jobs.#tree.top = top;
    jobs.#state = state;
  };

  resultOf(id: string, firstDueMs: number): string | undefined {
    return this.#tree.get(receiptKeyOf(id, firstDueMs));
  }

  /** Up to `most` receipts from the one with this index on, oldest first. */
  receipts(from: number, most: number): Receipt[] {
    const first = this.#tree.rankOf(JobRange.receipts) + from;
    const receipts: Receipt[] = [];
    this.#tree.each(first, first + most, (key, result) =>
      receipts.push({
        id: key.slice(1 + NUMBER_BYTES, 1 + NUMBER_BYTES + JOB_ID_BYTES),
        firstDueMs: sortableNumberAt(key, 1),
        result,
      }),
    );
    return receipts;
  }

  keep({ id, firstDueMs, result }: Receipt, undo: UndoLog): void {
    this.#editReceipts(undo, () => this.#tree.put(receiptKeyOf(id, firstDueMs), result));
  }

  /** When the first receipts are to go; infinite if there are none. */
  get dueMs(): number {
    const first = this.#tree.keyAt(this.#tree.rankOf(JobRange.receipts));
    if (first === undefined) return Number.POSITIVE_INFINITY;
    return (Math.ceil(sortableNumberAt(first, 1) / RECEIPT_MARGIN_MS) + 1) * RECEIPT_MARGIN_MS + ONCE_MS;
  }

  /** It drops whole subtrees without reading them. */
  removeOldReceipts(nowMs: number, undo: UndoLog): void {
    const tree = this.#tree;
    const kept = receiptKeyOf('', Math.floor(nowMs) - RECEIPT_MARGIN_MS - ONCE_MS + 1);
    this.#editReceipts(undo, () => tree.cut(tree.rankOf(JobRange.receipts), tree.rankOf(kept)));
  }

  #editReceipts(undo: UndoLog, run: () => void): void {
    const [tree, state] = [this.#tree, this.#state];
    const top = tree.freeze();
    undo.add(SpaceJobs.#takeBack, this, top, state, undefined);
    run();
    this.#state = { queues: state.queues, bytes: state.bytes + tree.bytes - top.size };
  }

  /** Writes all changed pages. Undefined if there is nothing to store. */
  write(writer: PageWriter, nowMs: number): StoredJobs | undefined {
    if (this.isEmpty) return undefined;
    const queues = this.queuesAt(nowMs);
    const top = this.#tree.freeze();
    writer.writeBelow(top);
    return { top, queues, bytes: this.bytes };
  }
}
