import { tolerance } from './unplaced-shares.js';

/** The item with the highest first score. Later scores break ties, and then the earliest item wins. */
export function best<Item>(items: readonly Item[], ...scores: readonly ((item: Item) => number)[]): Item {
  let tied = items;
  for (const score of scores) {
    if (tied.length === 1) break;
    const values = tied.map(score);
    const highest = values.reduce((one, other) => Math.max(one, other));
    tied = tied.filter((_, at) => values[at] >= highest - tolerance);
  }
  return tied[0];
}
