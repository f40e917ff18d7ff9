import type { Timers } from '../../../src/ports/timers.js';
import type { Store } from '../../../src/storage/store.js';

/**
 * A simulated partition has a few keys and is erased in no time; a real one has a million. This delays the timer by which the store
 * begins to erase, so that epochs come while a partition is dropped in the log and still stands in the index.
 */
export function slowDrops(store: Store, timers: Timers, dropMs: () => number): void {
  const drop = store.drop.bind(store);
  store.drop = (partition, done) => {
    const { start } = timers;
    timers.start = (delayMs, callback) => start.call(timers, delayMs + dropMs(), callback);
    try {
      drop(partition, done);
    } finally {
      timers.start = start;
    }
  };
}
