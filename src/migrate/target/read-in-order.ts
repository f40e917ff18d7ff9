import type { Entry } from '../entry.js';
import type { OpenedCollection } from '../read-collection.js';

/** Maximum number of concurrent reads. There are fewer at first, while the size of values is unknown. */
const READS_IN_FLIGHT = 128;
const INITIAL_READS_IN_FLIGHT = 4;
const IN_FLIGHT_BYTES_MAX: number = 32 * 1024 * 1024;

/**
 * Runs reads concurrently and yields their results in order. Concurrency is limited so that the values in flight fit
 * into `IN_FLIGHT_BYTES_MAX`, assuming that each is as long as the longest so far.
 */
export async function* readInOrder<Result>(
  work: AsyncIterable<() => Promise<Result>>,
  contentOf: (result: Result) => Entry | OpenedCollection | undefined,
): AsyncGenerator<Result, void, undefined> {
  const inFlight: Promise<Result>[] = [];
  let longest: number | undefined;
  for await (const begin of work) {
    const started = begin();
    // It is awaited later. Until then, a failure must not count as an unhandled rejection.
    started.catch(() => {});
    inFlight.push(started);
    while (inFlight.length >= readConcurrency(longest)) {
      const result = await inFlight.splice(0, 1)[0];
      const content = contentOf(result);
      const bytes = content?.kind === 'key' ? content.value.length : content?.kind === 'opened' ? content.bytes : 1;
      longest = Math.max(longest ?? 1, bytes);
      yield result;
    }
  }
  for (const result of inFlight) yield await result;
}

function readConcurrency(longest: number | undefined): number {
  return longest === undefined
    ? INITIAL_READS_IN_FLIGHT
    : Math.max(1, Math.min(READS_IN_FLIGHT, IN_FLIGHT_BYTES_MAX / longest));
}
