import type { Space } from '../collections/spaces/space.js';
import { isOutdated } from '../collections/spaces/space-jobs.js';
import type { Extra, IndexExtra } from './space-extras.js';

/** An open space keeps what it has read, so it is opened anew for each so many jobs or receipts. */
const PAGE_ITEMS = 1000;
/** The jobs of one key then come in the order of their commits. */
const STATES_BY_AGE = ['failed', 'held', 'running', 'waiting'] as const;

/** The jobs and receipts of a root, without the running jobs that were cancelled, and the receipts that are about to go. */
export function* jobsAndReceiptsOf(open: () => Space, nowMs: number): Generator<Extra, void> {
  const { jobs } = open();
  if (jobs === undefined) return;
  const reopen = (): typeof jobs => open().jobs as typeof jobs;
  for (const facts of jobs.queuesAt(nowMs))
    for (const state of STATES_BY_AGE)
      for (let [after, left] = ['', facts[state]]; left > 0; left -= PAGE_ITEMS) {
        const queue = reopen().queue(facts.name, nowMs);
        for (const job of queue.list(state, after, PAGE_ITEMS)) {
          const { id, key, attempts, firstDueMs } = job;
          after = job.entry;
          if (job.isCancelled) continue;
          // The time of a running job is the end of its lease.
          const timeMs = state === 'running' ? firstDueMs : job.timeMs;
          const [data, error = ''] = [queue.dataOf(job), queue.errorOf(job)];
          yield { kind: 'job', queue: facts.name, state, id, key, attempts, firstDueMs, timeMs, data, error };
        }
      }
  for (let from = 0; from < jobs.receiptCount; from += PAGE_ITEMS)
    for (const receipt of reopen().receipts(from, PAGE_ITEMS))
      if (!isOutdated(receipt, nowMs)) yield { kind: 'receipt', ...receipt };
}

export function indexesOf({ keys: { indexes, tree } }: Space): IndexExtra[] {
  if (indexes === undefined) return [];
  return indexes.all.map((index) => {
    const [first, end] = indexes.ranksOf(index);
    return { kind: 'index', definition: index.definition.text, bytes: tree.bytesBelow(end) - tree.bytesBelow(first) };
  });
}
