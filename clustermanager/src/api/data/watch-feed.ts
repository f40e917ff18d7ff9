import type { KeyWatch, WatchEvent } from '@memdb/client';
import type { Exchange } from '../environment.js';
import { ApiError } from '../problem.js';
import type { DataContext } from './data-context.js';

/** Memory overhead of an event. Its key and value exist three times: as bytes, as text, and in the output. */
const EVENT_BYTES = 500;
const COPIES = 3;
/** A longer batch waits for a separate turn of the event loop, so that many watches cannot starve other requests. */
const EVENTS_AT_ONCE = 100;

/** The HTTP or gRPC client that reads a watch. */
export interface Follower {
  readonly exchange: Exchange | undefined;
  /** When its bearer token expires, in Unix milliseconds; undefined for never. */
  readonly expiresAtMs: number | undefined;
}

/**
 * The events of a watch, in batches, until the bearer token expires. Each batch holds `Room` until the next is asked
 * for, which bounds the memory of slow followers. Throws ApiError and MemDbError.
 */
export async function* feedOf(
  { room, world, turns }: DataContext,
  watch: KeyWatch,
  { exchange, expiresAtMs = Number.POSITIVE_INFINITY }: Follower,
): AsyncGenerator<readonly WatchEvent[], void, undefined> {
  let release = (): void => {};
  const holder = (): Exchange => ({
    once: (_event, callback) => {
      release = callback;
    },
    destroy: () => exchange?.destroy(),
  });
  exchange?.once('close', () => {
    release();
    void watch.return();
  });
  try {
    for await (const events of watch.batches()) {
      if (world.wallMs() >= expiresAtMs) {
        throw new ApiError(401, 'not-authenticated', 'The bearer token has expired; go on with a new one.');
      }
      const bytes = events.reduce(
        (sum, { keyBytes, bytes }) => sum + (keyBytes?.length ?? 0) + (bytes?.length ?? 0),
        0,
      );
      room.take(holder(), events.length * EVENT_BYTES + COPIES * bytes);
      if (events.length > EVENTS_AT_ONCE) await turns.next();
      yield events;
      release();
    }
  } finally {
    release();
  }
}
