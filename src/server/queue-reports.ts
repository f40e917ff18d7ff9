import {
  JOB_LIMITS,
  JOB_STATES,
  type JobCounts,
  keyHash,
  partitionOfHash,
  type QueueReport,
  type QueuesReply,
  type QueuesRequest,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Rights } from '../model/rights.js';
import type { Turn } from '../ports/turn.js';
import type { ListedSpace } from '../storage/index/due-spaces.js';
import type { ListedQueue } from '../storage/index/queue-census.js';
import type { Store } from '../storage/store.js';

export interface QueueReportsOptions {
  readonly self: number;
  readonly hashSeed: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly reachable: (member: number) => boolean;
}

/** The oldest job is sought among so many spaces from the front of a queue, and as many from all over it. */
const SAMPLED_SPACES = 128;

/** What this node says about queues. Each partition counts at its first replica that is up, so the reports of all nodes add up. */
export class QueueReports {
  readonly #options: QueueReportsOptions;

  constructor(options: QueueReportsOptions) {
    this.#options = options;
  }

  /** It names only what the asker may read. */
  answer({ prefix, queue, after }: QueuesRequest, rights: Rights | undefined): QueuesReply {
    const { all } = this.#options.store.census.queues;
    const isShown = (name: string): boolean =>
      name.startsWith(prefix) && rights?.allowsKey('read', textBytes(name)) !== false;
    const asked = [...all.values()].filter(({ name }) => isShown(name) && (queue || name) === name);
    const troubled = queue === '' ? [] : (asked[0]?.troubled ?? []);
    return {
      queues: asked.map((one) => this.reportOf(one, isShown)),
      spaces: firstNames(troubled, after, (name) => isShown(name) && this.#reportsSpace(name)),
    };
  }

  reportOf({ name, counts, due: { heap } }: ListedQueue, isShown: (space: string) => boolean): QueueReport {
    const { wallMs } = this.#options.turn;
    const own = [...counts].filter(([partition]) => this.#reportsPartition(partition));
    const sums = JOB_STATES.map((state, at) => [state, own.reduce((sum, [, numbers]) => sum + numbers[at], 0)]);
    const step = Math.ceil(heap.length / SAMPLED_SPACES);
    const spread = Array.from(
      { length: Math.min(heap.length, SAMPLED_SPACES) },
      (_, at) => heap[(at * step) % heap.length],
    );
    const [first] = [...heap.slice(0, SAMPLED_SPACES), ...spread]
      .filter(
        (space) => space.dueMs !== 0 && space.dueMs <= wallMs && isShown(space.name) && this.#reportsSpace(space.name),
      )
      .sort((one, other) => one.dueMs - other.dueMs);
    const oldest = first && { oldest: { space: first.name, seconds: (wallMs - first.dueMs) / 1000 } };
    return { queue: name, ...(Object.fromEntries(sums) as JobCounts), ...oldest };
  }

  #reportsPartition(partition: number): boolean {
    const { sets, self, reachable } = this.#options;
    return sets.choreOrder(partition).find((member) => member === self || reachable(member)) === self;
  }

  #reportsSpace(name: string): boolean {
    const { hashSeed, sets } = this.#options;
    const key = textBytes(name);
    return this.#reportsPartition(partitionOfHash(keyHash(key, viewOf(key), 0, key.length, hashSeed), sets.partitions));
  }
}

/** The lowest names above `after`. It never sorts more than twice as many. */
function firstNames(spaces: Iterable<ListedSpace>, after: string, isWanted: (name: string) => boolean): string[] {
  const { jobsAtOnce: most } = JOB_LIMITS;
  let names: string[] = [];
  let bound = '\u0100';
  for (const { name } of spaces) {
    if (name <= after || name >= bound || !isWanted(name) || names.push(name) < 2 * most) continue;
    names = names.sort().slice(0, most);
    bound = names[most - 1];
  }
  return names.sort().slice(0, most);
}
