/** Spaces: keys of database 0 whose value is an ordered tree of keys (PROTOCOL.md, "Spaces"). */

/** A space refuses a write that would leave it with more bytes, as `SpaceCommand.size` counts them. */
export const SPACE_BYTES_MAX: number = 1024 ** 3;

export const INDEX_LIMITS = {
  /** Of one space. */
  indexes: 32,
  fields: 8,
  /** The prefix and the fields of an index, as JSON. */
  definitionBytes: 512,
} as const;

/** A node ends a pin that has not been used for the first time, and every pin after the second. */
export const PIN_MS = { idle: 30_000, most: 300_000 } as const;

/** The commands on a space as a whole. `absent` is a guard, like `memdb.unchanged`. */
export const SpaceCommand = {
  size: 'memdb.size',
  expire: 'memdb.expire',
  drop: 'memdb.drop',
  absent: 'memdb.absent',
  changes: 'memdb.changes',
  preview: 'memdb.preview',
  guard: 'memdb.guard',
  hold: 'memdb.hold',
  pin: 'memdb.pin',
  at: 'memdb.at',
  define: 'memdb.define',
  build: 'memdb.build',
  prune: 'memdb.prune',
  indexes: 'memdb.indexes',
  duplicates: 'memdb.duplicates',
  lookup: 'memdb.lookup',
  count: 'memdb.count',
} as const;

/** Applies a `KeyChange` to a key of a space or of an atomic database. */
export const CHANGE_COMMAND = 'memdb.change';

/** In a pair of `memdb.unchanged`, it precedes the counter of the space's stamp. */
export const STAMP_GUARD = 's';
