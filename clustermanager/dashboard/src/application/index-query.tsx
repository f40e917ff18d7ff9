import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf } from '../api.js';
import { byteTextOfKey } from '../byte-text.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Problem } from '../components/problem.js';
import { TextInput } from '../components/text-input.js';
import type { IndexList, IndexRows } from '../documents.js';
import { showNumberOf, showText } from '../format.js';
import { showName } from '../key-names.js';
import { addressOf, type DataRoute } from '../route.js';

export type Index = IndexList['indexes'][number];

/** Its values are JSON. */
interface Query {
  readonly values: readonly string[];
  readonly start: string | undefined;
  readonly end: string | undefined;
  readonly reverse: boolean;
}

const ROW_CHARACTERS_SHOWN = 240;

interface IndexQueryProps {
  readonly route: DataRoute;
  readonly path: string;
  readonly index: Index;
}

/** Finds rows by the values of an index's first fields, and by bounds of the next. */
export function IndexQuery({ route, path, index: { prefix, fields, unique } }: IndexQueryProps) {
  const [typed, setTyped] = useState<readonly string[]>(fields.map(() => ''));
  const [bounds, setBounds] = useState({ start: '', end: '' });
  const [reverse, setReverse] = useState(false);
  const [found, setFound] = useState<IndexRows & { readonly query: Query }>();
  const [problem, setProblem] = useState('');
  const latest = useRef(0);
  const given = typed.map(jsonOf);
  const values = given.slice(0, [...given, undefined].indexOf(undefined)) as string[];
  const bounded = fields[values.length];
  const [start, end] = [bounds.start, bounds.end].map((text) => (bounded === undefined ? undefined : jsonOf(text)));
  const ask = async (query: Query, before?: IndexRows): Promise<void> => {
    const own = ++latest.current;
    try {
      const body = { index: { prefix, fields, unique }, ...query, cursor: before?.cursor ?? undefined };
      const page = await call<IndexRows>('POST', path, body);
      if (own !== latest.current) return;
      setFound({ ...page, rows: [...(before?.rows ?? []), ...page.rows], query });
      setProblem('');
    } catch (error) {
      if (own === latest.current) setProblem(messageOf(error));
    }
  };
  useEffect(() => void ask({ values, start, end, reverse }), []);
  const submit = (event: Event): void => {
    event.preventDefault();
    void ask({ values, start, end, reverse });
  };
  const columns: readonly Column<IndexRows['rows'][number]>[] = [
    {
      label: 'Row',
      cell: (row) => (
        <a href={addressOf({ ...route, key: byteTextOfKey(row) })}>
          <code>{showName(byteTextOfKey(row))}</code>
        </a>
      ),
    },
    {
      label: 'Value',
      kind: 'wide',
      cell: ({ value = '' }) => (
        <code>
          {showText(value.slice(0, ROW_CHARACTERS_SHOWN))}
          {value.length > ROW_CHARACTERS_SHOWN ? '…' : ''}
        </code>
      ),
    },
  ];
  return (
    <section class="stack index-query" aria-label="Query">
      <form class="query-form" onSubmit={submit}>
        {fields.slice(0, values.length + 1).map((field, at) => (
          <TextInput
            key={field}
            label={`${showText(field)} is`}
            placeholder="anything"
            value={typed[at] ?? ''}
            onInput={(text) => setTyped(typed.with(at, text))}
          />
        ))}
        {bounded === undefined ? null : (
          <>
            <TextInput
              label={`${showText(bounded)} from`}
              value={bounds.start}
              onInput={(text) => setBounds({ ...bounds, start: text })}
            />
            <TextInput
              label={`${showText(bounded)} before`}
              value={bounds.end}
              onInput={(text) => setBounds({ ...bounds, end: text })}
            />
          </>
        )}
        <div class="actions">
          <label class="check">
            <input type="checkbox" checked={reverse} onChange={(event) => setReverse(event.currentTarget.checked)} />
            Highest first
          </label>
          <button type="submit" class="primary">
            Find
          </button>
        </div>
      </form>
      <p class="hint">
        A number, <code>true</code>, <code>false</code> and <code>null</code> are taken as such, unless they are in
        double quotes.
      </p>
      <Problem text={problem} />
      {found && (
        <>
          <p role="status">{showText(summaryOf(fields, found.query, found.count))}</p>
          <DataTable columns={columns} rows={found.rows} idOf={byteTextOfKey} />
          {found.cursor === null ? null : (
            <button type="button" onClick={() => ask(found.query, found)}>
              Show more rows
            </button>
          )}
        </>
      )}
    </section>
  );
}

/** Undefined for an empty field. What is no JSON scalar is text. */
function jsonOf(typed: string): string | undefined {
  const text = typed.trim();
  try {
    JSON.parse(text);
    return /^[{[]/.test(text) ? JSON.stringify(text) : text;
  } catch {
    return text === '' ? undefined : JSON.stringify(text);
  }
}

/** It shows how each value was taken. */
function summaryOf(fields: readonly string[], { values, start, end }: Query, count: number): string {
  const terms = [
    ...values.map((value, at) => `${fields[at]} = ${value}`),
    ...(start === undefined ? [] : [`${fields[values.length]} ≥ ${start}`]),
    ...(end === undefined ? [] : [`${fields[values.length]} < ${end}`]),
  ];
  return `${showNumberOf(count, 'row')}${terms.length === 0 ? '' : ` with ${terms.join(', ')}`}`;
}
