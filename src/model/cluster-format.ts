/**
 * A cluster's format says which messages its nodes may send to each other, and which records they may log. It is part
 * of the epoch, and only rises (docs/design/membership.md#formats).
 */

/** The first version of the cluster's message and log format, used by release 0.1.0. */
export const FORMAT_FIRST = 1;
/** The newest version of the cluster's message and log format that this release can read and write. */
export const FORMAT_HIGHEST = 8;
/**
 * The format version that introduced Paxos proposals on the replication streams, first proposals without Prepare, and
 * purges of deleted keys agreed among replicas.
 */
export const FORMAT_WITH_STREAMED_PROPOSALS = 2;
/** The format version that introduced collections and messages. */
export const FORMAT_COLLECTIONS = 3;
/**
 * The format version of release 0.4.0, in which every Redis command that is no plain read or write runs at its key's
 * proposer. Below it, a node writes and sends only what release 0.3.0 reads.
 */
export const FORMAT_WHOLE_REDIS = 4;
/** The format version in which every atomic database can have a limit, and evict. */
export const FORMAT_DATABASE_LIMITS = 5;
/** The format version in which a long transaction of a client can read from a snapshot. */
export const FORMAT_SNAPSHOT_READS = 6;
/** The format version that introduced applications, and counters that end. */
export const FORMAT_APPLICATIONS = 6;
/** The format version in which keys can be read in order. */
export const FORMAT_RANGES = 7;
/** The format version in which a transaction of a client can change collections and numbers. */
export const FORMAT_COMMITS = 8;
