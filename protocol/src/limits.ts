import { FRAME_HEADER_BYTES } from './frame.js';

/** All limits of the wire format, and how they are derived. PROTOCOL.md, "Limits". */

/** The longest key that can be written, whatever the configuration says. */
export const KEY_BYTES_HARD_MAX = 16_384;
/** The longest key that can be read, listed or deleted. Older releases stored keys up to this 16-bit maximum. */
export const STORED_KEY_BYTES_MAX = 65_535;

/** The longest value. A value is sent in one frame and appended in one event loop turn: about 60 ms for 64 MiB. */
export const VALUE_BYTES_HARD_MAX: number = 64 * 1024 * 1024;

/** The most keys or entries in one batch. At 1 µs each, a full batch blocks the event loop for about 4 ms. */
export const BATCH_ITEMS_MAX = 4096;

/** The highest replication factor, and therefore the most replica answers in one quorumGet reply. */
export const REPLICAS_MAX = 7;

/**
 * The most entries in one replicated counter. It has one for each node and generation (restart count) that ever added
 * to it: usually three, plus one for each move of its partition. A full list takes 73,732 bytes.
 */
export const COUNTER_ENTRIES_MAX = 2048;

/** The longest error message on the wire, in bytes of UTF-8. */
export const ERROR_MESSAGE_BYTES_MAX = 512;
/** Size of an encoded error before its message: code (2), outcome (1), retryable (1), node (2), message length (2). */
export const ERROR_BODY_FIXED_BYTES = 8;
export const ERROR_BODY_BYTES_MAX: number = ERROR_BODY_FIXED_BYTES + ERROR_MESSAGE_BYTES_MAX;

export const KEY_ID_BYTES_MAX = 64;
/** The longest "host:port" address, in bytes. A DNS name has at most 253. */
export const ADDRESS_BYTES_MAX = 255;

/**
 * The longest frame accepted before a peer is authenticated, including the length field. It is rounded up from the
 * longest hello (465 bytes) and the longest error frame (548 bytes).
 */
export const HANDSHAKE_FRAME_BYTES_MAX = 576;

/** The most nodes in one cluster. Node numbers have 16 bits, but the ring is tested only up to this size. */
export const NODES_MAX = 1024;
/** The most partitions in one cluster: a partition is chosen by up to 16 bits of the key hash. */
export const PARTITIONS_MAX = 65_536;
/** The most member records in one gossip message: the largest cluster, as many departed nodes, and the sender. */
export const GOSSIP_MEMBERS_MAX: number = 2 * NODES_MAX + 1;
/** The longest name of a zone or host, in bytes of UTF-8. */
export const NAME_BYTES_MAX = 255;
/** The most cluster-wide settings in one encoded topology. `packSettings` makes more fit. */
export const SETTINGS_MAX = 64;
/** The longest name or value of a cluster-wide setting, in bytes. */
export const SETTING_BYTES_MAX = 64;
/**
 * Size of one node's entry in an encoded topology, without the text of its strings: number (2), UUID (16), weight (2),
 * membership state (1), zero (1) and four string lengths (2 each).
 */
export const TOPOLOGY_NODE_FIXED_BYTES = 30;
/**
 * Size of an encoded topology's header: epoch (4), cluster id (16), hash seed (4), partition count (4), replica count
 * (1), state (1) and node count (2).
 */
export const TOPOLOGY_FIXED_BYTES = 32;
/**
 * The largest encoded topology, about 10 MB. It sums the maxima of: header, nodes, current and next replica lists,
 * second header, pending changes, settings, removed nodes, and the former replicas of two reconfigurations. A cluster
 * of 1000 nodes and 4096 partitions takes 200 KB, one of three nodes 3 KB.
 */
export const TOPOLOGY_BYTES_MAX: number =
  TOPOLOGY_FIXED_BYTES +
  NODES_MAX * (TOPOLOGY_NODE_FIXED_BYTES + 2 * ADDRESS_BYTES_MAX + 2 * NAME_BYTES_MAX) +
  2 * PARTITIONS_MAX * REPLICAS_MAX * 2 +
  20 +
  NODES_MAX * (8 + 2 * NAME_BYTES_MAX) +
  SETTINGS_MAX * (4 + 2 * SETTING_BYTES_MAX) +
  65_535 * 18 +
  2 * PARTITIONS_MAX * REPLICAS_MAX * 6;

/** The most partition digests in one anti-entropy request (`auditRoots`): 8 KiB, enough for a default cluster. */
export const AUDIT_PARTITIONS_MAX = 256;
/**
 * The most key versions in one anti-entropy message (`auditList`, `auditFetch`): 256 KiB. One message lists a 64th of a
 * partition, so with 256 partitions the lists are complete up to 268 million keys on a node.
 */
export const AUDIT_LIST_MAX = 16_384;

/** The most key versions in one `transferList` reply: 160 KiB, collected in about half a millisecond. */
export const TRANSFER_LIST_MAX = 8192;

/** Size of the fields before the key in a single-key request: consistency (1), options (1) and key length (2). */
export const KEY_REQUEST_FIXED_BYTES = 4;

/** Size of the time-to-live field of a request, a u64 of milliseconds. */
export const TTL_BYTES = 8;
/**
 * The longest time to live: 3650 days. No cache entry or session needs more, and the limit turns microseconds or a
 * timestamp passed by mistake into an error instead of a key that never expires.
 */
export const TTL_MS_MAX = 315_360_000_000;

/** Lower bound of the frame size limit: every peer accepts this much, so pings and small batches always fit. */
export const FRAME_BYTES_FLOOR = 65_536;

/**
 * The longest request, including the length field: a set of the longest key and value with a time to live. The
 * client splits batches to fit the same length.
 *
 * @example maxFrameBytes(4096, 8 MiB) = 28 + 4 + 4096 + 8 + 8,388,608 = 8,392,744
 */
export function maxFrameBytes(maxKeyBytes: number, maxValueBytes: number): number {
  return Math.max(
    FRAME_BYTES_FLOOR,
    FRAME_HEADER_BYTES + KEY_REQUEST_FIXED_BYTES + maxKeyBytes + TTL_BYTES + maxValueBytes,
  );
}

/**
 * The longest reply frame, including the length field: a quorumGet reply in which each replica returns a different
 * value of the maximum size, or the largest topology. Batch replies must fit too: items that do not fit fail with
 * `batch-too-large`, and the client requests them one by one.
 */
export function maxReplyFrameBytes(maxValueBytes: number, replicas: number = REPLICAS_MAX): number {
  const perReplica = 20 + Math.max(maxValueBytes, ERROR_BODY_BYTES_MAX);
  return Math.max(FRAME_HEADER_BYTES + 20 + replicas * perReplica, FRAME_HEADER_BYTES + TOPOLOGY_BYTES_MAX);
}

/** The most log bytes in one `backupRead` reply: enough to amortise the round trip, and copied in about 30 µs. */
export const BACKUP_CHUNK_BYTES_MAX: number = 256 * 1024;
/** The most log segments in one backup snapshot: the largest log (16 GiB) divided by the smallest segment (128 KiB). */
export const BACKUP_SEGMENTS_MAX = 131_072;
