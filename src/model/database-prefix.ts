/** Redis clients have this many databases. Number 0 has the keys that all other clients use. */
export const DATABASES = 16;

/**
 * The keys of databases 1 to 15 begin with these three bytes and their number. No UTF-8 text begins with them, and
 * hardly any other key.
 */
const [FIRST, SECOND, THIRD] = [0xff, 0x64, 0x62];
export const DATABASE_PREFIX_BYTES = 4;

export function databaseKeyPrefix(database: number): Uint8Array {
  return database === 0 ? new Uint8Array(0) : Uint8Array.of(FIRST, SECOND, THIRD, database);
}

/** The database of the key of `length` bytes at `start`. Hot path. */
export function databaseAt(view: DataView, start: number, length: number): number {
  if (length < DATABASE_PREFIX_BYTES || view.getUint8(start) !== FIRST) return 0;
  const database = view.getUint8(start + 3);
  return view.getUint8(start + 1) === SECOND && view.getUint8(start + 2) === THIRD && database < DATABASES
    ? database
    : 0;
}
