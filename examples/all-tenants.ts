/**
 * Follows all spaces under a prefix into SQLite, for reports across tenants. It may be killed at any time, and goes on where it was.
 * The copy of each space is always a state that the space had.
 *
 *     node --env-file=shop.env examples/all-tenants.ts tenants.db tenant:
 *     sqlite3 tenants.db 'SELECT space, count(*) FROM keys GROUP BY space'
 */
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as delay } from 'node:timers/promises';
import { type ChangesBatch, connect, MemDbError } from '@memdb/client';

/** So many spaces are read at once, and share a transaction of SQLite. */
const SPACES_AT_ONCE = 32;

const [file, prefix] = process.argv.slice(2);
if (file === undefined || prefix === undefined || process.env.MEMDB_URL === undefined) {
  console.error('usage: MEMDB_URL=… node all-tenants.ts FILE PREFIX');
  process.exit(2);
}

// SQLite orders text by its bytes, as MemDB does. A collection has the value NULL.
const sqlite = new DatabaseSync(file, { timeout: 10_000 });
sqlite.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS keys (space TEXT, key TEXT, value TEXT, PRIMARY KEY (space, key)) WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS spaces (space TEXT PRIMARY KEY, token TEXT);
  CREATE TABLE IF NOT EXISTS watches (prefix TEXT PRIMARY KEY, token TEXT);
`);
const sql = sqlite.createTagStore();
const db = await connect(process.env.MEMDB_URL);

/** All batches up to a whole one, so that they can be stored in one transaction. Undefined if the name is no space's. */
async function changesOf(space: string): Promise<ChangesBatch[] | undefined> {
  const since = sql.get`SELECT token FROM spaces WHERE space = ${space}`?.token as string | undefined;
  for (;;) {
    try {
      return await Array.fromAsync(db.space(space).changes({ since }));
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'wrong-type') return undefined;
      if (!(error instanceof MemDbError && error.retryable)) throw error;
      console.error(error.message);
      await delay(1000);
    }
  }
}

function store(space: string, batches: readonly ChangesBatch[] | undefined): void {
  if (batches === undefined) sql.run`DELETE FROM keys WHERE space = ${space}`;
  for (const { cleared, puts, token } of batches ?? []) {
    // No key is empty, and SQLite puts bytes above all text.
    for (const { after = '', before = new Uint8Array(1) } of cleared)
      sql.run`DELETE FROM keys WHERE space = ${space} AND key > ${after} AND key < ${before}`;
    for (const { key, value = null } of puts) sql.run`REPLACE INTO keys VALUES (${space}, ${key}, ${value})`;
    sql.run`REPLACE INTO spaces VALUES (${space}, ${token})`;
  }
  sql.run`DELETE FROM spaces WHERE space = ${space} AND NOT EXISTS (SELECT 1 FROM keys WHERE space = ${space})`;
}

async function catchUp(spaces: readonly string[]): Promise<void> {
  for (let at = 0; at < spaces.length; at += SPACES_AT_ONCE) {
    const part = spaces.slice(at, at + SPACES_AT_ONCE);
    const changes = await Promise.all(part.map(changesOf));
    sqlite.exec('BEGIN');
    for (const [index, space] of part.entries()) store(space, changes[index]);
    sqlite.exec('COMMIT');
  }
}

const from = sql.get`SELECT token FROM watches WHERE prefix = ${prefix}`?.token as string | undefined;
// A watch of the main store names each space that has changed.
const watch = db.watch({ prefix, from });
/** The stored spaces that the listing after a gap has not named yet. Those that it never names were dropped. */
let unlisted = new Set<string>();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void watch.return());
for await (const events of watch.batches()) {
  const changed = new Set<string>();
  for (const { kind, key } of events) {
    if (kind === 'gap') unlisted = new Set(sql.all`SELECT space FROM spaces`.map(({ space }) => space as string));
    for (const space of key === undefined ? (kind === 'synced' ? unlisted : []) : [key]) {
      unlisted.delete(space);
      changed.add(space);
    }
  }
  await catchUp([...changed]);
  sql.run`REPLACE INTO watches VALUES (${prefix}, ${watch.token})`;
}
await db.close();
sqlite.close();
