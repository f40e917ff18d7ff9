import { JOB_LIMITS, JOB_STATES } from '@memdb/protocol';
import { COLLECTION_SUMMARY_BYTES, contentsOffset } from '../../model/page.js';
import { firstWorkMsOf, type QueueFacts } from '../../model/queue-facts.js';
import { RECORD_HEADER_BYTES, recordEnd, recordKeyLength } from '../../model/record.js';
import { ROOT_WALK } from '../../model/root-walk.js';
import { DueSpaces, ListedSpace } from './due-spaces.js';

/** About the memory of a space in the list of a queue. */
const LISTED_SPACE_BYTES = 240;

/** What the roots at this replica say about one queue. */
export class ListedQueue {
  readonly name: string;
  readonly spaces: Map<string, ListedSpace> = new Map();
  readonly due: DueSpaces = new DueSpaces();
  /** The spaces that have failed or held jobs. */
  readonly troubled: Set<ListedSpace> = new Set();
  /** By partition: the number of jobs in each of `JOB_STATES`. */
  readonly counts: Map<number, number[]> = new Map();

  constructor(name: string) {
    this.name = name;
  }
}

/**
 * The queues of the roots in the index (docs/design/jobs.md#offers). It follows each root that comes or goes, so nothing scans. It gives
 * only hints: the round of a take decides. Hot path.
 */
export class QueueCensus {
  /** Called when a space has come to the front of its queue, or has jobs that are ready. */
  onNews: (queue: string) => void = () => {};
  readonly #queues: Map<string, ListedQueue> = new Map();
  /** Those of the last root that has left. The root that replaces it comes next, and its space keeps its place. */
  #left: Map<ListedSpace, ListedQueue> = new Map();
  #spaces = 0;

  get all(): ReadonlyMap<string, ListedQueue> {
    this.#dropLeft();
    return this.#queues;
  }

  get heldBytes(): number {
    return LISTED_SPACE_BYTES * this.#spaces;
  }

  /** Whether the application with this prefix may have jobs in a queue. */
  admits(name: string, prefix: string): boolean {
    const { all } = this;
    if (all.size < JOB_LIMITS.queuesOfApplication || all.has(name)) return true;
    return [...all.keys()].filter((other) => other.startsWith(prefix)).length < JOB_LIMITS.queuesOfApplication;
  }

  clear(): void {
    this.#queues.clear();
    this.#left.clear();
    this.#spaces = 0;
  }

  /** Notes that the record at `offset`, whose root begins at `root`, has entered the index (+1) or left it (-1). */
  count(partition: number, view: DataView, offset: number, root: number, delta: number): void {
    const end = Math.min(recordEnd(view, offset), view.byteLength);
    const all = ROOT_WALK.queues(view, contentsOffset(view, root) + COLLECTION_SUMMARY_BYTES, end);
    if (all === undefined) return;
    const keyAt = view.byteOffset + offset + RECORD_HEADER_BYTES;
    const name = Buffer.from(view.buffer, keyAt, recordKeyLength(view, offset)).toString('latin1');
    if (delta < 0) this.#dropLeft();
    for (const facts of all) {
      const queue = this.#queues.getOrInsertComputed(facts.name, () => new ListedQueue(facts.name));
      const counts = queue.counts.getOrInsertComputed(partition, () => JOB_STATES.map(() => 0));
      for (let at = 0; at < counts.length; at++) counts[at] += delta * facts[JOB_STATES[at]];
      const space = queue.spaces.getOrInsertComputed(name, this.#newSpace);
      if (delta < 0) this.#left.set(space, queue);
      else this.#update(queue, space, facts);
    }
  }

  readonly #newSpace = (name: string): ListedSpace => {
    this.#spaces++;
    return new ListedSpace(name);
  };

  #update({ due, troubled }: ListedQueue, space: ListedSpace, facts: QueueFacts): void {
    const firstMs = firstWorkMsOf(facts);
    // Other writes must not keep a replica from offering the jobs that nobody has taken.
    space.isPassedOver &&=
      facts.asked === space.asked && firstMs !== 0 && firstMs <= space.wakeMs && space.heapAt !== -1;
    this.#left.delete(space);
    space.offered = Math.max(0, Math.min(facts.ready, space.offered - Math.max(0, facts.asked - space.asked)));
    space.asked = facts.asked;
    space.ready = facts.ready;
    space.dueMs = facts.dueMs;
    space.stoppedDueMs = facts.stoppedDueMs;
    if (facts.failed + facts.held === 0) troubled.delete(space);
    else troubled.add(space);
    if (space.isPassedOver) return;
    if (firstMs === 0) due.remove(space);
    else if (facts.ready === 0) due.wakeAt(space, firstMs);
    else if (space.offered < facts.ready || space.heapAt === -1) due.lineUp(space, firstMs);
    if (facts.ready !== 0 || space.heapAt === 0) this.onNews(facts.name);
  }

  #dropLeft(): void {
    if (this.#left.size === 0) return;
    for (const [space, queue] of this.#left) {
      queue.due.remove(space);
      queue.troubled.delete(space);
      queue.spaces.delete(space.name);
      if (queue.spaces.size === 0) this.#queues.delete(queue.name);
    }
    this.#spaces -= this.#left.size;
    this.#left.clear();
  }
}
