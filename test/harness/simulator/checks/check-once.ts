import { Consistency } from '@memdb/protocol';
import type { BrokenPromises } from './broken-promise.js';
import { byKey, endOf, type History, isQuorumWrite, type ReadEvent, valueText, type WriteEvent } from './history.js';

/** The moments from `begun` to `answered`. */
interface Span {
  readonly begun: number;
  readonly answered: number;
}

/**
 * Plain keys at quorum are linearizable (docs/design/quorum.md#writes). `checkRegular` finds reads that miss a write, and this finds
 * writes that take effect twice, and reads that go back. A search would not end on histories of this length, but values are unique,
 * so the zones of Gibbons and Korach (1997) decide in O(n log n). Writes at `one` may take effect at any time, and more than once.
 */
export function checkOnce(history: History, evicts: boolean, broken: BrokenPromises): void {
  const writes = byKey(history.writes.filter(({ outcome }) => outcome !== 'not-applied'));
  for (const [key, reads] of byKey(history.reads.filter(({ quorum, isOfBackup }) => quorum && isOfBackup !== true))) {
    const own = writes.get(key) ?? [];
    const vanishes = evicts || own.some(({ ttlMs }) => ttlMs > 0);
    const fault = valueFault(own, reads, vanishes) ?? (vanishes ? undefined : deletionFault(own, reads));
    if (fault !== undefined) broken.add(`not linearizable: ${fault}`, key);
  }
}

/**
 * A value is the key's from the first answer among its write and its reads up to the last start among them. Nothing that sees or
 * writes anything else lies within that zone.
 */
function valueFault(writes: readonly WriteEvent[], reads: readonly ReadEvent[], vanishes: boolean): string | undefined {
  const writers = new Map<string, WriteEvent | undefined>();
  for (const write of writes) {
    if (write.value === undefined) continue;
    writers.set(write.value, writers.has(write.value) || write.level === Consistency.one ? undefined : write);
  }
  const groups = new Map<string, { begun: number; answered: number; what: string }>();
  for (const [value, write] of writers)
    if (write !== undefined) groups.set(value, { begun: write.begun, answered: endOf(write), what: valueText(value) });
  const others: (Span & { readonly what: string })[] = [];
  for (const { content, begun, answered } of reads) {
    const group = content.kind === 'value' ? groups.get(content.value) : undefined;
    if (group !== undefined) {
      group.begun = Math.max(group.begun, begun);
      group.answered = Math.min(group.answered, answered);
    } else if (content.kind === 'value') others.push({ begun, answered, what: valueText(content.value) });
    else if (content.kind === 'absent' && !vanishes) others.push({ begun, answered, what: 'its absence' });
  }
  for (const write of writes.filter(isQuorumWrite))
    if (write.value === undefined) others.push({ ...write, what: `the deletion ${write.id}` });
  const zones = [...groups.values()].filter(({ begun, answered }) => answered < begun);
  zones.sort((one, other) => one.answered - other.answered);
  for (const other of [...groups.values(), ...others]) {
    // The zones before this one are disjoint, or a fault is found at one of them.
    const at = lastBefore(zones, other.begun);
    const zone = zones[at] === other ? zones[at - 1] : zones[at];
    if (zone !== undefined && zone.begun > other.answered)
      return `${zone.what} was there by ${zone.answered} and after ${zone.begun}, and ${other.what} in between`;
  }
  return undefined;
}

/** The index of the last zone that opens before a moment; -1 if none does. */
function lastBefore(zones: readonly Span[], moment: number): number {
  let [low, high] = [0, zones.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (zones[middle].answered < moment) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

/** Deletions look alike. But each time that a key had a value and then had none, another deletion must have taken effect. */
function deletionFault(writes: readonly WriteEvent[], reads: readonly ReadEvent[]): string | undefined {
  const deletions = writes
    .filter(({ value }) => value === undefined)
    .sort((one, other) => endOf(one) - endOf(other) || 0);
  const sightings = [
    ...reads.map((read) => ({ ...read, isThere: read.content.kind !== 'absent' })),
    ...writes
      .filter((write) => isQuorumWrite(write) && write.value !== undefined)
      .map((write) => ({ ...write, isThere: true })),
  ].sort((one, other) => one.answered - other.answered);
  let last = { begun: 0, answered: 0, isThere: false };
  for (const sighting of sightings) {
    if (sighting.begun < last.answered || sighting.isThere === last.isThere) continue;
    if (!sighting.isThere) {
      const since = last.begun;
      const at = deletions.findIndex((deletion) => deletion.begun < sighting.answered && endOf(deletion) > since);
      if (at === -1)
        return `it had a value after ${since} and none by ${sighting.answered}, and no deletion is left for that`;
      if (deletions[at].level !== Consistency.one) deletions.splice(at, 1);
    }
    last = sighting;
  }
  return undefined;
}
