import type { ComponentChildren } from 'preact';

export interface Column<Row> {
  readonly label: string;
  /** `wide` holds stored text, and takes a whole line on a phone. `row-actions` has no visible heading. */
  readonly kind?: 'number' | 'wide' | 'row-actions';
  readonly cell: (row: Row) => ComponentChildren;
}

export interface DataTableProps<Row> {
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  readonly idOf: (row: Row) => string;
}

/** A table that becomes a list on a phone, where each value has its own label. */
export function DataTable<Row>({ columns, rows, idOf }: DataTableProps<Row>) {
  if (rows.length === 0) return null;
  return (
    <div class="scrolls">
      <table class="data">
        <thead>
          <tr>
            {columns.map(({ label, kind }) => (
              <th key={label} scope="col" class={kind}>
                <span class={kind === 'row-actions' ? 'hidden' : undefined}>{label}</span>
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={idOf(row)}>
              {columns.map(({ label, kind, cell }) => (
                <td key={label} class={kind} data-label={label}>
                  {cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** A bar for a share from 0 to 1. The figure stands beside it. */
export function Bar({ share, tone = '' }: { readonly share: number; readonly tone?: string | undefined }) {
  return (
    <span class={`bar ${tone}`} aria-hidden="true">
      <span style={{ width: `${100 * share}%` }} />
    </span>
  );
}
