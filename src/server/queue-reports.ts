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
import type { GaugeSeries, Telemetry } from '../ports/telemetry.js';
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
  readonly telemetry: Telemetry;
  readonly reachable: (member: number) => boolean;
}

/** The oldest job is sought among so many spaces from the front of a queue, and as many from all over it. */
const SAMPLED_SPACES = 128;
/** So many queues of each application have series of their own. The others share those with the next label. */
const LABELLED_QUEUES = 50;
const OTHER_QUEUES = '(other)';

/** Whether this node reports for a partition. */
type IsOwn = (partition: number) => boolean;

/** What this node says about queues. Each partition counts at its first replica that is up, so the reports of all nodes add up. */
export class QueueReports {
  readonly #options: QueueReportsOptions;

  constructor(options: QueueReportsOptions) {
    this.#options = options;
    const { telemetry } = options;
    telemetry.gauges(
      'jobs',
      'Jobs of a queue in the partitions that this node reports for. Add up all nodes.',
      ['application', 'queue', 'state'],
      () =>
        this.#series((queues, isOwn) => {
          const counts = queues.map((queue) => countsOf(queue, isOwn));
          return JOB_STATES.map((state) => [{ state }, counts.reduce((sum, one) => sum + one[state], 0)]);
        }),
    );
    const age = (name: string, help: string, find: (queue: ListedQueue, isOwn: IsOwn) => QueueReport['oldest']): void =>
      telemetry.gauges(name, `${help} Take the highest of all nodes.`, ['application', 'queue'], () =>
        this.#series((queues, isOwn) => [[{}, Math.max(...queues.map((queue) => find(queue, isOwn)?.seconds ?? 0))]]),
      );
    age(
      'jobs_oldest_due_seconds',
      'For how long the oldest job that is due has waited, in a sample of spaces.',
      (queue, isOwn) => this.#oldest(sampleOf(queue), dueSinceMs, (name) => isOwn(this.#partitionOf(name))),
    );
    age('jobs_oldest_stopped_seconds', 'How long ago the oldest failed or held job was first due.', (queue, isOwn) =>
      this.#oldest(
        queue.troubled,
        (space) => space.stoppedDueMs,
        (name) => isOwn(this.#partitionOf(name)),
      ),
    );
  }

  /** It names only what the asker may read. */
  answer({ prefix, queue, after }: QueuesRequest, rights: Rights | undefined): QueuesReply {
    const isOwn = this.#ownPartitions();
    const isShown = (name: string): boolean =>
      name.startsWith(prefix) && rights?.allowsKey('read', textBytes(name)) !== false;
    const isReported = (space: string): boolean => isShown(space) && isOwn(this.#partitionOf(space));
    const asked = this.#all.filter(({ name }) => isShown(name) && (queue || name) === name);
    return {
      queues: asked.map((one) => {
        const oldest = this.#oldest(sampleOf(one), dueSinceMs, isReported);
        return { queue: one.name, ...countsOf(one, isOwn), ...(oldest && { oldest }) };
      }),
      spaces: firstNames(queue === '' ? [] : (asked[0]?.troubled ?? []), after, isReported),
    };
  }

  /** The number of held jobs, for each queue that has some. */
  get held(): Record<string, number> {
    const isOwn = this.#ownPartitions();
    const counts = this.#all.flatMap((queue) =>
      queue.troubled.size === 0 ? [] : [[queue.name, countsOf(queue, isOwn).held] as const],
    );
    return Object.fromEntries(counts.filter(([, held]) => held > 0));
  }

  get #all(): ListedQueue[] {
    return [...this.#options.store.census.queues.all.values()];
  }

  /** Gives `read` the queues of each pair of labels. */
  #series(read: (queues: readonly ListedQueue[], isOwn: IsOwn) => GaugeSeries[]): GaugeSeries[] {
    const isOwn = this.#ownPartitions();
    const queues = this.#all.sort((one, other) => (one.name < other.name ? -1 : 1));
    const byOwner = Map.groupBy(queues, ({ name }) =>
      this.#options.store.applications.ownerOf(false, viewOf(textBytes(name)), 0, name.length),
    );
    return [...byOwner].flatMap(([owner, ofOwner]) => {
      const application = owner?.application.name ?? '';
      const byLabel = Map.groupBy(ofOwner, ({ name }, at) =>
        at < LABELLED_QUEUES ? Buffer.from(name.slice(owner?.prefix.length), 'latin1').toString() : OTHER_QUEUES,
      );
      return [...byLabel].flatMap(([queue, some]) =>
        read(some, isOwn).map(([labels, value]): GaugeSeries => [{ application, queue, ...labels }, value]),
      );
    });
  }

  /** The reported space with the earliest time that has passed. */
  #oldest(
    spaces: Iterable<ListedSpace>,
    timeOf: (space: ListedSpace) => number,
    isReported: (name: string) => boolean,
  ): QueueReport['oldest'] {
    const { wallMs } = this.#options.turn;
    let oldest: QueueReport['oldest'];
    for (const space of spaces) {
      const seconds = (wallMs - timeOf(space)) / 1000;
      if (seconds > (oldest?.seconds ?? 0) && isReported(space.name)) oldest = { space: space.name, seconds };
    }
    return oldest;
  }

  #ownPartitions(): IsOwn {
    const { sets, self, reachable } = this.#options;
    const known = new Map<number, boolean>();
    const isOwn: IsOwn = (partition) =>
      sets.choreOrder(partition).find((member) => member === self || reachable(member)) === self;
    return (partition) => known.getOrInsertComputed(partition, isOwn);
  }

  #partitionOf(name: string): number {
    const { hashSeed, sets } = this.#options;
    const key = textBytes(name);
    return partitionOfHash(keyHash(key, viewOf(key), 0, key.length, hashSeed), sets.partitions);
  }
}

function countsOf({ counts }: ListedQueue, isOwn: IsOwn): JobCounts {
  const own = [...counts].filter(([partition]) => isOwn(partition));
  const sums = JOB_STATES.map((state, at) => [state, own.reduce((sum, [, numbers]) => sum + numbers[at], 0)]);
  return Object.fromEntries(sums);
}

function sampleOf({ due: { heap } }: ListedQueue): ListedSpace[] {
  const step = Math.ceil(heap.length / SAMPLED_SPACES);
  const spread = Array.from(
    { length: Math.min(heap.length, SAMPLED_SPACES) },
    (_, at) => heap[(at * step) % heap.length],
  );
  return [...heap.slice(0, SAMPLED_SPACES), ...spread];
}

/** A space also wakes when a lease ends, so a job that a dead worker has left counts from then. */
function dueSinceMs({ dueMs, wakeMs }: ListedSpace): number {
  return Math.min(dueMs || wakeMs, wakeMs);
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
