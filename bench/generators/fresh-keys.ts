import { writeKey } from './key-space.js';
import type { Wire } from './load-connection.js';
import type { RequestPool } from './request-pool.js';

/** The same wire, but each request gets a key that none had before, however often its pool is sent. */
export function withFreshKeys(wire: Wire): Wire {
  let next = 0;
  return {
    ...wire,
    patch: (bytes, count, connection) => {
      wire.patch?.(bytes, count, connection);
      const { requestBytes, keyOffset } = connection.pool as RequestPool;
      for (let request = 0; request < count; request++) writeKey(bytes, request * requestBytes + keyOffset, next++);
    },
  };
}
