import type { Timers } from '../../../../src/ports/timers.js';
import type { Store } from '../../../../src/storage/store.js';

/**
 * A simulated partition has a few keys and is erased at once; a real one has a million. This delays the timer with
 * which the store begins to erase, so that epochs arrive while a partition is dropped in the log but still in the
 * index.
 */
export function slowDrops(store: Store, timers: Timers, dropMs: () => number): void {
  const drop = store.dropPartition.bind(store);
  store.dropPartition = (partition, done) => {
    const { start } = timers;
    timers.start = (delayMs, callback) => start.call(timers, delayMs + dropMs(), callback);
    try {
      drop(partition, done);
    } finally {
      timers.start = start;
    }
  };
}
