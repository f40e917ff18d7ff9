/**
 * A cluster's format says which messages its nodes may send to each other, and which records they may log. It is part
 * of the epoch, and only rises (docs/design/membership.md#formats).
 */

/** The format of version 0.1.0. */
export const FORMAT_FIRST = 1;
/** The highest format that this version can read and write. */
export const FORMAT_HIGHEST = 2;
/** Adds proposals on the replication streams, first proposals without Prepare, and purges agreed among replicas. */
export const FORMAT_SERIAL_STREAMS = 2;
