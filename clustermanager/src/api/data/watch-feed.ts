import type { KeyWatch, WatchEvent } from '@memdb/client';
import type { Exchange } from '../environment.js';
import { ApiError } from '../problem.js';
import type { DataContext } from './data-context.js';

/** What an event takes beside its key and its value, each of which is there as bytes, as text, and on its way out. */
const EVENT_BYTES = 500;
const COPIES = 3;
/** A reply with more events waits for its turn, so that requests of others are served between those of many watches. */
const EVENTS_AT_ONCE = 100;

/** The client of the manager that a watch is for. */
export interface Follower {
  readonly exchange: Exchange | undefined;
  /** When its bearer token ends, Unix milliseconds; undefined: never. */
  readonly expiresAtMs: number | undefined;
}

/**
 * The events of a watch, reply by reply, for as long as the bearer token lasts. Each reply has room among the long values until the
 * next one is asked for, so slow followers together hold no more than that. Throws ApiError and MemDbError.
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
