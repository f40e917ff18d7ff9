import { databaseFlags, databaseName, describeDatabase, ownedAs } from '../../model/database-names.js';
import { shellWord } from '../../terminal/text-table.js';
import type { LossWarning, RestorePoint } from './restore-point.js';

type CountedPoint = Pick<RestorePoint, 'id' | 'keys' | 'mainStores' | 'unfinished' | 'applications'>;

/** The keys that a restore point has in one database or main store. */
interface KeyCount extends Omit<LossWarning, 'warnedBy'> {
  readonly keys: number;
}

/** A restore point that is the last with most of the keys of a database or main store. */
export interface KeyLoss extends KeyCount {
  /** What the newest restore point has. */
  readonly keysLeft: number;
  /** Words for that database or main store, and the options of `memdb restore` that bring it back. */
  readonly place: string;
  readonly flags: string;
}

/** The counts of a restore point by the name of what they count. An application's databases keep their names if their numbers change. */
type Counts = ReadonlyMap<string, KeyCount>;

/** `points` has the oldest first. */
export function keyLosses(points: readonly CountedPoint[]): KeyLoss[] {
  const ofMainStores = lossesAmong(
    points,
    ({ id: point, mainStores }) =>
      mainStores && new Map(mainStores.map((store) => [store.application, { point, database: 0, ...store }])),
  );
  const ofDatabases = lossesAmong(
    points,
    ({ id: point, keys, applications }) =>
      keys &&
      new Map(
        Object.entries(keys).map(([number, keys]) => [
          databaseName(applications, Number(number)),
          { point, database: Number(number), keys },
        ]),
      ),
    ({ unfinished = [], applications }, name) => unfinished.some((one) => databaseName(applications, one) === name),
  );
  // Database 0 as a whole shows the loss of most spaces, however small, and is all that older restore points have counted.
  const isNews = ({ point, database }: KeyLoss): boolean =>
    database !== 0 || !ofMainStores.some((loss) => loss.point === point);
  return [...ofMainStores, ...ofDatabases.filter(isNews)];
}

/**
 * For each name, the last restore point with over twice the keys of the newest, the last with over twice of that, and so
 * on. So a gradual loss counts too, and a small loss hides no earlier large one.
 */
function lossesAmong(
  points: readonly CountedPoint[],
  countsOf: (point: CountedPoint) => Counts | undefined,
  isUnknown: (point: CountedPoint, name: string) => boolean = () => false,
): KeyLoss[] {
  const counted = points.toReversed().flatMap((point) => {
    const counts = countsOf(point);
    return counts === undefined ? [] : { point, counts };
  });
  const losses: KeyLoss[] = [];
  for (const name of new Set(counted.flatMap(({ counts }) => [...counts.keys()]))) {
    const known = counted.filter(({ point }) => !isUnknown(point, name));
    const keysLeft = known.at(0)?.counts.get(name)?.keys ?? 0;
    let laterKeys = keysLeft;
    for (const { point, counts } of known) {
      const count = counts.get(name);
      if (count === undefined || count.keys <= 2 * laterKeys) continue;
      losses.push({ ...count, keysLeft, place: placeOf(count, point), flags: flagsOf(count, point, known[0].point) });
      laterKeys = count.keys;
    }
  }
  return losses;
}

function placeOf({ database, application }: KeyCount, { applications }: CountedPoint): string {
  if (database !== 0) return describeDatabase(applications, database);
  if (application === undefined) return 'database 0 (counting a space as one key)';
  if (application !== '') return `${application}'s main store`;
  return applications === undefined ? 'database 0' : 'database 0 (without the applications)';
}

function flagsOf({ database, application }: KeyCount, { applications }: CountedPoint, newest: CountedPoint): string {
  const owner = application || ownedAs(applications, database)?.application;
  // An application that has been removed can only be restored whole.
  if (owner !== undefined && !newest.applications?.some(({ name }) => name === owner)) return `--app ${owner}`;
  return application ? `--app ${application} --store main` : databaseFlags(applications, database);
}

/** The restore point whose backup has warned of a loss, as far as `newest` knows. */
export function warnerOf(
  { point, database, application }: KeyLoss,
  newest: RestorePoint | undefined,
): number | undefined {
  return newest?.losses?.find(
    (one) => one.point === point && one.database === database && one.application === application,
  )?.warnedBy;
}

/** The first warning of a loss, by the backup of restore point `id`. */
export function lossText({ point, keys, keysLeft, place, flags }: KeyLoss, id: number, target: string): string {
  const rescue = `memdb restore ${flags} --from ${shellWord(target)} --at ${point}`;
  const which = point === id - 1 ? 'the one before' : 'an earlier one';
  return `in ${place} this backup has ${keysLeft} keys, and ${which} had ${keys}. That one is kept as restore point ${point}, until a later --keep removes it: ${rescue}`;
}
