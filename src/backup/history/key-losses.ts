import { type DatabaseOwners, databaseFlags, describeDatabase } from '../../model/database-names.js';
import { shellWord } from '../../terminal/text-table.js';
import type { RestorePoint } from './restore-point.js';

/** A restore point that is the last with most of the keys of a database. */
export interface KeyLoss {
  readonly point: number;
  readonly database: number;
  readonly keys: number;
  /** What the newest restore point has. */
  readonly keysLeft: number;
  /** Those of that restore point. */
  readonly applications: DatabaseOwners;
}

type CountedPoint = Pick<RestorePoint, 'id' | 'keys' | 'unfinished' | 'applications'>;

/**
 * For each database, the last restore point with over twice the keys of the newest, the last with over twice of that, and so
 * on. So a gradual loss counts too, and a small loss hides no earlier large one. `points` has the oldest first.
 */
export function keyLosses(points: readonly CountedPoint[]): KeyLoss[] {
  const losses: KeyLoss[] = [];
  for (const database of new Set(points.flatMap(({ keys = {} }) => Object.keys(keys).map(Number)))) {
    const counts = points.flatMap(({ id, keys, unfinished, applications }) =>
      keys === undefined || unfinished?.includes(database)
        ? []
        : { point: id, keys: keys[database] ?? 0, applications },
    );
    const keysLeft = counts.at(-1)?.keys ?? 0;
    let laterKeys = keysLeft;
    for (const { point, keys, applications } of counts.reverse()) {
      if (keys <= 2 * laterKeys) continue;
      losses.push({ point, database, keys, keysLeft, applications });
      laterKeys = keys;
    }
  }
  return losses;
}

/** The restore point whose backup has warned of a loss, as far as `newest` knows. */
export function warnerOf({ point, database }: KeyLoss, newest: RestorePoint | undefined): number | undefined {
  return newest?.losses?.find((one) => one.point === point && one.database === database)?.warnedBy;
}

/** The first warning of a loss, by the backup of restore point `id`. */
export function lossText(
  { point, database, keys, keysLeft, applications }: KeyLoss,
  id: number,
  target: string,
): string {
  const rescue = `memdb restore ${databaseFlags(applications, database)} --from ${shellWord(target)} --at ${point}`;
  const which = point === id - 1 ? 'the one before' : 'an earlier one';
  return `in ${describeDatabase(applications, database)} this backup has ${keysLeft} keys, and ${which} had ${keys}. That one is kept as restore point ${point}, until a later --keep removes it: ${rescue}`;
}
