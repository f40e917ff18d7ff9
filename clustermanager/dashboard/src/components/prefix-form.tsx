import { useContext, useLayoutEffect, useState } from 'preact/hooks';
import { byteTextOf, readableBytes } from '../byte-text.js';
import type { KeyFilter } from '../route.js';
import { KnownApplications, useOwner } from './database-label.js';

export interface PrefixFormProps {
  readonly filter: KeyFilter;
  readonly onSubmit: (filter: KeyFilter) => void;
}

/** Asks for a prefix and a Redis database. */
export function PrefixForm({ filter, onSubmit }: PrefixFormProps) {
  const [prefix, setPrefix] = useState(filter.prefix);
  const [database, setDatabase] = useState(`${filter.database ?? ''}`);
  useLayoutEffect(() => {
    setPrefix(filter.prefix);
    setDatabase(`${filter.database ?? ''}`);
  }, [filter.prefix, filter.database]);
  const submit = (event: Event): void => {
    event.preventDefault();
    onSubmit({ prefix, database: database === '' ? undefined : Number(database) });
  };
  return (
    <form class="key-form" onSubmit={submit}>
      <input
        aria-label="Prefix"
        placeholder="Prefix, such as user:"
        autocapitalize="none"
        spellcheck={false}
        value={readableBytes(prefix)}
        onInput={(event) => setPrefix(byteTextOf(event.currentTarget.value))}
      />
      <DatabaseField value={database} onInput={setDatabase} />
      <button type="submit" class="primary">
        Show
      </button>
    </form>
  );
}

interface DatabaseFieldProps {
  readonly value: string;
  readonly onInput: (value: string) => void;
}

function DatabaseField({ value, onInput }: DatabaseFieldProps) {
  const applications = useContext(KnownApplications);
  const { firstDatabase: first = 0, databases = 256 } = useOwner(Number(value)) ?? {};
  return (
    <label class="database-field">
      db
      {applications.length === 0 ? null : (
        <select aria-label="Application" value={first} onChange={(event) => onInput(event.currentTarget.value)}>
          <option value={0}>cluster</option>
          {applications.map(({ name, firstDatabase }) => (
            <option key={name} value={firstDatabase}>
              {name}'s Redis store
            </option>
          ))}
        </select>
      )}
      <input
        aria-label="Database"
        type="number"
        min={0}
        max={databases - 1}
        placeholder="all"
        value={value && Number(value) - first}
        onInput={({ currentTarget: { value: typed } }) =>
          onInput(first === 0 ? typed : `${first + Math.min(Math.abs(Number(typed)), databases - 1)}`)
        }
      />
    </label>
  );
}
