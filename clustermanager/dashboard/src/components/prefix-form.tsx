import { useEffect, useState } from 'preact/hooks';
import type { KeyFilter } from '../route.js';

export interface PrefixFormProps {
  readonly filter: KeyFilter;
  /** What an empty database field means. */
  readonly noDatabase: string;
  readonly onSubmit: (filter: KeyFilter) => void;
}

/** Asks for a prefix and a Redis database. */
export function PrefixForm({ filter, noDatabase, onSubmit }: PrefixFormProps) {
  const [prefix, setPrefix] = useState(filter.prefix);
  const [database, setDatabase] = useState(`${filter.database ?? ''}`);
  useEffect(() => {
    setPrefix(filter.prefix);
    setDatabase(`${filter.database ?? ''}`);
  }, [filter.prefix, filter.database]);
  const submit = (event: Event): void => {
    event.preventDefault();
    const isBase64url = filter.isBase64url && prefix === filter.prefix;
    onSubmit({ prefix, isBase64url, database: database === '' ? undefined : Number(database) });
  };
  return (
    <form class="key-form" onSubmit={submit}>
      <input
        aria-label="Prefix"
        placeholder="Prefix, such as user:"
        autocapitalize="none"
        spellcheck={false}
        value={prefix}
        onInput={(event) => setPrefix(event.currentTarget.value)}
      />
      <DatabaseField value={database} placeholder={noDatabase} onInput={setDatabase} />
      <button type="submit" class="primary">
        Show
      </button>
    </form>
  );
}

export interface DatabaseFieldProps {
  readonly value: string;
  readonly placeholder: string;
  readonly onInput: (value: string) => void;
}

export function DatabaseField({ value, placeholder, onInput }: DatabaseFieldProps) {
  return (
    <label class="database-field">
      db
      <input
        aria-label="Database"
        type="number"
        min={0}
        max={255}
        placeholder={placeholder}
        value={value}
        onInput={(event) => onInput(event.currentTarget.value)}
      />
    </label>
  );
}
