/**
 * A cluster's format says which messages its nodes may send to each other, and which records they may log. It is part
 * of the epoch, and only rises (docs/design/membership.md#formats).
 */

/** The format of version 0.1.0. */
export const FORMAT_FIRST = 1;
/** The highest format that this version can read and write. */
export const FORMAT_HIGHEST = 2;
/** From this format on, proposals travel on the streams, keys are opened without Prepare, and replicas agree on purges. */
export const FORMAT_SERIAL_STREAMS = 2;
