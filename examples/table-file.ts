import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import type { Client } from '@memdb/client';

/** What the file holds. Rows and token are saved together, so the token never says more than the rows do. */
export interface Table {
  readonly token: string;
  /** A row whose `expiresAt` has passed is over, whether the watch has said so or not. */
  readonly rows: Readonly<Record<string, Row>>;
}

interface Row {
  readonly value: string;
  readonly expiresAt?: string | undefined;
}

export interface TableOptions {
  readonly prefix: string;
  readonly signal: AbortSignal;
  readonly onSaved?: (table: Table) => void;
}

/**
 * Keeps the keys with a prefix in a JSON file, until `signal` fires or the client is closed. Whenever the program ends, the next one
 * goes on where the file stands. With SQLite, each turn of the loop is one transaction.
 */
export async function keepTable(db: Client, file: string, { prefix, signal, onSaved }: TableOptions): Promise<void> {
  const saved = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as Table) : undefined;
  const rows = new Map(Object.entries(saved?.rows ?? {}));
  const watch = db.watch({ prefix, from: saved?.token });
  if (signal.aborted) return;
  signal.addEventListener('abort', () => void watch.return());
  let isListing = false;
  for await (const events of watch.batches()) {
    for (const { kind, key, value, expiresAt } of events) {
      if (kind === 'put') rows.set(key, { value, expiresAt: expiresAt?.toISOString() });
      if (kind === 'delete' || kind === 'collection') rows.delete(key);
      // Every key that exists is told again. The file keeps the old rows until all have come.
      if (kind === 'gap') rows.clear();
      if (kind === 'gap' || kind === 'synced') isListing = kind === 'gap';
    }
    if (isListing) continue;
    const table = { token: watch.token, rows: Object.fromEntries(rows) };
    writeFileSync(`${file}.new`, JSON.stringify(table), { flush: true });
    renameSync(`${file}.new`, file);
    onSaved?.(table);
  }
}
