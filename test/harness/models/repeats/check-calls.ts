import { type Call, isPlainWrite, NEVER, type Value } from './terms.js';

/** The key's absence at the start. */
const START: Call = {
  ...{ id: 0, client: '', kind: 'delete', value: null, expected: null, isAtOne: false, ttl: NEVER },
  ...{ begin: 0, end: 0, seen: null, isApplied: undefined },
};

const isOk = ({ end }: Call): boolean => end !== NEVER;
/** A write at `one` promises other clients nothing. */
const promisedAt = ({ end, isAtOne }: Call): number => (isAtOne ? NEVER : end);
const isCalledBefore = (one: Call, other: Call): boolean =>
  isOk(one) && isPlainWrite(one) && one.client === other.client && one.id < other.id;
const isBefore = (one: Call, other: Call): boolean => promisedAt(one) < other.begin || isCalledBefore(one, other);

/** The first promise that the calls break. It knows only what the programs have seen, and no stamps. */
export function checkCalls(history: readonly Call[], key: 'plain' | 'turns serial' | 'serial'): string | undefined {
  const writes = [START, ...history.filter((call) => call.kind !== 'get' && call.isApplied !== false)];
  const reads = history.filter((call) => !isPlainWrite(call) && isOk(call));
  const sourcesOf = (read: Call): Call[] =>
    writes.filter((write) => {
      const mayHaveExpired = read.seen === null && write.begin + write.ttl < read.end;
      return write !== read && (mayHaveExpired || (write.value === read.seen && write.begin < read.end));
    });
  for (const read of reads) {
    const sources = sourcesOf(read);
    const isHiddenBy = (counts: (later: Call) => boolean): boolean =>
      sources.every((source) => writes.some((later) => isBefore(source, later) && counts(later)));
    if (sources.length === 0) return 'a value was read that nobody has written';
    if (isHiddenBy((later) => later.kind === 'delete' && promisedAt(later) < read.begin)) return 'deleted data is back';
    if (isHiddenBy((later) => promisedAt(later) < read.begin)) return 'an acknowledged write is hidden';
    if (isHiddenBy((later) => !later.isAtOne && isBefore(later, read))) return 'a client misses its own write';
    // A write at `one` may lose to an earlier write of another client, but in the end to none of its own.
    const isOverwritten = (source: Call): boolean =>
      writes.some((later) => isOk(later) && isCalledBefore(source, later));
    if (key === 'plain' && read === history.at(-1) && sources.every(isOverwritten))
      return 'a write at one loses to an earlier one of its client';
    if (read.seen !== null && sources.every((source) => promisedAt(source) + source.ttl < read.begin))
      return 'a value outlives its time';
    for (const first of reads.filter(({ end, seen }) => end < read.begin && seen !== read.seen)) {
      if (sources.every((source) => promisedAt(source) < first.begin && source.value !== first.seen))
        return 'a late copy of an ended call takes effect';
      if (sources.every((source) => sourcesOf(first).every((later) => isCalledBefore(source, later))))
        return 'two calls change places';
    }
  }
  return key !== 'serial' || isLinearizable(history) ? undefined : 'a serial key is not linearizable';
}

function isLinearizable(history: readonly Call[]): boolean {
  const calls = history.filter((call) => isOk(call) || call.kind !== 'get');
  const maskOf = (matches: (call: Call) => boolean): number =>
    calls.reduce((mask, call, at) => (matches(call) ? mask | (1 << at) : mask), 0);
  const earlier = calls.map((call) => maskOf((other) => isBefore(other, call)));
  const required = maskOf(isOk);
  const expiring = new Set(calls.filter(({ ttl }) => ttl !== NEVER).map(({ value }) => value));
  const tried = new Set<string>();
  const search = (done: number, value: Value): boolean => {
    if ((done & required) === required) return true;
    if (tried.has(`${done} ${value}`)) return false;
    tried.add(`${done} ${value}`);
    if (expiring.has(value) && search(done, null)) return true;
    return calls.some((call, at) => {
      if ((done & (1 << at)) !== 0 || (earlier[at] & ~done) !== 0) return false;
      if (isOk(call) && !isPlainWrite(call) && call.seen !== value) return false;
      const writes = isPlainWrite(call) || (call.kind === 'cas' && value === call.expected);
      return search(done | (1 << at), writes ? call.value : value);
    });
  };
  return search(0, null);
}
