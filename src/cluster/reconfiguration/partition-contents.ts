import { databaseName } from '../../model/database-names.js';
import { DATABASES, PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import { LIBRARIES_KEY } from '../../model/libraries-key.js';
import { type Layout, partitionOfDatabase, partitionOfKey } from '../epochs/application-weights.js';

/** The atomic databases that lie in these partitions, whether or not they have keys. */
export function databasesIn(layout: Layout, partitions: readonly number[]): number[] {
  const all = Array.from({ length: DATABASES - PARTITIONED_DATABASES }, (_, at) => PARTITIONED_DATABASES + at);
  return all.filter((database) => partitions.includes(partitionOfDatabase(layout, database)));
}

/** Such as `shop/0` for the database of an application, and otherwise its number. */
export function nameOfDatabase({ applications }: Layout, database: number): string {
  return databaseName(applications?.all, database);
}

/** Says what some partitions hold, in the units of an operator. Nobody can tell which of their databases have keys. */
export function contentsText(layout: Layout, partitions: readonly number[]): string {
  const applications = layout.applications?.all.map(({ name }) => name) ?? [];
  const names = databasesIn(layout, partitions).map((database) => nameOfDatabase(layout, database));
  const [owned, others] = [true, false].map((isOwned) => names.filter((name) => name.includes('/') === isOwned));
  const percent = Math.ceil((100 * partitions.length) / layout.partitions);
  const holdings = [
    `about ${percent} % of the keys and counters of databases 0 to 15${applications.length === 0 ? '' : `, also of the main store of ${applications.join(', ')}`}`,
    ...(owned.length === 0 ? [] : [`the whole of ${owned.join(', ')}`]),
    ...(others.length === 0
      ? []
      : [`the whole of each atomic database among ${rangesText(others.map(Number))} that has keys`]),
    ...(partitions.includes(partitionOfKey(layout, Buffer.from(LIBRARIES_KEY, 'latin1')))
      ? ['the libraries of functions']
      : []),
  ];
  return `They hold ${holdings.join('; ')}`;
}

/** Such as `16-18, 20`. */
function rangesText(numbers: readonly number[]): string {
  const firsts = numbers.filter((number, at) => numbers[at - 1] !== number - 1);
  const lasts = numbers.filter((number, at) => numbers[at + 1] !== number + 1);
  return firsts.map((first, at) => (first === lasts[at] ? `${first}` : `${first}-${lasts[at]}`)).join(', ');
}
