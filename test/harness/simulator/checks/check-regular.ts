import type { BrokenPromises } from './broken-promise.js';
import {
  byKey,
  type Content,
  contentText,
  endOf,
  type History,
  isQuorumWrite,
  type ReadEvent,
  type WriteEvent,
} from './history.js';

/**
 * Plain keys at quorum are regular registers (docs/design/quorum.md#reads): a quorum read must not return a write that
 * an acknowledged quorum write had entirely followed before the read began. An expiring value counts as a deletion from
 * its expiry on, or `soonMs` earlier if clocks were wrong. With `evicts`, any value may count as one. The check uses
 * only real-time order, not stamps, so it also catches a cluster that reports wrong stamps. O(n log n).
 */
export function checkRegular(
  history: History,
  { soonMs, evicts }: { readonly soonMs: number; readonly evicts: boolean },
  broken: BrokenPromises,
): void {
  const writes = byKey(history.writes);
  for (const [key, all] of byKey(history.reads)) {
    const reads = evicts ? all.filter(({ content }) => content.kind !== 'absent') : all;
    checkKey(key, writes.get(key) ?? [], reads, soonMs, broken);
  }
}

function checkKey(
  key: string,
  writes: readonly WriteEvent[],
  reads: readonly ReadEvent[],
  soonMs: number,
  broken: BrokenPromises,
): void {
  const possible = writes.filter(({ outcome }) => outcome !== 'not-applied');
  const sources = new Map<string, Sources>();
  for (const write of [...possible].sort((a, b) => a.begun - b.begun)) {
    const content = write.value === undefined ? 'absent' : `=${write.value}`;
    for (const kind of write.value === undefined ? [content] : [content, 'present']) {
      const known = sources.getOrInsertComputed(kind, () => new Sources());
      known.add(write.begun, endOf(write));
    }
  }
  const acknowledged = possible.filter(isQuorumWrite);
  const answered = new Sources();
  for (const write of acknowledged.sort((a, b) => a.answered - b.answered)) answered.add(write.answered, write.begun);
  const expiring = possible.filter(({ ttlMs }) => ttlMs > 0);
  for (const read of reads) {
    // A key is absent before its first write.
    let latestEnd = sources.get(sourceName(read.content))?.highestBefore(read.answered) ?? 0;
    if (latestEnd === 0 && read.content.kind !== 'absent') {
      broken.add(`a read returned ${contentText(read.content)}, which nobody wrote or which was refused`, key);
      continue;
    }
    if (!read.quorum) continue;
    if (read.content.kind === 'absent') latestEnd = Math.max(latestEnd, 1e-9, expiredEnd(expiring, read, soonMs));
    const newest = answered.highestBefore(read.begun);
    if (newest > latestEnd) {
      broken.add(
        `a quorum read (${read.begun}–${read.answered}) returned ${contentText(read.content)}, over by ${latestEnd}, although a write begun at ${newest} was acknowledged before`,
        key,
      );
    }
  }
}

/** The latest end among the writes whose value may have expired by the time of the read. */
function expiredEnd(expiring: readonly WriteEvent[], read: ReadEvent, soonMs: number): number {
  let latest = 0;
  for (const write of expiring) {
    const isOver = read.answeredMs >= write.begunMs + write.ttlMs - soonMs;
    if (isOver && write.begun < read.answered) latest = Math.max(latest, endOf(write));
  }
  return latest;
}

function sourceName(content: Content): string {
  return content.kind === 'value' ? `=${content.value}` : content.kind;
}

/** A prefix maximum over pairs that are added in ascending order of their first number. */
class Sources {
  readonly #firsts: number[] = [];
  readonly #highest: number[] = [];

  add(first: number, second: number): void {
    this.#highest.push(Math.max(second, this.#highest.at(-1) ?? 0));
    this.#firsts.push(first);
  }

  highestBefore(moment: number): number {
    let low = 0;
    let high = this.#firsts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#firsts[middle] < moment) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? 0 : this.#highest[low - 1];
  }
}
