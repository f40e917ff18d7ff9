/**
 * A cluster's format says which messages its nodes may send to each other, and which records they may log. It is part
 * of the epoch, and only rises (docs/design/owners.md#formats).
 */

/** The format of version 0.1.0. */
export const FORMAT_FIRST = 1;
/** The highest format that this version can read and write. */
export const FORMAT_HIGHEST = 2;
