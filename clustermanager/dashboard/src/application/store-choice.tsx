import { useContext } from 'preact/hooks';
import { KnownApplications } from '../components/database-label.js';
import { Segments } from '../components/segments.js';
import type { Databases } from '../documents.js';
import { showNumberOf } from '../format.js';
import { showName } from '../key-names.js';
import { addressOf, type DataRoute, goTo, outOfSpace } from '../route.js';
import { IconButton, TypeBadge } from './parts.js';
import type { Store } from './store.js';

const CLUSTER_DATABASES = 256;

interface StoreChoiceProps {
  readonly route: DataRoute;
  readonly store: Store;
  readonly databases: Databases['databases'];
}

/** Says which store is shown, and leads to the others. */
export function StoreChoice({ route, store, databases }: StoreChoiceProps) {
  const applications = useContext(KnownApplications);
  const { application, database, space } = store;
  if (space !== undefined)
    return (
      <>
        <IconButton icon="back" label="Leave the space" onClick={() => goTo(outOfSpace(route))} />
        <TypeBadge type="space" />
        <a class="space-name link" href={addressOf({ ...route, key: undefined })}>
          <code>{showName(space)}</code>
        </a>
      </>
    );
  const choose = (chosen: number | undefined): void => goTo({ ...route, database: chosen, key: undefined });
  const keysOf = (number: number): number =>
    databases.find((one) => (application === undefined ? one.database : one.storeDatabase) === number)?.keys ?? 0;
  const numbers = Array.from({ length: application?.databases ?? CLUSTER_DATABASES }, (_, at) => at);
  const option = (number: number) => (
    <option key={number} value={number}>{`Database ${number} (${showNumberOf(keysOf(number), 'key')})`}</option>
  );
  if (application === undefined) {
    const isOwned = (number: number): boolean =>
      applications.some(({ firstDatabase: first, databases: count }) => number >= first && number < first + count);
    const others = numbers.filter((number) => number !== 0 && (number === database || !isOwned(number)));
    const onChoice = (value: string): void =>
      value.startsWith('/') ? goTo({ view: 'application', name: value.slice(1) }) : choose(Number(value) || undefined);
    return (
      <select
        class="store-choice"
        aria-label="Store"
        value={database ?? 0}
        onChange={(event) => onChoice(event.currentTarget.value)}
      >
        <option value={0}>Main store</option>
        {others.filter(keysOf).map(option)}
        {applications.map(({ name }) => (
          <option key={name} value={`/${name}`}>{`Application ${name}`}</option>
        ))}
        <optgroup label="Empty databases">{others.filter((number) => keysOf(number) === 0).map(option)}</optgroup>
      </select>
    );
  }
  return (
    <>
      <Segments
        label="Store"
        choices={['Main store', 'Redis store']}
        chosen={database === undefined ? 'Main store' : 'Redis store'}
        onChoose={(chosen) => choose(chosen === 'Main store' ? undefined : (database ?? numbers.find(keysOf) ?? 0))}
      />
      {database === undefined ? null : (
        <select
          class="database-choice"
          aria-label="Database"
          value={database}
          onChange={(event) => choose(Number(event.currentTarget.value))}
        >
          {numbers.map(option)}
        </select>
      )}
    </>
  );
}
