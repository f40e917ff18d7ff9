import { FRAME_HEADER_BYTES } from './frame.js';

/** All limits of the wire format, and how they are derived. PROTOCOL.md, "Limits". */

/** The longest key that can be written, whatever the configuration says. */
export const KEY_BYTES_HARD_MAX = 16_384;
/** The range of the 16-bit length field. Older nodes stored such keys; they can still be listed, read and deleted. */
export const STORED_KEY_BYTES_MAX = 65_535;

/** The longest value. A value is sent in one frame and appended in one event loop turn: about 60 ms for 64 MiB. */
export const VALUE_BYTES_HARD_MAX: number = 64 * 1024 * 1024;

/** Keys or entries in one batch: at 1 µs each a batch blocks the event loop for about 4 ms. */
export const BATCH_ITEMS_MAX = 4096;

/** Replicas of a partition, and so answers to one quorumGet: a replication factor above 7 has no use. */
export const REPLICAS_MAX = 7;

/**
 * Entries of one counter: one for each node and generation that ever added to it. Usually three, plus one for each
 * move of its partition. A full list takes 4 + 2048 × 36 = 73,732 bytes.
 */
export const COUNTER_ENTRIES_MAX = 2048;

/** Bytes of an error message in UTF-8. */
export const ERROR_MESSAGE_BYTES_MAX = 512;
/** code 2 + outcome 1 + retryable 1 + node 2 + message length 2. */
export const ERROR_BODY_FIXED_BYTES = 8;
export const ERROR_BODY_BYTES_MAX: number = ERROR_BODY_FIXED_BYTES + ERROR_MESSAGE_BYTES_MAX;

export const KEY_ID_BYTES_MAX = 64;
/** "host:port": a DNS name has at most 253 bytes; 255 is what one byte could count. */
export const ADDRESS_BYTES_MAX = 255;

/**
 * Frames before a peer is authenticated, the length field included. The longest are
 * hello = 28 header + 116 fixed + 64 key id + 2 + 255 address = 465, and an error = 28 + 520 = 548; rounded up.
 */
export const HANDSHAKE_FRAME_BYTES_MAX = 576;

/** Nodes in one topology: node numbers have 16 bits, the ring is tested up to this. */
export const NODES_MAX = 1024;
/** Partitions in one topology: 16 bits of the key hash. */
export const PARTITIONS_MAX = 65_536;
/** Members in one gossip message: the largest topology, as many departed nodes again, and the sender. */
export const GOSSIP_MEMBERS_MAX: number = 2 * NODES_MAX + 1;
/** Names of a zone or failure domain, UTF-8. */
export const NAME_BYTES_MAX = 255;
/** The number of cluster-wide settings, and the length of a setting's name or value. */
export const SETTINGS_MAX = 64;
export const SETTING_BYTES_MAX = 64;
/** number 2 + uuid 16 + weight 2 + standing 1 + zero 1 + four lengths of 2. */
export const TOPOLOGY_NODE_FIXED_BYTES = 30;
/** epoch 4 + cluster 16 + seed 4 + partitions 4 + replicas 1 + state 1 + node count 2. */
export const TOPOLOGY_FIXED_BYTES = 32;
/**
 * Fixed 32 + 1024 nodes × (30 + 4 × 255) + current and next replicas 2 × 65,536 × 7 × 2 + fixed 20 +
 * 1024 changes × (8 + 2 × 255) + 64 settings × (4 + 2 × 64) + 65,535 removed nodes × 18 + former replicas of two
 * reconfigurations 2 × 65,536 × 7 × 6: about 10 MB. A cluster of 1000 nodes and 4096 partitions takes 200 KB, one of
 * three nodes 3 KB.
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

/** Partitions in one auditRoots (anti-entropy): 4 + 256 × 32 bytes = 8 KiB, so a default cluster fits one frame. */
export const AUDIT_PARTITIONS_MAX = 256;
/**
 * Versions in one auditList or auditFetch: 16,384 × 16 bytes = 256 KiB. A bucket is a 64th of a partition, so 256
 * partitions are listed completely up to 268 million keys on a node.
 */
export const AUDIT_LIST_MAX = 16_384;

/** Versions in one transferList: 8192 × 20 bytes = 160 KiB, collected in about half a millisecond. */
export const TRANSFER_LIST_MAX = 8192;

/** consistency 1 + options 1 + key length 2, before the key. */
export const KEY_REQUEST_FIXED_BYTES = 4;

/** A time to live in a request: u64 milliseconds. */
export const TTL_BYTES = 8;
/**
 * The longest time to live: 3650 days. No cache entry or session needs more, and the limit turns microseconds or a
 * timestamp passed by mistake into an error instead of a key that never expires.
 */
export const TTL_MS_MAX = 315_360_000_000;

/** Every side accepts frames of this length, so that pings, small batches and small topologies always fit. */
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
 * The longest reply, the length field included: a quorumGet in which each replica holds another version of the
 * longest value: header 28 + fixed 20 + per replica 20 + value or error. A batch reply must fit into it as well: the
 * node answers `batch-too-large` for the items that would not, and the client asks for those one by one.
 */
export function maxReplyFrameBytes(maxValueBytes: number, replicas: number = REPLICAS_MAX): number {
  const perReplica = 20 + Math.max(maxValueBytes, ERROR_BODY_BYTES_MAX);
  return Math.max(FRAME_HEADER_BYTES + 20 + replicas * perReplica, FRAME_HEADER_BYTES + TOPOLOGY_BYTES_MAX);
}

/** Segment bytes in one backup reply: enough to amortise the round trip, and copied in about 30 µs. */
export const BACKUP_CHUNK_BYTES_MAX: number = 256 * 1024;
/** Segments in one snapshot: 2^32 words of 4 bytes in segments of at least 128 KiB make 131,072, so 4 MiB of list. */
export const BACKUP_SEGMENTS_MAX = 131_072;
