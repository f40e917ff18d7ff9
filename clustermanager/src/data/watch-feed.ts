import type { ChangesBatch, CollectionEvent, KeyWatch, SpaceChanges, WatchEvent } from '@memdb/client';
import type { Exchange } from '../platform/exchange.js';
import { ApiError } from '../requests/problem.js';
import type { DataContext } from './data-context.js';

/** Estimated memory of one watch event, not counting its key and value. */
const EVENT_BYTES = 500;
const PAYLOAD_COPIES_IN_MEMORY = 3;
/** A batch with more events than this first yields to the event loop, so that watches cannot starve other requests. */
const EVENTS_WITHOUT_YIELD_MAX = 100;

/** The HTTP or gRPC client that reads a watch. */
export interface WatchReader {
  readonly exchange: Exchange | undefined;
  /** The bearer token with which the watch was opened. */
  readonly token: string | undefined;
}

/** What a batch has of each key. */
type Payload = Partial<Record<'keyBytes' | 'bytes', Uint8Array | undefined>>;

export function streamWatchBatches(
  context: DataContext,
  watch: KeyWatch<WatchEvent | CollectionEvent>,
  reader: WatchReader,
): AsyncGenerator<readonly (WatchEvent | CollectionEvent)[], void, undefined> {
  return streamBatches(context, watch, watch.batches(), (events) => events, reader);
}

export function streamChanges(
  context: DataContext,
  changes: SpaceChanges,
  reader: WatchReader,
): AsyncGenerator<ChangesBatch, void, undefined> {
  return streamBatches(context, changes, changes, ({ puts }) => puts, reader);
}

/**
 * The batches of a watch, until the bearer token is invalid or the manager stops. Each batch reserves
 * memory until the next is requested, which bounds the memory of slow readers. Throws ApiError and MemDbError.
 */
async function* streamBatches<Batch>(
  context: DataContext,
  watch: { return(): Promise<unknown> },
  batches: AsyncIterable<Batch>,
  eventsOf: (batch: Batch) => readonly Payload[],
  { exchange, token }: WatchReader,
): AsyncGenerator<Batch, void, undefined> {
  const { budget, turns, watchChecks } = context;
  let ending: ApiError | undefined;
  const check = (): void => {
    ending ??= terminationErrorOf(context, token);
    if (ending !== undefined) void watch.return();
  };
  let release = (): void => {};
  const holder = (): Exchange => ({
    once: (_event, callback) => {
      release = callback;
    },
    destroy: () => exchange?.destroy(),
  });
  const leave = (): void => {
    release();
    watchChecks.delete(check);
    void watch.return();
  };
  exchange?.once('close', leave);
  watchChecks.add(check);
  check();
  try {
    for await (const batch of batches) {
      const events = eventsOf(batch);
      check();
      if (ending !== undefined) break;
      const bytes = events.reduce(
        (sum, { keyBytes, bytes }) => sum + (keyBytes?.length ?? 0) + (bytes?.length ?? 0),
        0,
      );
      budget.reserveIfLarge(holder(), events.length * EVENT_BYTES + PAYLOAD_COPIES_IN_MEMORY * bytes);
      if (events.length > EVENTS_WITHOUT_YIELD_MAX) await turns.next();
      yield batch;
      release();
    }
  } finally {
    leave();
  }
  if (ending !== undefined) throw ending;
}

/** The error that must end a watch; undefined while it may continue. */
function terminationErrorOf({ stopping, sessions }: DataContext, token: string | undefined): ApiError | undefined {
  if (stopping.aborted) return watchShutdownError();
  if (sessions.current(token) !== undefined) return undefined;
  return new ApiError(401, 'not-authenticated', 'The bearer token has expired or was revoked; go on with a new one.');
}

export function watchShutdownError(): ApiError {
  return new ApiError(503, 'shutting-down', 'This manager is stopping; go on from the last token.');
}
