/** Spaces: keys of database 0 whose value is an ordered tree of keys (PROTOCOL.md, "Spaces"). */

/** A space refuses a write that would leave it with more bytes, as `SpaceCommand.size` counts them. */
export const SPACE_BYTES_MAX: number = 1024 ** 3;

/** The commands on a space as a whole. `absent` is a guard, like `memdb.unchanged`. */
export const SpaceCommand = {
  size: 'memdb.size',
  expire: 'memdb.expire',
  drop: 'memdb.drop',
  absent: 'memdb.absent',
} as const;

/** Applies a `KeyChange` to a key of a space or of an atomic database. */
export const CHANGE_COMMAND = 'memdb.change';
